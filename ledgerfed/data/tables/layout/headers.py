"""Finds the row with the column names, below titles and above the values.

Rules:
- the names stand above the first row with a time; without times, in the first row that is over half full;
- in a table of series a time may also be a period or a number, and the names may be times themselves;
- of several rows that could be it, the fullest counts; in a table of series, first one that names a time,
  however full the others are if it names all columns with values;
- of rows that are as full, a title in the first cell yields to a name above the values;
- a line between the names and the values, such as one of units, is left out unless it holds a number;
- if the first full row holds values (`tables.layout.first_row`), the columns are called column1, column2 and
  so on. Where a stored study asks for a column by a cell of that row, as those of earlier releases do, its
  cells stay the names, and it is a row as well. A new one (`tables.layout.new_study`) is told which name to
  write.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.tables.dates.periods import is_period
from ledgerfed.data.tables.dates.time_columns import NAMED
from ledgerfed.data.tables.dates.time_names import role_of
from ledgerfed.data.tables.dates.times import is_time
from ledgerfed.data.tables.formats.sheets import Sheet
from ledgerfed.data.tables.layout.across import times_across
from ledgerfed.data.tables.layout.first_row import Holds, RowAbove
from ledgerfed.data.tables.layout.headings import ROWS
from ledgerfed.data.tables.layout.new_study import is_new_study
from ledgerfed.data.tables.table import UNNAMED, find_name
from ledgerfed.data.tables.values.annotations import is_value
from ledgerfed.data.tables.values.numbers import is_number
from ledgerfed.data.tables.values.plain_numbers import examples_of
from ledgerfed.display.notes import Note, decisive
from ledgerfed.errors import InvalidValueError

_EDGE: Final = 25
"""A table's times stand within so many columns from its left or right edge."""
_PREAMBLE: Final = 25
"""So many lines of figures about a table may stand above its names."""
_NO_NAMES: Final = ("y", ROWS)
"""Callers ask for these by default, so a cell such as Y is not meant by them."""
NO_HEADER, UNUSED_LINES = "no header", "unused lines"
"""Kinds of notes."""

Head = Sequence[Sequence[str]]
"""The first rows of a sheet."""
_OF_EACH_FORM: Final = ("Complete?", "Survey Timestamp")
"""The headings that a labelled export of REDCap repeats."""


@dataclass(frozen=True, slots=True, eq=False)
class Body:
    """The `rows` below the column `names`; `time` is the column with most dates, if any has some.

    `unused` are the other lines, each with its number and its text. `on_names` is the note on a table
    without a line of names.
    """

    names: Sequence[str]
    rows: Sheet
    time: int | None = None
    unused: tuple[tuple[int, str], ...] = ()
    on_names: tuple[str, ...] = ()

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
            shown = ", ".join(others[: 4 * NAMED])
            if len(others) > 4 * NAMED:
                shown += ", …"
            notes.append(f"{place}: {len(others)} more lines are not used: {shown}")
        copies = (
            Note(
                f"{place} has the column {name!r} twice with the same cells; it is read once",
                "copied columns",
                about=name,
            )
            for name, count in Counter(self.names).items()
            if name and count > 1 and name not in _OF_EACH_FORM
        )
        return (*self.on_names, *(Note(note, UNUSED_LINES) for note in notes), *copies)

    def columns(self) -> dict[str, Sequence[str]]:
        """Return the cells of each column that has a name or a value.

        Raises:
            InvalidValueError: two different columns have one name, or there is no table.
        """
        place, columns = self.rows.place, dict[str, Sequence[str]]()
        for at, given in enumerate(self.names):
            cells = self.rows.column(at)
            name = given or f"{UNNAMED} {at + 1}"
            if name in columns and name in _OF_EACH_FORM:
                name = f"{name} {at + 1}"
            if name in columns and columns[name] == cells:
                continue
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
        wrong = rows.filled(width) | ((rows.widths < width) & (not short))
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


def body_of(sheet: Sheet, *, timed: bool = True, named: Collection[str] = ()) -> Body:
    """Return the rows below the names; `named` are the columns that the caller will ask for.

    Unless the table is `timed`, dates do not show where its rows are.
    Raises:
        InvalidValueError: it is unclear whether the first row has names, or a new study asks for a column
            of a file without a header by its number or its first cell.
    """
    head = sheet.head()
    start = _first_full(head)
    dated = _first_time(head, is_time, sheet.width) if timed else None
    first, time = dated or (start + 1, None)
    if (body := _without_header(sheet, head, named)) is not None:
        return replace(body, time=time)
    while first > max(start, 1) and _row(head, first - 1).holds() is Holds.VALUES:
        first -= 1
    body = replace(_below(sheet, head, first, lambda _: False), time=time)
    return body if dated else _without_units(body)


def series_body(sheet: Sheet, named: Collection[str] = ()) -> Body:
    """Return the rows below the names in a table of series; arguments and errors are those of `body_of`."""
    head = sheet.head()
    if (body := _without_header(sheet, head, named)) is not None:
        return body
    across = _across(head)
    if across is not None:
        return _below(sheet, head, across + 1, lambda cells: cells is head[across])
    first, time = _times_down(head) or _numbers_down(head) or (_first_full(head) + 1, 0)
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


def _row(head: Head, at: int) -> RowAbove:
    return RowAbove(head[at], head[at + 1 :])


def _without_header(sheet: Sheet, head: Head, named: Collection[str]) -> Body | None:
    """Return all rows of a table that begins with values, None for any other."""
    at = _first_full(head)
    while at > 0 and any(head[at - 1][1:]) and _row(head, at - 1).holds() is Holds.VALUES:  # it has gaps
        at -= 1
    holds, cells, place = _row(head, at).holds(), head[at], sheet.place
    if holds is Holds.NAMES or _has_names_further_up(head, at) or _has_names_further_down(head, at):
        return None
    filled = [*filter(None, cells)]
    asked = sorted(name for name in named if name not in _NO_NAMES)
    is_named = len(set(filled)) == len(filled) and any(find_name(filled, name) for name in asked)
    line = f"line {sheet.lines[at]}"
    if holds is Holds.UNCLEAR:
        may_be_numbers = any(_numbered(cells, name) not in (None, _beginning(cells, name)) for name in asked)
        if is_named and not (is_new_study() and may_be_numbers):
            return None
        raise InvalidValueError(
            f"{place}, {line} could hold column names or values: {sheet.text(at)}. Add a line of names above "
            "it; if it has the names, make them words that no cell has, such as x2020"
        )
    if is_new_study():
        _require_new_names(place, cells, asked)
    rows = sheet.rows(slice(at, None))
    names = [f"column{k + 1}" if any(examples_of(rows.column(k))) else "" for k in range(len(cells))]
    last = [*filter(None, names)][-1]
    if is_named:
        called = f"Its cells also name the columns, since one is asked for so; better use column1 to {last}"
    else:
        called = f"The columns are called column1 to {last}; if that line has their names, make them words"
    note = decisive(f"{place} has no header: {line} is read as a row. {called}", NO_HEADER)
    titles = tuple((int(sheet.lines[row]), sheet.text(row)) for row in range(at))
    return Body(cells if is_named else names, rows, None, titles, (note,))


def _numbered(cells: Sequence[str], name: str) -> int | None:
    """Return the number, from 1, that a name is, if a row has so many cells."""
    return next((number for number in range(1, len(cells) + 1) if name == str(number)), None)


def _beginning(cells: Sequence[str], name: str) -> int | None:
    """Return the number, from 1, of the first cell that has this name."""
    return next((number for number, cell in enumerate(cells, 1) if find_name([cell], name)), None)


def _require_new_names(place: str, cells: Sequence[str], asked: Sequence[str]) -> None:
    """Raise InvalidValueError if a name is a column's number, or one of the `cells` of the first row."""
    for name in asked:
        numbered, beginning = _numbered(cells, name), _beginning(cells, name)
        remedies = []
        if numbered is not None:
            remedies.append(f"column{numbered} for column number {numbered}")
        if beginning not in (None, numbered):
            remedies.append(f"column{beginning} for the column that begins with {name!r}")
        if remedies:
            raise InvalidValueError(
                f"{place} has no header, so {name!r} names no column; write {', or '.join(remedies)}"
            )


def _has_names_further_up(head: Head, at: int) -> bool:
    """Return whether the row above is more than a title: it names some columns, or all but R's row names."""
    if at == 0:
        return False
    above = head[at - 1]
    return any(above[1:]) or role_of(above[0]) is not None or len(above) == len(head[at]) - 1


def _has_names_further_down(head: Head, at: int) -> bool:
    """Return whether a full line of words follows, so that the row `at` has only figures about the table."""
    width = sum(map(bool, head[-1]))
    return any(
        sum(map(bool, head[row])) >= max(width, 2) and _row(head, row).describes_columns()
        for row in range(at + 1, min(at + _PREAMBLE, len(head)))
    )


def _without_units(body: Body) -> Body:
    """Return the body without its first rows, if they have units or labels in place of values."""
    while len(body.rows) > 1 and _row(body.rows.head(), 0).describes_columns():
        body = body.without([0])
    return body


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
