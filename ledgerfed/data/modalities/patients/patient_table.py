"""Opens one table that has the outcomes and the attributes of its patients or machines together.

Rules:
- the outcome, its time, the entry of a survival time, the id and the member are never attributes;
- without a named column of ids, `id_columns` finds one. Without any, each row is a patient, and is called by
  its number. So it is if the column is named as `ROWS`. Rows of one patient are still held out together
  (`repeated_patients`);
- a predictor that is chosen or pinned is never taken for REDCap's ids. Nor is the first field of an export
  with no events and one row for each record: a node that has known its patients by their rows must go on
  doing so (`risk.model.privacy.row_identity`). That field is left out;
- with survival times, the attributes are those at entry. Otherwise a time is that of the row's prediction.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cases.entry import ENTRY, entry_faults
from ledgerfed.data.modalities.cases.later_columns import LaterColumns, find_later_columns
from ledgerfed.data.modalities.cases.outcome_checks import outcome_faults
from ledgerfed.data.modalities.encoder import Clock
from ledgerfed.data.modalities.patients.id_columns import (
    USUAL_ID,
    find_ids,
    patient_codes,
    usual_id,
    with_members,
)
from ledgerfed.data.modalities.patients.machine_logs import MachineLog, find_log
from ledgerfed.data.modalities.patients.repeated_patients import RepeatedPatients, find_repeated_patients
from ledgerfed.data.modalities.reading.redcap import row_keys
from ledgerfed.data.modalities.reading.source import Data, Source, open_source, with_categories, with_id
from ledgerfed.data.tables.layout.headings import ROWS, plain
from ledgerfed.data.tables.values.labels import counted, labels, listed
from ledgerfed.display.notes import decisive, routine
from ledgerfed.errors import InvalidValueError, NotFoundError

USUAL_TIME: Final = "ds"


@dataclass(frozen=True, slots=True)
class Roles:
    """The columns that are no attributes. With `survival`, `time` is the time to the event or censoring.

    `predictors` and `categories` are the attributes that are known to be such.
    """

    outcome: str
    id_col: str = USUAL_ID
    time_col: str = USUAL_TIME
    member_col: str | None = None
    survival: bool = False
    predictors: tuple[str, ...] = ()
    categories: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, eq=False)
class PatientTable:
    """A table whose `source` has a column `id_col`; that holds the rows' numbers unless it `has_ids`."""

    source: Source
    roles: Roles
    id_col: str
    has_ids: bool

    def attributes(self) -> Source:
        """Return the table with its ids, attributes and times of prediction; the notes stay with `source`."""
        roles = self.roles
        others = (roles.outcome, roles.member_col, *((roles.time_col, ENTRY) if roles.survival else ()))
        return replace(self._without(others), notes=())

    def cases(self) -> Source:
        """Return the table as the cases of a prediction, which know no survival time."""
        return self._without([self.roles.time_col]) if self.roles.survival else self.source

    def for_training(self) -> PatientTable:
        """Return the table with notes on its roles.

        Raises:
            NotFoundError: a column that was named is not there.
            InvalidValueError: survival times are dates, and there is no entry.
        """
        source, roles = self.source, self.roles
        self._require(roles.outcome, "outcomes", "--target, or `outcome` in Python")
        if roles.id_col not in (USUAL_ID, ROWS) and (not self.has_ids or source.find(roles.id_col) is None):
            self._refuse(roles.id_col, "ids", "--series, or `id_col` in Python")
        if roles.member_col is not None:
            self._require(roles.member_col, "members", "--member-col, or `member_col` in Python")
        if roles.survival or roles.time_col != USUAL_TIME:
            self._require(roles.time_col, "times", "--time, or `time_col` in Python")
        has_dates = roles.survival and source.times(roles.time_col, np.inf).clock is Clock.DATES
        if has_dates and source.find(ENTRY) is None:
            raise InvalidValueError(
                f"{source.origin}: {roles.time_col!r} holds dates, and nothing says when a patient entered; "
                f"add the column {ENTRY!r}, or name one with the time from entry to the event or to censoring"
            )
        return replace(self, source=replace(source, notes=(*source.notes, *self._roles_in_words())))

    @property
    def has_one_row_each(self) -> bool:
        """Whether no id has several rows."""
        return not _repeats(self.source, self.id_col, None)

    def repeated_patients(self, later: LaterColumns) -> RepeatedPatients | None:
        """Return which rows are one patient's, of a table that `has_one_row_each`; None if none are."""
        source, roles = self.source, self.roles
        frame, outcome = source.frame.drop(columns=self.id_col), source.require(roles.outcome, "the outcome")
        no_ids = [*later.times, *later.others, *filter(None, [source.find(roles.time_col)])]
        return find_repeated_patients(frame, outcome, source.find(roles.member_col), no_ids)

    def machine_log(self) -> MachineLog | None:
        """Return the order in which the rows are a log; None if they are subjects, as named ids say."""
        source, roles = self.source, self.roles
        outcome, member, time = map(source.find, (roles.outcome, roles.member_col, roles.time_col))
        has_named_ids = self.has_ids and source.find(roles.id_col) is not None
        if outcome is None or has_named_ids or not self.has_one_row_each:
            return None
        frame = source.frame.drop(columns=self.id_col)
        log = find_log(replace(source, frame=frame), outcome, member, time)
        if log is None or (repeated := self.repeated_patients(self.later_columns())) is None:
            return log

        # The visits of a patient follow one another too, but the patients do not.
        first_rows = frame.iloc[np.unique(repeated.patient, return_index=True)[1]].reset_index(drop=True)
        if member is not None and first_rows[member].is_unique:  # no member has a subject to hold out
            return log
        return log if find_log(replace(source, frame=first_rows), outcome, member, time) else None

    def later_columns(self) -> LaterColumns:
        """Return the attributes that seem to be known only after the outcome."""
        source, roles = self.source, self.roles
        taken = [source.find(name) for name in (roles.member_col, roles.time_col)]
        return find_later_columns(source.frame, source.find(roles.outcome), self.id_col, taken)

    def faults(self, recoded: Collection[str]) -> tuple[str, ...]:
        """Return why the outcome is wrong as it stands; the user has `recoded` some columns."""
        source, roles = self.source, self.roles
        outcome = source.require(roles.outcome, "the outcome")
        time = source.find(roles.time_col) if roles.survival else None
        faults = [*outcome_faults(source, outcome, time, is_recoded=plain(outcome) in recoded)]
        if time is not None and self.has_one_row_each:
            faults += entry_faults(source, time)
        return tuple(faults)

    def with_ids_by_member(self) -> PatientTable:
        """Return the table with each member's name before its ids, if two members use the same id."""
        frame, member = self.source.frame, self.source.find(self.roles.member_col)
        if member is None or not self.has_ids:
            return self
        frame, unnamed = with_members(frame, self.id_col, member)
        if unnamed:
            rows = counted(unnamed, "row")
            note = f"{self.source.origin}: {rows} without {member!r} have that of the patient's other rows"
            filled = replace(self.source, frame=frame, notes=(*self.source.notes, note))
            return replace(self, source=filled).with_ids_by_member()
        ids, members = labels(frame[self.id_col]), labels(frame[member])
        named = (ids != "") & (members != "")
        if len({*zip(ids[named], members[named], strict=True)}) == len({*ids[named]}):
            return self
        own = np.where(named, members + "/" + ids, ids)
        note = (
            f"{self.source.origin}: members use the same ids in {self.id_col!r}; these are taken for "
            f"different subjects, such as {own[named][0]!r}"
        )
        frame, notes = frame.assign(**{self.id_col: own}), (*self.source.notes, note)
        return replace(self, source=replace(self.source, frame=frame, notes=notes))

    def _roles_in_words(self) -> Iterable[str]:
        origin, roles = self.source.origin, self.roles
        if self.has_ids and self.source.find(roles.id_col) is None:
            yield routine(f"{origin}: {self.id_col!r} is taken for the id of the subject")
        if not roles.survival and roles.time_col != USUAL_TIME:
            yield decisive(
                f"{origin}: {roles.time_col!r} is taken for the time of each prediction; if it is the time "
                "to the event or to censoring, give a horizon"
            )

    def _without(self, names: Iterable[str | None]) -> Source:
        found = {*filter(None, map(self.source.find, names))} - {self.id_col}
        return replace(self.source, frame=self.source.frame.drop(columns=[*found]))

    def _require(self, name: str, what: str, option: str) -> None:
        if self.source.find(name) is None:
            self._refuse(name, what, option)

    def _refuse(self, name: str, what: str, option: str) -> None:
        own = [column for column in self.source.frame.columns if self.has_ids or column != self.id_col]
        raise NotFoundError(
            f"{self.source.origin} has no column {name!r}, only {listed(own)}; name the column of {what} "
            f"with {option}"
        )


def open_patients(name: str, data: Data, roles: Roles) -> PatientTable:
    """Return a table with ids, its own or its rows' numbers; it raises what `open_source` raises."""
    import pandas as pd

    data = with_categories(data, roles.categories)

    def read(id_col: str) -> Source:  # any patient may lack a date, such as that of death
        return open_source(name, data, (id_col, roles.member_col, roles.outcome), roles.time_col, timed=False)

    source = read(roles.id_col)
    if (named := source.find(roles.id_col)) is not None:
        return PatientTable(source, roles, named, has_ids=True)
    frame, member, outcome = source.frame, source.find(roles.member_col), source.find(roles.outcome)
    fields = {member, outcome, *map(source.find, (roles.time_col, *roles.predictors))}
    needed = slice(None) if outcome is None else frame[outcome].notna().to_numpy()
    found = None if roles.id_col == ROWS else find_ids(frame, fields, member=member, needed=needed)
    # again, since only a column that is named stays text: 007 and 7 are two ids
    if found is not None and found == usual_id(frame.columns, fields):
        return PatientTable(read(found), roles, found, has_ids=True)
    if found is not None and (row_keys(frame.columns) or _repeats(source, found, member)):
        return PatientTable(with_id(read(found), found, roles.id_col), roles, roles.id_col, has_ids=True)
    if found is not None:
        note = (
            f"{source.origin}: left out {found!r}, which seems to hold ids, as the first field of an export "
            "of REDCap; name it with --series (`id_col`) if it is the id, or among the predictors if it is "
            "one"
        )
        source = replace(source, frame=frame.drop(columns=found), notes=(*source.notes, note))
    numbers = np.array([f"row {number}" for number in range(1, len(source.frame) + 1)], dtype=object)
    numbered = replace(source, frame=pd.concat([pd.DataFrame({roles.id_col: numbers}), source.frame], axis=1))
    return PatientTable(numbered, roles, roles.id_col, has_ids=False)


def _repeats(source: Source, id_col: str, member: str | None) -> bool:
    return bool(patient_codes(source.frame, id_col, member).max() + 1 < len(source.frame))
