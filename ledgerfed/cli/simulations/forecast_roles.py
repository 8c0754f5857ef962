"""Asks at once for all that a table of series leaves open: its times, its target and how to aggregate it.

Rules:
- rows without any times are counted if they resemble their neighbours;
- a target is proposed if one heading alone names something that is forecast, such as `sales`;
- rows that no column tells apart, or that have irregular times, are aggregated. The user says how.
"""

from __future__ import annotations

import re
from typing import Final

from ledgerfed.cli.simulations.line import COLUMN, Line, ask, some_columns
from ledgerfed.data.modalities.patients.likely_roles import PERSONS
from ledgerfed.data.tables.dates.named_format import format_like
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.times import different_times
from ledgerfed.data.tables.grid.regular import CounterSumError
from ledgerfed.data.tables.grid.spacing import spacing_of
from ledgerfed.data.tables.layout.headings import ROWS, has_word
from ledgerfed.data.tables.layout.likely_series import (
    is_in_order,
    is_numbering,
    likely_groups,
    likely_targets,
    names_a_target,
)
from ledgerfed.data.tables.layout.schema import EACH_COLUMN
from ledgerfed.data.tables.layout.series_keys import find_keys, holds_several
from ledgerfed.data.tables.layout.unlike_rows import UnlikeRowsError
from ledgerfed.data.tables.read import read_dated, read_table
from ledgerfed.data.tables.table import Kind, Table
from ledgerfed.errors import LedgerFedError

_HOW: Final = "HOW"
_DATE: Final = re.compile(r"\d+[/.-]\w+[/.-]\d+")
"""Beside such dates, even unreadable ones, the order of the rows is not taken for that in time."""


def read_with_times(line: Line) -> Table | None:
    """Return the first table with its times; None if they cannot be read, which the task then reports."""
    named = (line.target, line.series, line.member_col, *(line.ignore or ()))
    try:
        return read_dated(
            str(line.files[0]), sheet=line.sheet, time=line.time, named=named, where=line.condition
        )
    except LedgerFedError:
        return None


def read_without_times(line: Line) -> Table | None:
    """Return the first table as it stands; None if it cannot be read, which the task then reports."""
    try:
        return read_table(str(line.files[0]), sheet=line.sheet, timed=False)
    except LedgerFedError:
        return None


def has_regular_rows(line: Line, table: Table) -> bool:
    """Return whether the times lie on a grid, and some columns tell the rows of each time apart."""
    assert table.time is not None
    times = table.columns[table.time]
    if spacing_of(different_times(times.values), counted=times.spelling is Spelling.COUNT) is None:
        return False
    if line.series not in (None, EACH_COLUMN):
        return True
    free = [name for name in table.columns if name not in (table.time, table.find(line.target or "y"))]
    try:
        return find_keys(table, table.time, free, valued=bool(line.target)) is not None
    except LedgerFedError:  # several columns could, and the task asks which
        return True


def question_on_series(line: Line, error: LedgerFedError) -> LedgerFedError:
    """Return the error of a forecast with a command that has all open roles, or as it is if none is open."""
    if not line.has_files:
        return error
    if isinstance(error, CounterSumError):
        return ask(str(error), line.changed(agg="increase"), (), "forecasts what the counter adds")
    if isinstance(error, UnlikeRowsError):
        return _question_on_unlike_rows(line, error)
    hints: list[str] = []
    completed, table = _with_times(line, hints)
    if table is None or table.time is None:
        return error
    taken = [table.time, *line.named_columns(table.columns)]
    is_log = not line.target and all(map(is_numbering, likely_targets(table, taken)))
    is_irregular = line.agg is None and (is_log or not has_regular_rows(line, table))
    completed = _with_target(completed, table, taken, hints)
    if is_irregular:
        completed = _with_aggregation(completed, table, taken, hints)
    changes = completed.changes_from(line)
    if not changes or (len(changes) == 1 and completed.has_placeholders and not is_irregular):
        return error  # which asks for just that
    if not line.target and not line.task and is_irregular:
        hints.append(
            "If the rows are subjects, like patients, give only their outcome: --target, and --event."
        )
    return ask(str(error), completed, hints, _meaning(completed, table.time))


def _question_on_unlike_rows(line: Line, error: UnlikeRowsError) -> LedgerFedError:
    division = error.division
    if division.marked is not None or line.files[1:] or line.series == EACH_COLUMN:
        chosen = line.changed(where=[*(line.where or ()), division.condition])
        return ask(str(error), chosen, (), f"reads only the rows where {division.condition}")
    table = read_with_times(line)
    keys = ",".join(
        [*(key for key in error.keys if table is not None and key in table.columns), division.column]
    )
    return ask(str(error), line.changed(series=keys), (), f"makes a series of each {division.column!r}")


def _with_times(line: Line, hints: list[str]) -> tuple[Line, Table | None]:
    table = read_with_times(line)
    if table is not None or line.time or (untimed := read_without_times(line)) is None:
        return line, table
    dates = untimed.of(Kind.TIME)
    if len(dates) > 1:
        hints.append(f"--time is one of {some_columns(dates)}.")
        return line.changed(time=COLUMN), read_with_times(line.changed(time=dates[0]))
    first_cells = (untimed.columns[name].cells[0] for name in untimed.of(Kind.TEXT))
    has_unread_dates = any(_DATE.search(cell) or format_like(cell) for cell in first_cells)
    if dates or has_unread_dates or line.time_format or not is_in_order(untimed):
        return line, None
    return line.changed(time=ROWS), read_with_times(line.changed(time=ROWS))


def _with_target(line: Line, table: Table, taken: list[str], hints: list[str]) -> Line:
    assert table.time is not None
    targets = likely_targets(table, taken)
    has_text = any(name not in taken for name in table.of(Kind.TEXT))
    is_wide = len(line.files) == 1 and not has_text and not holds_several(table, table.time)
    is_wide = line.series == EACH_COLUMN or (is_wide and not line.series)
    if line.target or "y" in table.columns or len(targets) < 2 or is_wide:
        return line
    named = [name for name in targets if names_a_target(name)]
    if len(named) == 1 and not _has_persons(table):
        hints.append(f"--target could also be {some_columns([n for n in targets if n not in named])}.")
        return line.changed(target=named[0])
    hints.append(f"--target is one of {some_columns(targets)}.")
    return line.changed(target=COLUMN)


def _with_aggregation(line: Line, table: Table, taken: list[str], hints: list[str]) -> Line:
    target = line.target or next(iter(likely_targets(table, taken)), None)
    if target is None:
        return line
    hints.append(
        "--agg is sum for amounts, increase for a meter's or counter's readings, mean for levels, "
        "time-mean for levels that are logged when they change, or count for the number of rows."
    )
    hints.append("--freq sets the period, such as D for days.")
    if not line.series and (groups := likely_groups(table, [*taken, target])):
        hints.append(f"--series makes a member of each value of a column, such as {some_columns(groups)}.")
    return line.changed(agg=_HOW)


def _has_persons(table: Table) -> bool:
    return any(has_word(name, PERSONS) for name in table.columns)


def _meaning(line: Line, time: str) -> str:
    what = repr(line.target) if line.target else "the values"
    if line.agg == "count":
        what = "the number of rows"
    elif line.agg:
        what = f"the {line.agg} of {what}"
    return f"forecasts {what} in the order of the rows" if time == ROWS else f"forecasts {what} by {time!r}"
