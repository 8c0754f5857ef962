"""Whether this site's node refuses to train the federation or study of a directory, and what it says then."""

from __future__ import annotations

from pathlib import Path

from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.membership.retired_rules import is_retired, refusal_of_federation, refusal_of_study
from ledgerfed.store.study_folders import is_study


def refusal_to_train(home: Path) -> str:
    """Return the line with the way on if a directory's rules are retired; else "".

    Raises:
        LedgerFedError: its federation file is damaged.
    """
    if not (home / FOUNDED).exists():
        return ""
    config = read_federation_file(home / FOUNDED).config
    if not is_retired(config.task_name, config.least_rules):
        return ""
    if is_study(home):
        return refusal_of_study(config.name)
    return refusal_of_federation(config.name)
