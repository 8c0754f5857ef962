"""The line in which a node says who learns what of its member's data."""

from __future__ import annotations

from ledgerfed.membership.secure_settings import mode_of, promises
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.task import CONSORTIUM


def tell_privacy(tell: Reporter, config: FederationConfig, *, is_proposer: bool = False) -> None:
    """Say once who learns what of this member's updates, or of its messages in its role."""
    if config.message_plan is not None:
        from ledgerfed.membership.message_plan import MESSAGES
        from ledgerfed.node.runtime.studies.review.disclosing import privacy_in_words

        clauses = privacy_in_words(config, is_proposer=is_proposer)
        tell.once("privacy", f"privacy is {'; '.join(clauses)}", privacy=MESSAGES)
        return
    said = f"privacy is {'; '.join(promises(config))}"
    if config.task_name == CONSORTIUM:
        said = "nothing runs on your data until you approve a study; each study states its own privacy"
    tell.once("privacy", said, privacy=mode_of(config.privacy))
