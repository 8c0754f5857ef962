"""Finds an unused column that divides the values of a series into unlike ones, so that the user is asked.

Rules, for a column with a few levels that change within a series:
1. It tells apart the rows of each time, with every level equally often, as a unit or a direction does.
2. It is headed as a direction, and rows are aggregated; or as a unit, and its levels differ in size.
3. Rows are aggregated, and two levels are each a series of their own, with other values than the other.
   Series on the same times may be summed, as the shops of a region are.
4. It marks a minority of rows, by a heading or a level that speaks of quality. Under any other name, the
   marked values must be stuck or all the same, unlike the others; or, under a status, far from their
   neighbours. They must then be neither on a weekly schedule nor known ahead.

A simulation, and a member that has not signed yet, refuse such a table (`tables.questions`). A study that is
under way leaves out the values that rule 4 marks, and asks in a note.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

import numpy as np

from ledgerfed.data.series.arrays import Booleans, Floats, Integers
from ledgerfed.data.series.frequency import WEEK
from ledgerfed.data.tables.conditions.where import differs, equals
from ledgerfed.data.tables.dates.time_names import role_of
from ledgerfed.data.tables.dates.times import REGULAR, is_clock, regularity
from ledgerfed.data.tables.frame_columns import Columns
from ledgerfed.data.tables.grid.series_rows import LongRows
from ledgerfed.data.tables.holidays import tells_of_holidays
from ledgerfed.data.tables.layout.headings import has_word, is_called
from ledgerfed.data.tables.layout.keys import distinct
from ledgerfed.data.tables.layout.likely_series import follows_itself
from ledgerfed.data.tables.layout.schema import Layout
from ledgerfed.data.tables.questions import UNLIKE_ROWS
from ledgerfed.data.tables.table import Kind, Table
from ledgerfed.data.tables.values.labels import coded, listed
from ledgerfed.data.tables.values.quality_marks import names_quality, names_status, says_bad
from ledgerfed.data.tables.values.unit_columns import UNIT, differ_in_size
from ledgerfed.display.notes import Note, decisive
from ledgerfed.display.shell import shell_words
from ledgerfed.errors import InvalidValueError

_MOST_LEVELS: Final = 50
_MOST_PARALLEL: Final = 4
"""More levels at each time are the items of a total that was asked for."""
_MOST_SERIES: Final = 50
"""Rules 2 to 4 look at so many series."""
_SAMPLE: Final = 2_000
_MOST: Final = 0.8
_FEWEST_MARKED: Final = 3
_FEWEST_OF_SERIES: Final = 20
_RARE: Final = 0.1
_DIRECTION: Final = r"((flow|travel|energy|power) )?(direction|richtung)( id)?"
_MOST_MARKS: Final = 5
"""A column with more levels is a measurement or a category, unless it speaks of quality."""
_ASTRAY: Final = 3.0


@dataclass(frozen=True, slots=True, eq=False)
class Division:
    """A `column` that divides the values into `levels`, the commonest first.

    If it marks their quality, those are the sound levels. `bad` are the others, and `marked` their rows,
    bool [n].
    """

    column: str
    levels: tuple[str, ...]
    bad: tuple[str, ...] = ()
    marked: Booleans | None = None

    @property
    def condition(self) -> str:
        """The condition that keeps the sound levels, or else the commonest."""
        if self.bad and len(self.levels) > 1:
            return differs(self.column, self.bad, keeps_empty="" in self.levels)
        return equals(self.column, self.levels[0])

    def question(self, target: str) -> str:
        """Return what was found, with the answers."""
        where, ignore = shell_words("--where", self.condition), shell_words("--ignore", self.column)
        if self.marked is not None:
            count = int(self.marked.sum())
            return (
                f"{self.column!r} marks {count:,} of the values of {target!r} as {listed(self.bad)}. "
                f"Leave those rows out with {where}, or use them with {ignore} (in Python, where= or ignore=)"
            )
        return (
            f"{self.column!r} divides the values of {target!r} into {listed(self.levels)}. Make a series of "
            f"each with {shell_words('--series', self.column)}, keep one with {where}, or take them together "
            f"with {ignore} (in Python, id_col= or series=, where=, ignore=)"
        )


class UnlikeRowsError(InvalidValueError):
    """The user must say what to do about a `division`; `keys` are the columns that name the series so far."""

    division: Division
    keys: tuple[str, ...]


def refuse_unlike_rows(rows: LongRows, names: Columns, unused: Mapping[str, Any], agg: str | None) -> None:
    """Raise UnlikeRowsError if one of the `unused` columns, arrays [n], divides the values."""
    for division in find_divisions(rows, unused, agg):
        error = UnlikeRowsError(division.question(names.target))
        error.division, error.keys = division, names.keys or (names.series,)
        raise error


def without_marked(
    rows: LongRows, table: Table, layout: Layout, agg: str | None, used: Collection[str] = ()
) -> tuple[LongRows, tuple[Note, ...]]:
    """Return a table's rows without marked values, and a question on each column that divides them.

    `used` are the columns that a federation takes as covariates.
    """
    unused = {
        name: np.tile(column.cells if column.doubt else column.values, len(layout.targets))
        for name, column in table.columns.items()
        if name not in (*layout.columns, *used) and column.kind is not Kind.TIME
    }
    notes = []
    for division in [*find_divisions(rows, unused, agg)]:
        notes.append(decisive(f"{table.place}: {division.question(layout.target)}", UNLIKE_ROWS))
        if division.marked is not None:
            rows = rows._replace(target=np.where(division.marked, np.nan, rows.target))
    return rows, tuple(notes)


def find_divisions(rows: LongRows, unused: Mapping[str, Any], agg: str | None) -> Iterator[Division]:
    """Yield the `unused` columns, arrays [n], that divide the values by one of the rules."""
    import pandas as pd

    step = len(rows.target) // _SAMPLE + 1
    few = [name for name, cells in unused.items() if len(pd.unique(cells[::step])) <= _MOST_LEVELS]
    few = [name for name in few if role_of(name) is None and not tells_of_holidays(name)]
    if agg == "count" or not few:
        return
    series, seconds = distinct(rows.names)[0], rows.times.astype("datetime64[s]").astype(np.int64)
    valued = np.flatnonzero(~np.isnan(rows.target))
    is_to_come = seconds > seconds[valued].max(initial=seconds.min())
    order = valued[np.lexsort((seconds[valued], series[valued]))]
    series, seconds, values = series[order], seconds[order], rows.target[order]
    begins_series = np.diff(series, prepend=-1) != 0
    time_of_row = np.cumsum(begins_series | (np.diff(seconds, prepend=0) != 0)) - 1

    for name in few:
        all_codes, levels = coded(pd.Series(unused[name]))
        codes = all_codes[order]
        changing = np.unique(series[(np.diff(codes, prepend=-1) != 0) & ~begins_series])
        counts = np.bincount(codes, minlength=len(levels))
        present = [at for at in np.argsort(-counts, kind="stable").tolist() if counts[at]]
        if not len(changing) or len(present) > _MOST_LEVELS or is_clock(levels[present[0]]):
            continue
        spans = [slice(*np.searchsorted(series, [one, one + 1])) for one in changing[:_MOST_SERIES]]
        in_series = [(seconds[span], values[span], codes[span]) for span in spans]

        is_parallel = len(present) <= _MOST_PARALLEL and _are_parallel(time_of_row, codes, present)  # 1
        is_direction = agg is not None and is_called(name, _DIRECTION)  # 2
        is_unit = has_word(name, UNIT) and any(differ_in_size(y, own) for _, y, own in in_series)
        is_mixed = agg is not None and any(_are_quantities(*one, agg) for one in in_series)  # 3
        if is_parallel or is_direction or is_unit or is_mixed:
            yield Division(name, tuple(levels[present]))
            continue

        usual, *others = present  # 4
        has_usual_level = counts[usual] > len(codes) / 2
        is_known_ahead = (levels[all_codes[is_to_come]] != "").any()
        bad = [level for level in present if says_bad(levels[level])]
        if not bad and has_usual_level and names_quality(name):
            bad = others
        elif not bad and has_usual_level and len(present) <= _MOST_MARKS and not is_known_ahead:
            is_status = names_status(name)
            bad = [level for level in others if any(_are_faulty(*one, level, is_status) for one in in_series)]
        sound = [level for level in present if level not in bad]
        if bad and sound:
            marked = np.isin(all_codes, bad) & ~np.isnan(rows.target)
            yield Division(name, tuple(levels[sound]), tuple(levels[bad]), marked)


def _are_parallel(time_of_row: Integers, codes: Integers, present: list[int]) -> bool:
    """Return whether most rows are at a time that has each level equally often."""
    counts = np.array([np.bincount(time_of_row, codes == level) for level in present])
    is_even = counts.min(axis=0) == counts.max(axis=0)
    return bool(is_even[time_of_row].mean() >= _MOST)


def _are_quantities(seconds: Integers, values: Floats, codes: Integers, agg: str) -> bool:
    """Return whether rule 3 holds in one series."""
    has_own_times = len(np.unique(seconds)) >= _MOST * len(seconds)
    is_one_grid = has_own_times and regularity(seconds.astype("datetime64[s]")) >= REGULAR
    if is_one_grid or (agg == "sum" and not has_own_times):
        return False
    by_level = (values[codes == level] for level in np.unique(codes))
    ranges = [
        np.quantile(own, [_RARE, 1 - _RARE])
        for own in by_level
        if len(own) >= _FEWEST_OF_SERIES and follows_itself(own)
    ]
    takes_turns = np.mean(np.diff(codes) != 0) >= _RARE
    return bool(takes_turns and ranges and max(low for low, _ in ranges) > min(high for _, high in ranges))


def _are_faulty(seconds: Integers, values: Floats, codes: Integers, level: int, is_status: bool) -> bool:
    """Return whether the rows of a level look like failed readings, in one series."""
    marked = codes == level
    if marked.sum() < _FEWEST_MARKED or marked.mean() >= 1 / 3:
        return False
    is_stuck = np.diff(values, prepend=np.nan) == 0
    is_filler = values == np.median(values[marked])
    is_unlike = any(
        sign[marked].mean() >= _MOST and sign[~marked].mean() <= _RARE for sign in (is_stuck, is_filler)
    )
    if is_status:
        sound = np.flatnonzero(~marked)
        usual_jump = np.median(np.abs(values[sound[1:-1]] - (values[sound[:-2]] + values[sound[2:]]) / 2))
        expected = np.interp(seconds[marked], seconds[sound], values[sound])
        is_unlike |= bool(np.median(np.abs(values[marked] - expected)) > _ASTRAY * usual_jump)
    is_scheduled = np.isin(seconds[marked] - WEEK, seconds[marked]).mean() >= 1 / 2
    varies = len(np.unique(values[~marked])) >= _FEWEST_OF_SERIES
    return bool(is_unlike and varies and not is_scheduled)
