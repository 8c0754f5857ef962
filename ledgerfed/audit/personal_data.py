"""Says whether an audit bundle is personal data, from its federation's task and privacy mode.

The bundle, the archive of a federation's history, holds no rows. But it holds the members' updates, or under
secure aggregation their sums, and those can show something of the people behind the rows. `words_of` gives
the phrases that depend on the task.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.audit.task_words import words_of
from ledgerfed.consensus.intersection.layout import PROTOCOL
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.results.risk.privacy_loss import false_epsilon

_CARE: Final = "Give it only to those who may see such data."
_OF_MESSAGES: Final = (
    "Treat the audit bundle as personal data if the members' data are about people. It holds every member's "
    "messages, and what they show depends on their protocol."
)
_OF_INTERSECTION: Final = (
    "Treat the audit bundle as personal data if the users are people. It holds their encrypted rows, the "
    "hospitals' blinded ids and encrypted replies, and any sealed scores. The service's keys open rows, "
    "replies and scores, and its backups may still have them. A hospital's node key opens the scores of the "
    "ids that it sent, and shows which of these are users."
)


@dataclass(frozen=True, slots=True)
class PersonalData(Record):
    """What a bundle shows of the people in members' data; no bundle says whether there are any.

    Attributes:
        holds: "open updates", "exact sums", "sums of gradients", "noisy sums" or "messages"; of a consortium,
            "members".
        words: sentences on how to treat the bundle, and why.
    """

    holds: str
    words: str

    @property
    def in_short(self) -> str:
        """The first sentence, which says how to treat the bundle."""
        return self.words.partition(". ")[0].removesuffix(".") + "."


def personal_data(config: FederationConfig) -> PersonalData:
    """Return what the bundle of a federation shows. None is called anonymous."""
    if config.task_name == CONSORTIUM:  # it only keeps members; each of its studies has a bundle of its own
        return PersonalData("members", words_of(config).of_open_updates)

    # Rounds carry messages in place of updates. The audit knows one PROTOCOL, that of linked outcomes.
    if (plan := config.message_plan) is not None:
        words = _OF_INTERSECTION if plan.protocol == PROTOCOL else _OF_MESSAGES
        return PersonalData("messages", f"{words} {_CARE}")

    if config.privacy is None:  # no secure aggregation
        return PersonalData("open updates", f"{words_of(config).of_open_updates} {_CARE}")

    # From here on, only sums are opened. A fit by descent sums the same patients' gradients many times.
    if config.has_descent:
        words = (
            "Treat the audit bundle as personal data if the rows are about people. It holds no member's "
            "update and no information matrix. But its sums of gradients have only a little noise, without "
            f"differential privacy: with the models, they can show {words_of(config).sums_show}."
        )
        return PersonalData("sums of gradients", f"{words} {_CARE}")

    noise = config.privacy.noise
    if noise is None or false_epsilon(noise):  # noise that does not give its stated epsilon promises nothing
        words = (
            "Treat the audit bundle as personal data if the rows are about people. It holds no member's "
            f"update, but its sums and models are not anonymous: they can show {words_of(config).sums_show}."
        )
        return PersonalData("exact sums" if noise is None else "noisy sums", f"{words} {_CARE}")

    words = (
        "Treat the audit bundle as personal data if the rows are about people, unless your own assessment "
        "finds it anonymous. It holds no member's update, only sums with differential privacy (epsilon "
        f"{noise.epsilon}, delta {noise.delta}). That limits what they show of a patient, if the members "
        "added their noise. The columns and units come from the founder's data without noise."
    )
    return PersonalData("noisy sums", words)
