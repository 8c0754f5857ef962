"""Finds the row with the column names, below titles and above the values.

Rules:
- the names stand above the first row with a time; without times, in the first row that is over half full;
- in a table of series a time may also be a period or a number, and the names may be times themselves;
- of several rows that could be it, the fullest counts; in a table of series, first one that names a time,
  however full the others are if it names all columns with values;
- of rows that are as full, a title in the first cell yields to a name above the values;
- a first row of nothing but numbers holds values, unless they count the columns;
- a line between the names and the values, such as one of units, is left out unless it holds a number.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.tables.across import times_across
from ledgerfed.data.tables.annotations import is_value
from ledgerfed.data.tables.numbers import is_number
from ledgerfed.data.tables.periods import is_period
from ledgerfed.data.tables.sheets import Sheet
from ledgerfed.data.tables.table import UNNAMED
from ledgerfed.data.tables.time_columns import NAMED
from ledgerfed.data.tables.time_names import role_of
from ledgerfed.data.tables.times import is_time
from ledgerfed.errors import InvalidValueError

_EDGE: Final = 25
"""A table's times stand within so many columns from its left or right edge."""

Head = Sequence[Sequence[str]]
"""The first rows of a sheet."""
_OF_EACH_FORM: Final = ("Complete?", "Survey Timestamp")
"""The headings that a labelled export of REDCap repeats."""


@dataclass(frozen=True, slots=True, eq=False)
class Body:
    """The `rows` below the column `names`; `time` is the column with most dates, if any has some.

    `unused` are the other lines, each with its number and its text.
    """

    names: Sequence[str]
    rows: Sheet
    time: int | None = None
    unused: tuple[tuple[int, str], ...] = ()

    def without(self, rows: Sequence[int]) -> Body:
        """Return the body without some rows, which become `unused`."""
        if not len(rows):
            return self
        gone = ((int(self.rows.lines[row]), self.rows.text(row)) for row in rows)
        kept = np.delete(np.arange(len(self.rows)), list(rows))
        return replace(self, rows=self.rows.rows(kept), unused=(*self.unused, *gone))

    def notes(self) -> tuple[str, ...]:
        """Return a note on each unused line; if they are many, the last note is on all others."""
        place, unused = self.rows.place, sorted(self.unused)
        notes = [f"{place}, line {line} is not used: {text}" for line, text in unused[:NAMED]]
        if others := [str(line) for line, _ in unused[NAMED:]]:
            shown = ", ".join(others[: 4 * NAMED]) + ", …" * (len(others) > 4 * NAMED)
            notes.append(f"{place}: {len(others)} more lines are not used: {shown}")
        return tuple(notes)

    def columns(self) -> dict[str, list[str]]:
        """Return the cells of each column that has a name or a value.

        Raises:
            InvalidValueError: a name is there twice, or there is no table.
        """
        place, columns = self.rows.place, dict[str, list[str]]()
        for at, given in enumerate(self.names):
            cells = self.rows.column(at)
            name = given or f"{UNNAMED} {at + 1}"
            if name in columns and name in _OF_EACH_FORM:
                name = f"{name} {at + 1}"
            if name in columns:
                raise InvalidValueError(f"{place} has two columns {name!r}; rename one of them")
            if given or any(cells):
                columns[name] = cells
        if len(columns) < 2 or not len(self.rows):
            raise InvalidValueError(f"{place} needs a line of column names, one for times, and rows below it")
        return columns

    def require_widths(self, *, short: bool) -> None:
        """Raise InvalidValueError if a row has more values than there are names; or fewer, unless `short`."""
        rows, width = self.rows, len(self.names)
        wrong = (rows.cells[:, width:] != "").any(axis=1) | ((rows.widths < width) & (not short))
        if wrong.any():
            at = int(np.argmax(wrong))
            count = rows.widths[at]
            remedy = "Complete or remove it" if count < width else "Put cells with a separator in quotes"
            if len(rows) > 2 and count > width and (rows.widths == count).all():
                remedy = (
                    "All rows have as many: add the missing names (for row names, an empty one in front), "
                    "or quote cells with a separator"
                )
            raise InvalidValueError(
                f"{rows.place}, line {rows.lines[at]} has {count} cells, not {width} as the column names: "
                f"{' '.join(rows.row(at))[:60]!r}. {remedy}"
            )


def body_of(sheet: Sheet, *, timed: bool = True) -> Body:
    """Return the rows below the names; InvalidValueError: the first row has a date.

    Unless the table is `timed`, dates do not show where its rows are.
    """
    head = sheet.head()
    dated = _first_time(head, is_time, sheet.cells.shape[1]) if timed else None
    first, time = dated or (_first_full(head) + 1, None)
    return replace(_below(sheet, head, first, lambda _: False), time=time)


def series_body(sheet: Sheet) -> Body:
    """Return the rows below the names in a table of series; InvalidValueError: it has no names."""
    head = sheet.head()
    across = _across(head)
    if across is not None:
        return _below(sheet, head, across + 1, lambda cells: cells is head[across])
    first, time = _times_down(head) or _numbers_down(head) or (_below_first_full(head), 0)
    return _below(sheet, head, first, lambda cells: _names_time(cells, time))


def has_times(head: Head) -> bool:
    """Return whether the first rows of a sheet look like a table of series."""
    down = (_times_down(head) or _numbers_down(head)) if head else None
    if down is None or len(head) - down[0] < 3:
        return bool(head) and _across(head) is not None
    first, time = down
    named = any(role_of(cell) for cells in head[:first] for cell in cells)
    valued = sum(any(map(is_value, [*cells[:time], *cells[time + 1 :]])) for cells in head[first:]) > 1
    return (valued and (named or _is_dated(head[first][time]))) or _across(head) is not None


def _below(sheet: Sheet, head: Head, first: int, likely: Callable[[Sequence[str]], bool]) -> Body:
    """Return the rows from the `first`, and those with numbers between it and the names."""
    if first == 0:
        raise InvalidValueError(
            f"{sheet.place} has no column names above its first row {sheet.text(0)}; add a line with them"
        )
    filled = [sum(map(bool, cells)) for cells in head[:first]]
    width = max((sum(map(bool, cells)) for cells in head[first:]), default=0)
    timed = [count > 1 and likely(cells) for count, cells in zip(filled, head, strict=False)]

    def merits(row: int) -> tuple[bool, float, bool]:
        return timed[row] and filled[row] >= width, filled[row] + 1.5 * timed[row], any(head[row][1:])

    at = max(range(first), key=merits)
    unused = [row for row in range(first) if row < at or (row > at and not any(map(is_number, head[row])))]
    rows = slice(first, None) if len(unused) == first - 1 else np.delete(np.arange(len(sheet)), [*unused, at])
    lines = tuple((int(sheet.lines[row]), sheet.text(row)) for row in unused)
    return Body(head[at], sheet.rows(rows), None, lines)


def _across(head: Head) -> int | None:
    """Return the row whose cells are the times of the values below them."""
    start = _first_full(head)
    for at in range(start, min(start + 3, len(head) - 1)):
        columns = times_across(head[at], head[at + 1 : at + 6])
        if columns and not _has_more_names(head, at, columns):
            return at
    return None


def _has_more_names(head: Head, at: int, columns: Sequence[int]) -> bool:
    """Return whether the row above names each of the columns, so that numbers in them are values."""
    above = head[at - 1] if at else ()
    return is_number(head[at][columns[0]]) and all(c < len(above) and above[c] for c in columns)


def _names_time(cells: Sequence[str], time: int) -> bool:
    """Return whether a row has a name for times in their column, and no date, as a title may have."""
    return any(map(role_of, cells[time : time + 1])) and not any(map(is_time, cells[:_EDGE]))


def _is_dated(cell: str) -> bool:
    return is_time(cell) or is_period(cell)


def _times_down(head: Head) -> tuple[int, int] | None:
    """Return the first row and the column of the dates or periods that most rows have from there on.

    A date in a title is not one of them.
    """
    start = next((at for at, cells in enumerate(head) if sum(map(bool, cells)) > 1), 0)
    titles = [()] * start
    for looks in (is_time, is_period):
        found = _first_time([*titles, *head[start:]], looks, _EDGE)
        if found is not None:
            rows = [at for at, cells in enumerate(head) if any(map(looks, cells[found[1] : found[1] + 1]))]
            rows = [at for at in rows if at >= start]
            if 3 * len(rows) > len(head) - rows[0]:
                named = [at for at in rows[:3] if at and _names_time(head[at - 1], found[1])]
                return (*named, rows[0])[0], found[1]
    return None


def _numbers_down(head: Head) -> tuple[int, int] | None:
    """Return the row from which on the leftmost column of numbers has them, and that column."""
    for column in range(min(_EDGE, max(map(len, head)))):
        numbers = [column < len(cells) and is_number(cells[column]) for cells in head]
        starts = [at for at in range(1, len(head)) if all(numbers[at : at + 3]) and not numbers[at - 1]]
        if starts and 2 * sum(numbers[starts[0] :]) > len(head) - starts[0]:
            return starts[0], column
    return None


def _first_full(head: Head) -> int:
    filled = [sum(map(bool, cells)) for cells in head]
    most = max(filled)
    return next(at for at, count in enumerate(filled) if 2 * count > most)


def _below_first_full(head: Head) -> int:
    """Return the row below the first full one; 0 if the table begins with values."""
    at = _first_full(head)
    counts = [[str(start + n) for n in range(len(head[0]))] for start in (0, 1)]
    valued = len(head[0]) > 1 and all(map(is_number, head[0])) and list(head[0]) not in counts
    return 0 if at == 0 and valued else at + 1


def _first_time(head: Head, looks: Callable[[str], bool], edge: int) -> tuple[int, int] | None:
    """Return the first row with a time in the column that holds most times, and that column; or None.

    Only so many columns at each `edge` are looked at.
    """
    places = [
        (column, place)
        for place, cells in enumerate(head)
        for column in sorted({*range(len(cells))[:edge], *range(len(cells))[-edge:]})
        if looks(cells[column])
    ]
    if not places:
        return None
    (column, _), *_ = Counter(column for column, _ in places).most_common(1)
    return min(place for c, place in places if c == column), column
