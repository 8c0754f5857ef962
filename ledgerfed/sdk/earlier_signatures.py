"""Gives a study that was signed under 0.4.0 or earlier the record of its categories' values.

A signature now records the values that the site's codebook lists, and the study reads no other
(`listed_columns`). Earlier ones did not. Rules:
- the node adds the record before the study reads a row, from the codebook as it is confirmed then. A value
  that no custodian has confirmed is left out, also if it is in the table already;
- the record is made once, and a later codebook does not change it;
- if the codebook cannot be read, the study reads no row.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ledgerfed.membership.studies.genesis import named_rules
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.node.runtime.storage.directory import remember, remembered
from ledgerfed.protocol.task import RISK, STATISTICS
from ledgerfed.protocol.versions import RULES_11
from ledgerfed.store.study_folders import consortium_home

_LAST_RULES: Final = RULES_11.version
"""Those of 0.4.0, which could sign no study with later ones."""


def record_known_values(record: StudyRecord) -> None:
    """Add the record to a study that lacks it; a LedgerFedError: its codebook or settings cannot be read."""
    rules, startup = named_rules(record.proposal.settings), remembered(record.folder)
    is_later = rules is not None and rules > _LAST_RULES
    if is_later or startup is None or record.proposal.task == STATISTICS:  # statistics have fixed their rows
        return
    from ledgerfed.sdk.data_keywords import product_of_study  # a node without such a study loads no readers
    from ledgerfed.sdk.listed_columns import with_known_codes

    # Marks fix a table's columns, and a table of series may gain one for each new time.
    may_mark = product_of_study(record) == RISK
    home = consortium_home(record.folder)
    source = with_known_codes(home, startup.source, startup.modalities, may_mark=may_mark)
    if source != startup.source:
        remember(record.folder, replace(startup, source=source))
