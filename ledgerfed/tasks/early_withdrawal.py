"""Withdraws patients at a member whose federation is not founded yet, so that no task can answer."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from ledgerfed.data.modalities.patients.same_ids import plain
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import NotFoundError
from ledgerfed.membership.data_use import KnownBy
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.node.runtime.storage.default_paths import DEFAULT_FILE
from ledgerfed.node.runtime.storage.directory import ASKED, asked_with, require_home
from ledgerfed.node.runtime.storage.withdrawal_record import add_to_record, read_record
from ledgerfed.tasks.site_withdrawal import Reach, SiteWithdrawal, StudyReach
from ledgerfed.tasks.table_patients import table_patients
from ledgerfed.tasks.withdrawal import units_of

_REMEDY: Final = "The federation is not founded yet, so it is enough to delete the patient's rows"


def withdraw_before_founding(home: Path, ids: Sequence[str | int]) -> SiteWithdrawal:
    """Record ids that the member's table has; its node leaves them out when it first reads the table.

    Raises:
        NotFoundError: the directory is no node's, or its table is not known to have an id.
    """
    require_home(home)
    units, source, before = units_of(ids), _own_table(home), read_record(home)
    patients = table_patients(source, [source.series] if source.series else [], by_heading=True)
    if patients.known_by is not KnownBy.IDS:
        raise NotFoundError(f"your table has no column of ids, so nobody was withdrawn. {_REMEDY}")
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


def _own_table(home: Path) -> Source:
    """Return the table that a partner has asked to join with, or that of the founder's file here."""
    source = None
    if (home / ASKED).exists():
        source = asked_with(home)
    elif DEFAULT_FILE.is_file():
        founder = read_founder(DEFAULT_FILE)
        if founder.client is None or founder.client.client is None:  # its own code reads its data by itself
            source = founder.source
    if source is None or not source.place:
        raise NotFoundError(
            f"nobody was withdrawn, since neither {home} nor a {DEFAULT_FILE} in this folder names a table "
            f"that the node reads. {_REMEDY}"
        )
    return source
