"""Withdraws patients or machines from a member's directory, whether its node runs or not.

Rules:
- an id must be in one of the member's files, in its journal, or withdrawn already. Else nobody is withdrawn;
- the member's files are only read, and one that cannot be read stops no withdrawal of a known id;
- the record is written first: from then on, nothing reads the unit's rows
  (`risk.model.cases.withdrawn_cases`).
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Final

from ledgerfed.data.modalities.cache import erase_all_but
from ledgerfed.data.modalities.encoder import ModalityTable, Texts
from ledgerfed.data.modalities.patients.same_ids import plain, spellings
from ledgerfed.data.modalities.patients.withdrawn import Withdrawn
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.modalities.reading.source import open_with_ids
from ledgerfed.data.tables.values.labels import counted, labels, listed
from ledgerfed.display.notes import Note
from ledgerfed.display.wording import Wording
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError, without_secrets
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.health.standing import read_sight
from ledgerfed.node.runtime.refusal import refusal_to_train
from ledgerfed.node.runtime.storage.directory import ENCODINGS
from ledgerfed.node.runtime.storage.withdrawal_record import Entry, add_to_record, read_record
from ledgerfed.tasks.risk.cohort_files import risk_data
from ledgerfed.tasks.risk.drift.arrivals import erase_withdrawn, has_arrived
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.one_table import split_off_attributes_by_basis
from ledgerfed.tasks.risk.withdrawal.history import History, RiskNode
from ledgerfed.tasks.withdrawal import ERASED, OBSTACLE, State, Withdrawal, units_of

POLL_SECONDS: Final = 1.0
_ASK_AGAIN: Final = Wording(
    "`ledgerfed withdraw` gives the state later", "send the id again later for the state"
)


def withdraw(member: RiskNode, ids: Sequence[str | int], wait: float) -> tuple[Withdrawal, ...]:
    """Withdraw these ids, and return their states after so many seconds at most (`Withdrawing.withdraw`)."""
    home = member.directory
    files = _Files.of(member)
    record = read_record(home)
    units = units_of(ids)
    known = _known(member, files, units)
    for unit in units:
        if unit not in known and record.entry(unit) not in record.entries:
            raise NotFoundError(files.unknown(unit))
    record = add_to_record(home, {unit: files.spellings(unit) for unit in units})
    entries = [record.entry(unit) for unit in units]
    erased = files.erase_encodings(record.withdrawn)
    of_drift = erase_withdrawn(home)
    found = _awaited(member, record.withdrawn, entries, wait)
    erased += files.erase_encodings(record.withdrawn)  # a running node may have been encoding
    done = (
        Note(
            f"erased {counted(erased, 'cached encoding')}; ledgerfed stores no predictions, so delete any "
            "that you have exported",
            ERASED,
        ),
        "write a new backup: one from before the withdrawal does not have it",
        *of_drift,
    )
    return tuple(
        replace(files.about(unit, one), notes=(*one.notes, *files.notes(unit), *done))
        for unit, one in zip(units, found, strict=True)
    )


def known_units(member: RiskNode, units: Sequence[str]) -> dict[str, tuple[str, ...]]:
    """Return the ids that the member's files or its journal have, each with its spellings in the files."""
    return _known(member, _Files.of(member), units)


def _known(member: RiskNode, files: _Files, units: Sequence[str]) -> dict[str, tuple[str, ...]]:
    record = read_record(member.directory)
    history, spelt = History(member, record.withdrawn), {unit: files.spellings(unit) for unit in units}
    return {
        unit: names
        for unit, names in spelt.items()
        if names or history.has_sent(record.entry(unit)) or has_arrived(member.directory, unit)
    }


def withdrawals(member: RiskNode) -> tuple[Withdrawal, ...]:
    """Return the states of all withdrawals, oldest first."""
    record = read_record(member.directory)
    return _states(member, record.withdrawn, record.entries)


def _states(member: RiskNode, withdrawn: Withdrawn, entries: Sequence[Entry]) -> tuple[Withdrawal, ...]:
    found = tuple(map(History(member, withdrawn).of, entries))
    notes: dict[State, tuple[str, ...]] = {}
    node = read_sight(member.directory)
    if any(one.state is State.WAITING for one in found):
        notes[State.WAITING] = _obstacles(member.directory) or (_ASK_AGAIN,)
    if node is not None and (held_back := node.note.get("held_back")):
        notes[State.OUT] = (f"in this member's updates, {held_back}",)
    return tuple(replace(one, notes=notes.get(one.state, ())) for one in found)


def _obstacles(home: Path) -> tuple[str, ...]:
    """Return why no round can be certified now."""
    if refusal := refusal_to_train(home):
        return (Note(f"No refit follows: {refusal}.", OBSTACLE),)
    if read_sight(home) is None:
        return (Note("This member's node does not run. `ledgerfed up` starts it.", OBSTACLE),)
    stopping = [concern for concern in concerns_in(home) if concern.stops]
    return tuple(Note(f"{concern.what} {concern.remedy}", OBSTACLE) for concern in stopping)


def _awaited(
    member: RiskNode, withdrawn: Withdrawn, entries: Sequence[Entry], seconds: float
) -> tuple[Withdrawal, ...]:
    """Return the states once none waits, rounds cannot go on, or the time is over."""
    home, tell = member.directory, member.tell
    deadline = time.monotonic() + seconds
    told: set[int | None] = set()
    while True:
        last = member.data.round
        found = _states(member, withdrawn, entries)
        if all(one.state is not State.WAITING for one in found):
            return found
        if tell is not None and last not in told and seconds and not _obstacles(home):
            said = f"withdrawn; waiting for a refit, and the last certified round is {last or 'none yet'}"
            tell("waiting", said, round=last)
            told = {last}
        while member.data.round == last:
            if time.monotonic() >= deadline or _obstacles(home):
                return _states(member, withdrawn, entries)
            time.sleep(POLL_SECONDS)


@dataclass(eq=False)
class _Files:
    """The `ids` of each of a member's tables by their plain spelling, and why some cannot be `read`."""

    home: Path
    ids: dict[str, dict[str, list[str]]] = field(default_factory=dict)
    tables: list[ModalityTable] = field(default_factory=list)
    unread: list[str] = field(default_factory=list)

    @classmethod
    def of(cls, member: RiskNode) -> _Files:
        """Read the tables of a risk node; ConfigurationError: its table has no ids."""
        files = cls(member.directory)
        source, places = member.data.source, member.data.modalities
        data = risk_data(source, places)
        basis = replace(member.basis, outcome=source.target or member.basis.outcome)
        files._read(source.place, lambda: _ids_of_outcomes(split_off_attributes_by_basis(basis, data)))
        for name, place in places.items():
            files._read(place, partial(files._ids_of_modality, name, data))
        return files

    def spellings(self, unit: str) -> tuple[str, ...]:
        return tuple(sorted({one for ids in self.ids.values() for one in ids.get(plain(unit), ())}))

    def about(self, unit: str, withdrawal: Withdrawal) -> Withdrawal:
        return replace(withdrawal, id=unit, spellings=self.spellings(unit), files=self._having(unit))

    def notes(self, unit: str) -> Iterator[str]:
        if having := self._having(unit):
            yield (
                f"its rows, as {listed(self.spellings(unit))}, are no longer used, but still in "
                f"{', '.join(having)}; delete them, and any recordings or images that they name"
            )
        yield from (f"not searched: {why}" for why in self.unread)

    def unknown(self, unit: str) -> str:
        unread = f" (but {self.unread[0]})" if self.unread else ""
        return (
            f"{unit!r} is in none of this member's files{unread}, and has been in no update; nobody was "
            "withdrawn. Check the id, and --dir"
        )

    def erase_encodings(self, withdrawn: Withdrawn) -> int:
        kept = self._named_files(withdrawn, is_withdrawn=False)
        erased = self._named_files(withdrawn, is_withdrawn=True)
        return erase_all_but(self.home / ENCODINGS, kept, erased)

    def _named_files(self, withdrawn: Withdrawn, *, is_withdrawn: bool) -> Iterator[Path]:
        for table in self.tables:
            rows = table.frame[withdrawn.among(table.units) == is_withdrawn].select_dtypes(exclude="number")
            cells = {cell.strip() for cell in rows.to_numpy().ravel() if isinstance(cell, str)}
            yield from (table.folder / os.path.expanduser(cell) for cell in cells if "\0" not in cell)

    def _having(self, unit: str) -> tuple[str, ...]:
        return tuple(place for place, ids in self.ids.items() if plain(unit) in ids)

    def _ids_of_modality(self, name: str, data: RiskData) -> Texts:
        self.tables.append(
            read_modality(name, data.modalities[name], id_col=data.id_col, time_col=data.time_col)
        )
        return self.tables[-1].units

    def _read(self, place: str, read: Callable[[], Texts]) -> None:
        try:
            found = spellings(read())
        except (InvalidValueError, NotFoundError) as error:
            self.unread.append(without_secrets(str(error)))
        else:
            self.ids.setdefault(without_secrets(place), {}).update(found)


def _ids_of_outcomes(data: RiskData) -> Texts:
    if not data.has_ids:
        raise ConfigurationError(
            "this member's table has no ids; delete the patient's row from it, and the node leaves it out of "
            "all further updates"
        )
    source = open_with_ids("outcomes", data.outcomes, (data.id_col,), data.time_col)
    return labels(source.frame[source.require(data.id_col, "the id of the subject")])
