"""Reads outcomes, and the cases for which a risk is wanted."""

from __future__ import annotations

import os
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from ledgerfed.data.modalities.cases.later_columns import LaterColumns
from ledgerfed.data.modalities.cases.outcome_checks import continuous_outcome_error, is_measurement
from ledgerfed.data.modalities.encoder import Cases, Clock, Flags, ModalityTable, Texts
from ledgerfed.data.modalities.reading.clocks import require_same_clock, time_column, time_text
from ledgerfed.data.modalities.reading.other_names import toml_key
from ledgerfed.data.modalities.reading.source import Data, Source, open_with_ids
from ledgerfed.data.modalities.reading.standard_headings import MEDS_LABEL
from ledgerfed.data.modalities.table_encoders.cells import read_cells
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.layout.headings import ROWS
from ledgerfed.data.tables.values.answers import answers_of
from ledgerfed.data.tables.values.labels import Codes, among, counted, label, labels, listed
from ledgerfed.display.notes import Note, weight_of_loss
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, slots=True, eq=False)
class Outcomes:
    """Cases with their outcomes `y` [n], 0 or 1, and their `members` [n] if the table names them.

    `followed` [n] is the share of the horizon until the event or censoring, in (0, 1]; all 1 without a
    horizon. `origin` names the table in messages, and `notes` say what of it was not used. The
    columns `later` of that table seem to be known only after the outcome.
    """

    cases: Cases
    y: Floats
    followed: Floats
    members: Texts | None
    origin: str
    notes: tuple[str, ...] = ()
    later: LaterColumns = field(default_factory=LaterColumns)

    def __len__(self) -> int:
        return len(self.y)

    def __getitem__(self, chosen: Flags | Codes) -> Outcomes:
        members = None if self.members is None else self.members[chosen]
        return replace(
            self, cases=self.cases[chosen], y=self.y[chosen], followed=self.followed[chosen], members=members
        )


def read_outcomes(
    data: Data,
    *,
    outcome: str = "y",
    member_col: str | None = None,
    id_col: str = "unique_id",
    time_col: str = "ds",
    log: bool = False,
    query: str | None = None,
    gaps: bool = False,
) -> Outcomes:
    """Return a table's outcomes: 0 or 1, or what `answers` reads. Rows without one are left out with a note.

    A `log` has a row for each event (1) and for the end of observation (0), see `event_log.at_risk`; without
    the column `outcome`, all its rows are events. Of a database, `query` is read, by default "outcomes".
    With `gaps`, rows without a time or a member are left out with a note, too.
    Raises:
        NotFoundError: there is no such file, or a column is missing.
        InvalidValueError: a row has no id, time or member, or another value as its outcome; a unit belongs to
            two members, or has two outcomes for one time.
    """
    source = open_with_ids("outcomes", data, (id_col, member_col, outcome), time_col, query)
    if log:
        source.require(time_col, "the time of each event")
    if member_col is not None:
        source.require(member_col, "the member")
    outcome = source.find(outcome) or source.find(MEDS_LABEL) or outcome
    events_only = log and source.find(outcome) is None
    if not log and source.find(outcome) is not None and is_measurement(source, outcome):
        raise continuous_outcome_error(source, outcome, source.find(member_col))
    y, read_as = (np.ones(len(source.frame)), []) if events_only else _answers(source, outcome)
    known = ~np.isnan(y)
    whole, on_gaps = _without_gaps(source, known, member_col, time_col) if gaps else (known, [])
    cases, members, notes = _cases(source, whole, member_col, id_col, time_col)
    notes += read_as
    is_lost = ~known
    if cases.clock is Clock.NONE and is_lost.any():  # without times, an id's rows are joined
        is_lost &= ~among(dict.fromkeys(cases.units[known]), cases.units)
    if is_lost.any():
        notes.append(_on_rows_without(source, outcome, is_lost))
    if events_only:
        notes.append(f"{source.origin} has no column {outcome!r}, so each of its rows is an event")
    found = Outcomes(cases, y, np.ones(len(y)), members, source.origin, (*notes, *on_gaps))
    return _once(found[whole], log=log)


def read_cases(
    data: Data,
    *,
    member_col: str | None = None,
    id_col: str = "unique_id",
    time_col: str = "ds",
    query: str | None = None,
) -> tuple[Cases, Texts | None, pd.DataFrame]:
    """Return the cases, their members if the table has that column, and its own columns of ids and times.

    Those of a frame are untouched. Of a file, ids are text, and times are dates or numbers.

    Raises:
        NotFoundError: there is no such file, or no column `id_col`.
        InvalidValueError: a row has no id, time or member, or a unit belongs to two members.
    """
    source = open_with_ids("cases", data, (id_col, member_col), time_col, query)
    cases, members, _ = _cases(
        source, np.ones(len(source.frame), dtype=np.bool_), member_col, id_col, time_col
    )
    own = {found: name for name in (id_col, time_col) if (found := source.find(name)) is not None}
    frame = source.frame[list(own)].rename(columns=own)
    if isinstance(data, str | os.PathLike) and time_col in frame and frame[time_col].dtype.kind == "O":
        frame = frame.assign(**{time_col: time_column(cases.times, cases)})
    return cases, members, frame


def latest_cases(
    tables: Iterable[ModalityTable], *, id_col: str = "unique_id", time_col: str = "ds"
) -> tuple[Cases, pd.DataFrame]:
    """Return every unit of the tables at its newest time, and the same as a frame.

    A unit that only tables without times know is taken at the newest time of all.
    Raises:
        InvalidValueError: there is no table, or the times of two cannot be compared.
    """
    import pandas as pd

    tables = list(tables)
    if not tables:
        raise InvalidValueError("there is no modality to predict from; give at least one")
    timed = next((table for table in tables if table.clock is not Clock.NONE), tables[0])
    for table in tables:
        require_same_clock(table, table.origin, timed, timed.origin)
    newest = observed(tables)["max"]
    units, times = newest.index.to_numpy(dtype=object), newest.to_numpy()
    if timed.clock is Clock.NONE:
        return Cases(units, np.full(len(units), np.inf), Clock.NONE), pd.DataFrame({id_col: units})
    times = np.where(np.isnan(times), newest.max(), times)
    frame = pd.DataFrame({id_col: units, time_col: time_column(times, timed)})
    return Cases(units, times, timed.clock, timed.zoned), frame


def observed(tables: Iterable[ModalityTable]) -> pd.DataFrame:
    """Return the oldest ("min") and newest ("max") time of each unit of the tables, NaN if it has none."""
    import pandas as pd

    spans = [
        pd.Series(np.where(np.isfinite(table.times), table.times, np.nan))
        .groupby(pd.Index(table.units, dtype=object), sort=False)
        .agg(["min", "max"])
        for table in tables
    ]
    return pd.concat(spans).groupby(level=0, sort=False).agg({"min": "min", "max": "max"})


def _answers(source: Source, outcome: str) -> tuple[Floats, list[str]]:
    """Return each row's outcome, NaN if it is unknown, and a note on how words were read."""
    outcome = source.require(outcome, "the outcome, 0 or 1")
    cells = read_cells(source.frame[outcome])
    y, said = cells.numbers.copy(), list[str]()
    wrong = ~np.isnan(y) & (y != 0) & (y != 1)
    if cells.words is not None and cells.texts is not None and cells.marks is not None:
        answers = answers_of(cells.texts[cells.words])
        answers |= dict.fromkeys(cells.texts[cells.missing_words()], np.nan)
        read = np.array([text in answers for text in cells.texts])
        y = np.where(
            read[cells.codes], np.array([answers.get(t, np.nan) for t in cells.texts])[cells.codes], y
        )
        wrong |= (cells.words & ~read)[cells.codes]
        answers |= dict.fromkeys(cells.texts[cells.marks & ~cells.words], np.nan)
        said = [
            f"{text!r} as {'unknown' if np.isnan(one) else int(one)}" for text, one in sorted(answers.items())
        ]
    if wrong.any():
        others = dict.fromkeys(map(label, source.frame[outcome][wrong]))
        raise InvalidValueError(
            f"{source.origin}, row {wrong.argmax() + 1}: {outcome!r} holds {listed(others)}; write 1 for an "
            "event and 0 for none (or true and false, yes and no), and leave an unknown outcome empty; or "
            f"say which is the event with --event (`event` in Python), or in {_settings_for(source, outcome)}"
        )
    if np.isnan(y).all():
        raise InvalidValueError(f"{source.origin}: {outcome!r} is empty in every row; fill in 1 or 0")
    return y, [f"{source.origin}, {outcome!r}: read {', '.join(said)}"] if said else []


def _settings_for(source: Source, outcome: str) -> str:
    """Return where an outcome is recoded, and the text; of grades from 0 on, all others are the event."""
    grades = sorted({*labels(source.frame[outcome])} - {""})
    are_grades = grades[0] == "0" and all(len(grade) == 1 and grade.isdecimal() for grade in grades)
    values = ", ".join(f"{grade} = 1" for grade in grades[1:]) if are_grades else "EVENT = 1, NONE = 0"
    setting = f"{toml_key(outcome)} = {{values = {{{values}}}}}"
    if not os.path.isfile(source.origin):
        return f"the column settings: {setting}"
    return f"{Path(source.origin).with_suffix('.columns.toml')}, with the line outcomes.{setting}"


def _on_rows_without(source: Source, column: str, lacks: Flags) -> str:
    rows = int(lacks.sum())
    text = (
        f"{source.origin}: left out {counted(rows, 'row')} without {column!r}, first row {lacks.argmax() + 1}"
    )
    return Note(text, "rows left out", weight_of_loss(rows, len(lacks)))


def _without_gaps(
    source: Source, known: Flags, member_col: str | None, time_col: str
) -> tuple[Flags, list[str]]:
    """Return which of the `known` rows have a time and a member, and notes on the others."""
    empty, notes = {time_col: np.isnan(source.times(time_col, np.inf).values)}, []
    if (member := source.find(member_col)) is not None:
        empty[member] = labels(source.frame[member]) == ""
    for column, lacks in empty.items():
        if (left := known & lacks).any():
            notes.append(_on_rows_without(source, column, left))
            known = known & ~left
    if not known.any():
        raise InvalidValueError(f"{notes[-1]}, and no row with an outcome is left; fill the column in")
    return known, notes


def _cases(
    source: Source, needed: Flags, member_col: str | None, id_col: str, time_col: str
) -> tuple[Cases, Texts | None, list[str]]:
    """Return a case and its member for each row, and notes; the `needed` rows must be complete."""
    units = labels(source.frame[source.require(id_col, "the id of the subject")])
    times, member = source.times(time_col, np.inf), source.find(member_col)
    members = None if member is None else labels(source.frame[member])
    for column, empty in ((id_col, units == ""), (time_col, np.isnan(times.values)), (member, members == "")):
        if (wrong := needed & empty).any():
            raise InvalidValueError(
                f"{source.origin}, row {wrong.argmax() + 1} has no {column!r}; fill it in, or remove the row"
            )
    if members is not None:
        _require_one_member(source.origin, units[needed], members[needed])
    notes = list(dict.fromkeys([*source.notes, *times.notes]))
    return Cases(units, times.values, times.clock, times.zoned), members, notes


def _require_one_member(origin: str, units: Texts, members: Texts) -> None:
    seen: dict[str, str] = {}
    for unit, member in dict.fromkeys(zip(units, members, strict=True)):
        if seen.setdefault(unit, member) != member:
            raise InvalidValueError(
                f"{origin}: {unit!r} belongs to both {seen[unit]!r} and {member!r}; a unit has one member. "
                "If these are two subjects, give them different ids in all tables"
            )


def _once(outcomes: Outcomes, *, log: bool) -> Outcomes:
    """Return the outcomes without repeated rows. In a log, observation may end at the time of an event."""
    import pandas as pd

    cases = outcomes.cases
    rows = pd.DataFrame({"unit": cases.units, "time": cases.times, "y": outcomes.y})
    repeated = rows.duplicated().to_numpy()
    if not log and (differing := rows.duplicated(["unit", "time"]).to_numpy() & ~repeated).any():
        at = differing.argmax()
        when = "" if cases.clock is Clock.NONE else f" at {time_text(cases.times[at], cases)}"
        raise InvalidValueError(
            f"{outcomes.origin}: {cases.units[at]!r} has both the outcomes 0 and 1{when}; keep the right "
            "row, by hand or with --keep (`keep`), or if each row has its own predictors, make it a case "
            f"with --series {ROWS} (`id_col`)"
        )
    if not repeated.any():
        return outcomes
    note = (
        f"{outcomes.origin}: left out {counted(int(repeated.sum()), 'repeated row')}, "
        f"such as one of {cases.units[repeated.argmax()]!r}"
    )
    note = Note(note, "rows left out", weight_of_loss(int(repeated.sum()), len(repeated)))
    return replace(outcomes[~repeated], notes=(*outcomes.notes, note))
