"""Recognises row names: R's `write.table` gives each row one cell more than there are column names.

    "day","flow"
    "1","2026-01-31",101.9

A lost last name or a decimal comma makes rows as long. So the first cells are row names only if all differ,
and if the names of times then stand above times. Where no name tells, R's quotes do, or a single name, or
first cells that count the rows under a name that is not one of ids.
Any other such table stays as it is, and `Body.require_widths` refuses it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ledgerfed.data.tables.dates.periods import is_period
from ledgerfed.data.tables.dates.time_names import Role, role_of
from ledgerfed.data.tables.dates.times import is_time
from ledgerfed.data.tables.layout.across import YEAR, times_across
from ledgerfed.data.tables.layout.headers import Body
from ledgerfed.data.tables.layout.headings import has_word
from ledgerfed.data.tables.values.numbers import is_number
from ledgerfed.display.notes import Note, Weight

_OF_NUMBERED_ROWS: Final = (
    r".*id|nr|no|num.*|row.*|obs.*|case|record|sample|unit|(?:pa[ct]|subj|pers|part|prob).*"
)


def with_row_names(body: Body, *, quoted: bool) -> tuple[Body, tuple[str, ...]]:
    """Return the body with an unnamed first column and a note, if it has row names; else as it is.

    `quoted` says that the file has its quotes where R puts them.
    """
    rows = body.rows
    width = max((at for at, name in enumerate(body.names, 1) if name), default=0)
    if len(rows) < 2 or (rows.widths <= width).any() or rows.filled(width + 1).any():
        return body, ()
    first, cells = rows.column(0), rows.row(0)
    if not all(first) or len(set(first)) < len(first):
        return body, ()
    moved = replace(body, names=["", *body.names[:width]])
    gain = _named_times(moved.names, cells) - _named_times(body.names, cells)
    labelled = not is_number(cells[0]) and times_across(moved.names, [cells])[:1] == [1]
    if not any(rows.column(width)):  # rows may just end with a separator
        shown = gain > 0 and is_time(cells[width - 1])
    elif len(body.names) > width:  # the last column may just lack its name
        shown = gain > 0
    else:
        shown = gain > 0 or (
            gain == 0 and (labelled or quoted or width == 1 or _count_rows(first, body.names[0]))
        )
    if not shown:
        return body, ()
    weight = Weight.ORDINARY if gain > 0 or quoted else Weight.DECISIVE
    note = f"each row has one cell more than there are column names; the first, such as {cells[0]!r}"
    return moved, (Note(f"{rows.place}: {note}, is read as a row name", "row names", weight),)


def _count_rows(cells: Sequence[str], name: str) -> bool:
    """Return whether cells are R's usual row names, 1 to n, and `name` cannot be meant for such numbers."""
    names_numbers = role_of(name) is not None or has_word(name, _OF_NUMBERED_ROWS) or len(name) <= 2
    return not names_numbers and all(cell == str(row) for row, cell in enumerate(cells, 1))


def _named_times(names: Sequence[str], cells: Sequence[str]) -> int:
    """Return how many of a row's times stand below a name that means time."""
    named = ((role, cell) for role, cell in zip(map(role_of, names), cells, strict=False) if role)
    return sum(
        is_time(cell) or is_period(cell) or (role is Role.YEAR and YEAR.fullmatch(cell) is not None)
        for role, cell in named
    )
