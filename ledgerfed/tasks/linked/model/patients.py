"""A hospital's table: each patient's id and outcome, and the time if the study has times."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import compress
from typing import Final

from ledgerfed.data.modalities.cases.outcome_checks import NO_EVENT, is_measurement
from ledgerfed.data.modalities.cases.outcomes import read_outcomes
from ledgerfed.data.modalities.durations import DAY
from ledgerfed.data.modalities.encoder import Cases, Flags
from ledgerfed.data.modalities.patients.withdrawn import NOBODY, Withdrawn
from ledgerfed.data.modalities.reading.source import Data
from ledgerfed.data.modalities.reading.source import Source as OpenTable
from ledgerfed.data.modalities.reading.standard_headings import MEDS_LABEL
from ledgerfed.data.tables.layout.headings import is_called, plain
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.values.labels import counted, listed
from ledgerfed.display.notes import Note, decisive, distinct
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.tasks.linked.model.ids import names_of, read_linkable_cases, time_kind_of
from ledgerfed.tasks.linked.model.tables import TIME, Headings, column_settings_of, open_table, without_column
from ledgerfed.tasks.linked.model.time_kinds import DATES, DAYS, NO_TIMES, TIME_KINDS
from ledgerfed.tasks.risk.model.cases.own_settings import OUTCOMES, OwnSettings

_MOST_WITH_EVENTS_ALONE: Final = 9
"""Even where half of all patients have the event, ten in a row have it in one table of a thousand."""


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class HospitalTable:
    """A hospital's patients with a known outcome, in the order of its table.

    Attributes:
        cases: their ids and times.
        names: what is matched of each (`ids.py`).
        outcomes: whether each has had the event.
        notes: what of the table is not used, or not as it is written.
    """

    cases: Cases
    names: tuple[bytes, ...]
    outcomes: tuple[bool, ...]
    notes: tuple[str, ...] = ()

    def __len__(self) -> int:
        return len(self.names)

    @property
    def ids(self) -> tuple[str, ...]:
        """The ids as the hospital writes them."""
        return tuple(self.cases.units)

    def only(self, is_kept: Flags) -> HospitalTable:
        """Return the table of the patients that are marked [patients]."""
        return HospitalTable(
            cases=self.cases[is_kept],
            names=tuple(compress(self.names, is_kept)),
            outcomes=tuple(compress(self.outcomes, is_kept)),
            notes=self.notes,
        )


def read_patients(source: Source | Data, times: str, withdrawn: Withdrawn = NOBODY) -> HospitalTable:
    """Return a hospital's patients without the withdrawn; `times` is the study's kind of `TIME_KINDS`.

    Raises:
        NotFoundError: there is no such file, or a column is missing.
        InvalidValueError: an id, a time or an outcome cannot be used.
    """
    headings, settings = Headings().named_by(source), column_settings_of(source)
    settings.require_known(())
    table, notes = open_table(OUTCOMES, source, headings), list[str]()
    if times == NO_TIMES and TIME in table.frame:
        table = without_column(table, TIME)
        notes.append(
            decisive(
                f"{table.origin}: {headings.time_col!r} is ignored, since this study links by id alone; ask "
                "the service whether its signals end before your outcomes",
                "times ignored",
            )
        )
    every_case, _ = read_linkable_cases(table)
    _require_comparable_times(table.origin, every_case, times)
    column = outcome_column(table, headings.outcome, settings)
    outcomes = read_outcomes(table, outcome=column)
    notes += outcomes.notes

    if (is_withdrawn := withdrawn.among(outcomes.cases.units)).any():
        outcomes = outcomes[~is_withdrawn]
        gone = counted(int(is_withdrawn.sum()), "withdrawn patient")
        notes.append(Note(f"{table.origin}: left out {gone}", "withdrawn"))
    if len({*outcomes.y}) == 1:
        notes.append(
            decisive(f"{table.origin}: {column!r} is {outcomes.y[0]:g} for every patient", "one outcome")
        )
    return HospitalTable(
        cases=outcomes.cases,
        names=names_of(outcomes.cases),
        outcomes=tuple((outcomes.y == 1).tolist()),
        notes=tuple(distinct(notes)),
    )


def require_linkable(patients: HospitalTable, agreed: str, origin: str) -> None:
    """Raise InvalidValueError if a table would spoil a study that its hospital has not signed yet.

    `agreed` is the study's kind of times, and `origin` what the message calls the table.
    """
    if agreed != NO_TIMES and (own := time_kind_of(patients.cases)) != agreed:
        raise InvalidValueError(
            f"the times of {origin} are {TIME_KINDS[own]}, and the service's are {TIME_KINDS[agreed]}, so "
            "only cases at midnight would be linked; write yours as the service does"
        )
    if len(patients) > _MOST_WITH_EVENTS_ALONE and all(patients.outcomes):
        raise InvalidValueError(
            f"all {len(patients):,} patients of {origin} have the event, which would make the service's "
            "risks too high; list those without it too"
        )


def _require_comparable_times(origin: str, cases: Cases, agreed: str) -> None:
    """Raise InvalidValueError if no time can match the service's."""
    own = time_kind_of(cases)
    can_match_at_midnight = {own, agreed} == {DAYS, DATES} and not (cases.times % DAY).all()
    if own == agreed or can_match_at_midnight:
        return
    if own == NO_TIMES:
        raise InvalidValueError(
            f"{origin} has no column {TIME!r}, and this study links by id and time, so nobody would be "
            f"linked; add the times that you have agreed with the service ({TIME_KINDS[agreed]}), or name "
            "their column with --time in `study approve`"
        )
    raise InvalidValueError(
        f"the times of {origin} are {TIME_KINDS[own]}, and the service's are {TIME_KINDS[agreed]}, so nobody "
        "would be linked; write yours as the service does"
    )


def outcome_column(table: OpenTable, heading: str, settings: OwnSettings) -> str:
    """Return the column of outcomes; a LedgerFedError: there is none in which 1 is clearly an event."""
    column = table.find(heading) or table.find(MEDS_LABEL)
    if column is None:
        raise NotFoundError(
            f"{table.origin} has no column {heading!r}, only {listed(table.frame.columns)}; rename a column, "
            "or name that of the outcomes with --target (`outcome` in Python)"
        )
    if is_measurement(table, column):
        raise InvalidValueError(
            f"{table.origin}: {column!r} has many different numbers; write 1 for an event and 0 for none"
        )
    if is_called(column, NO_EVENT) and plain(column) not in settings.recoded:
        raise InvalidValueError(
            f"{table.origin}: in {column!r}, 1 or yes seems to mean no event, and reversed outcomes would "
            "spoil the model; name a column that has 1 for the event with --target"
        )
    return column
