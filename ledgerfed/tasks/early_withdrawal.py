"""Withdraws patients at a member whose federation is not founded yet and has no rounds."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from ledgerfed.data.modalities.patients.same_ids import plain
from ledgerfed.errors import LedgerFedError, NotFoundError
from ledgerfed.membership.data_use import KnownBy, Patients
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.site import founders_site
from ledgerfed.node.runtime.storage.default_paths import DEFAULT_FILE
from ledgerfed.node.runtime.storage.directory import ASKED, BLOCK_SECONDS, asked_with, require_home
from ledgerfed.node.runtime.storage.withdrawal_record import add_to_record, read_record
from ledgerfed.node.runtime.task import task_for
from ledgerfed.tasks.site_withdrawal import Reach, SiteWithdrawal, StudyReach
from ledgerfed.tasks.withdrawal import units_of

_QUIET: Final = CallbackReporter(lambda _: None)
_REMEDY: Final = "The federation is not founded yet, so it is enough to delete the patient's rows"


def withdraw_before_founding(home: Path, ids: Sequence[str | int]) -> SiteWithdrawal:
    """Record ids that the member's table has; its node leaves them out when it first reads the table.

    Raises:
        NotFoundError: the directory is no node's, or its table is not known to have an id.
    """
    require_home(home)
    units, before = units_of(ids), read_record(home)
    try:
        patients = _own_patients(home)
    except LedgerFedError as error:
        raise NotFoundError(f"nobody was withdrawn: {error}. {_REMEDY}") from error
    present = {*map(plain, patients.names)}
    for unit in units:
        if plain(unit) not in present and not before.has(unit):
            raise NotFoundError(
                f"your table has no {unit!r} among {patients.how}, so nobody was withdrawn; "
                f"check the id. {_REMEDY}"
            )

    add_to_record(home, dict.fromkeys(units, ()))
    why = f"it is not founded yet, and will leave the patient out, by {patients.how}"
    answers = (StudyReach(id=unit, study="the federation", reach=Reach.REACHED, why=why) for unit in units)
    return SiteWithdrawal(tuple(answers), ids=tuple(units))


def _own_patients(home: Path) -> Patients:
    """Return the patients that the task will find in a waiting partner's files, or in the founder's."""
    planned = None
    if (home / ASKED).exists():
        planned = asked_with(home, _QUIET)
    elif DEFAULT_FILE.is_file():
        founder = read_founder(DEFAULT_FILE)
        config = founder.decisions.configuration(founder.decisions.members, BLOCK_SECONDS)
        planned = founders_site(home, founder, _QUIET), config
    if planned is None:
        raise NotFoundError(f"neither {home} nor a {DEFAULT_FILE} in this folder names your table")
    site, config = planned
    patients = task_for(config).patients(site, config)
    if patients.known_by not in (KnownBy.IDS, KnownBy.SERIES):
        raise NotFoundError(f"the task finds no ids in your data ({patients.how})")
    return patients
