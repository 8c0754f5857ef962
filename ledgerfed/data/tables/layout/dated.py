"""Makes a table of series from the cells of a published one, with a time for each row.

Rules:
- times that run across the columns are turned into rows (`tables.layout.across`); `tables.dates.time_axis`
  finds them;
- rows without a time are named and left out: any number of remarks, footers and totals, a few with values;
- with `ROWS` as the time, the rows are counted;
- the cells that a short row lacks are empty;
- marks such as `.`, `..` and `:` are missing values (`numbers.NOT_AVAILABLE`);
- numbers may have flags, and the target a unit (`tables.values.annotations`).
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Integers
from ledgerfed.data.tables.conditions.where import passing_rows
from ledgerfed.data.tables.dates.periods import is_longer, is_period
from ledgerfed.data.tables.dates.time_axis import Axis, find_axis
from ledgerfed.data.tables.dates.time_columns import too_many
from ledgerfed.data.tables.dates.times import is_time, read_times
from ledgerfed.data.tables.layout.across import YEAR, is_part_of_year, names_months, times_across, turned
from ledgerfed.data.tables.layout.headers import Body
from ledgerfed.data.tables.layout.headings import ROWS
from ledgerfed.data.tables.layout.totals import TOTAL, without_totals
from ledgerfed.data.tables.listed_series import ListedColumn, listed_body, listed_numbers
from ledgerfed.data.tables.table import (
    UNNAMED,
    Column,
    Kind,
    Places,
    Table,
    find_name,
    free_name,
    text_column,
)
from ledgerfed.data.tables.values.annotations import bare_numbers, has_flags, is_value
from ledgerfed.data.tables.values.numbers import NOT_AVAILABLE, is_number, read_numbers
from ledgerfed.display.notes import Note, reworded, weight_of_loss
from ledgerfed.errors import InvalidValueError

_UNUSED: Final = "columns beside the times"
_WHOLE_YEAR: Final = re.compile(r"annual|year|jahr|M13|Q05", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class Said:
    """The columns that the user named: of the times, of the target, and any `others`.

    With a codebook's `listing`, the table has only those columns, and they are named by their new names.
    It has only the rows `where` a condition holds, which names the table's own headings.
    """

    time: str | None = None
    target: str | None = None
    others: tuple[str, ...] = ()
    listing: tuple[ListedColumn, ...] = ()
    where: str | None = None


def dated_table(body: Body, name: str, said: Said, separator: str = "", word: str = "line") -> Table:
    """Return the table with its `time` settled; `word` is what messages call a row.

    Raises:
        NotFoundError: there is no column of a given name.
        InvalidValueError: it has no times, too many rows without one, or a row with too many cells.
    """
    body, listing = _without_footer(body), said.listing
    if said.where:
        passes, kept_rows = passing_rows(said.where, body.rows.place, body.columns(), separator)
        body = replace(body, rows=body.rows.rows(passes), on_names=(*body.on_names, kept_rows))
    if listing:
        body = listed_body(body, listing, _across(body, said))
    across = _across(body, said)
    body = without_totals(_without_empty(body, across)) if across else body
    columns: Mapping[str, Sequence[str]] = body.columns()
    rows, notes = np.arange(len(body.rows)), list[str]()
    labels: Collection[str] = ()
    if across:
        columns, said, notes = _long(body, columns, across, said)
        rows, labels = np.repeat(rows, len(across)), list(columns)[:-1]
    elif said.time == ROWS and find_name(columns, ROWS) is None:
        columns = {ROWS: [str(row + 1) for row in rows.tolist()], **columns}
    where = Places(word, body.rows.lines[rows])
    taken = {find_name(columns, given) for given in (said.target, *said.others) if given}
    axis = find_axis(body.rows.place, columns, where, said.time, set(filter(None, taken)))
    kept = _with_time(body, axis, columns, where, rows)
    lost = np.flatnonzero(np.bincount(rows[kept], minlength=len(body.rows)) == 0)
    body = body.without(lost.tolist())
    body.require_widths(short=True)
    typed = _typed(columns, axis, kept, Places(word, where.numbers[kept]), separator, labels, said.target)
    typed = _with_labels(typed, axis)
    notes = [*body.notes(), *_short(body), *notes, *_times_lost(body, axis, columns, across)]
    table = Table(body.rows.place, name, typed, tuple(notes), axis.name, separator)
    return listed_numbers(table, listing, is_turned=bool(across)) if listing else table


def _without_footer(body: Body) -> Body:
    """Return the body without the last rows that have neither a time nor a number."""
    end = len(body.rows)
    while end and not any(is_value(c) or is_time(c) or is_period(c) for c in body.rows.row(end - 1)):
        end -= 1
    return body.without(range(end, len(body.rows))) if end else body


def _across(body: Body, said: Said) -> list[int]:
    """Return the columns whose names are times, unless one of them is the target."""
    across = times_across(body.names, body.rows.rows(slice(5)).head())
    return [] if said.target in {body.names[at] for at in across} else across


def _without_empty(body: Body, across: Sequence[int]) -> Body:
    """Return the body without the rows that have no value at any time."""
    cells = body.rows.cells[:, list(across)]
    empty = [at for at, row in enumerate(cells) if not any(map(is_number, filter(None, row)))]
    if empty and (bare := bare_numbers(cells.ravel().tolist(), turned=True)):
        cells = np.array(bare.cells, dtype=object).reshape(cells.shape)
    return body.without([at for at in empty if not any(map(is_number, filter(None, cells[at])))])


def _long(
    body: Body, columns: Mapping[str, Sequence[str]], across: Sequence[int], said: Said
) -> tuple[dict[str, list[str]], Said, list[str]]:
    """Return the columns with a row for each value, the names in them, and notes."""
    place, times = body.rows.place, [body.names[at] for at in across]
    long, unused = turned(columns, times, said.time, said.target)
    *labels, time, target = long
    notes: list[str] = [
        Note(f"{place}: the times run across the columns, from {times[0]} to {times[-1]}", "times across")
    ]
    notes += [Note(f"{place}: not used beside them: {', '.join(unused)}", _UNUSED)] if unused else []
    if not is_part_of_year(times[0]):
        months = [name for name in labels if YEAR.fullmatch(times[0]) and names_months(long[name])]
        return long, replace(said, time=",".join([time, *months[:1]]), target=target), notes
    year = next(name for name in labels if YEAR.fullmatch(long[name][0]))
    return long, replace(said, time=f"{year},{time}", target=target), notes


def _with_time(
    body: Body, axis: Axis, columns: Mapping[str, Sequence[str]], where: Places, rows: Integers
) -> Integers:
    """Return the places that have a time; InvalidValueError: it is in doubt, or many values have none."""
    missing = np.flatnonzero(np.isnat(axis.column.values))
    doubt = axis.column.doubt
    if doubt is None and len(missing):
        parts = zip(*(columns[name] for name in axis.sources), strict=True)
        cells = [" ".join(filter(None, part)) for part in parts]
        valued = [at for at in missing.tolist() if not _is_remark(columns, at, cells[at], axis)]
        doubt = too_many(cells, where, np.array(valued, dtype=np.int64))
    if doubt is not None:
        raise InvalidValueError(f"{body.rows.place}, {axis.name!r}, {doubt}")
    return np.delete(np.arange(len(rows)), missing)


def _is_remark(columns: Mapping[str, Sequence[str]], at: int, time: str, axis: Axis) -> bool:
    """Return whether a row without a time has no value to lose: none at all, or a total of others."""
    row = [cells[at] for cells in columns.values()]
    values = [cell for name, cell in zip(columns, row, strict=True) if cell and name not in axis.sources]
    return (
        not any(map(is_value, values))
        or any(map(TOTAL.match, row))
        or _WHOLE_YEAR.search(time) is not None
        or is_longer(time, axis.column.spelling)
    )


def _typed(
    columns: Mapping[str, Sequence[str]],
    axis: Axis,
    kept: Integers,
    where: Places,
    separator: str,
    labels: Collection[str],
    target: str | None,
) -> dict[str, Column]:
    """Return the `kept` rows as times, numbers or text; the `labels` of turned rows stay text."""
    times, whole = axis.column, len(kept) == len(axis.column.cells)

    def some(cells: Sequence[str]) -> Sequence[str]:
        return cells if whole else list(map(cells.__getitem__, kept.tolist()))

    offsets = None if times.offsets is None else times.offsets[kept]
    times = replace(times, values=times.values[kept], cells=some(times.cells), offsets=offsets)
    cells = {name: some(column) for name, column in columns.items() if name not in axis.sources}
    found = {name: read_times(column, where) for name, column in cells.items() if name not in labels}
    others = {
        name: cells[name] for name, dates in found.items() if dates is None or cells[name][0].isdecimal()
    }
    year_first = times.cells[0][:4].isdecimal() and (times.cells[0] != times.cells[0][:4] or separator != ";")
    read = partial(
        read_numbers, where=where, separator=separator, year_first=year_first, missing=NOT_AVAILABLE
    )
    found |= read(others)
    for name in _annotated({name: found[name] for name in others}, cells, target):
        if bare := bare_numbers(cells[name], turned=bool(labels)):
            column = read({name: bare.cells}).get(name)
            if column is not None:
                note = "; ".join(filter(None, (bare.note, column.note)))
                found[name] = replace(
                    column, note=note if column.note is None else reworded(column.note, note)
                )
    typed = {name: found.get(name) or text_column(column) for name, column in cells.items()}
    names = (
        axis.name if name == axis.sources[0] else name for name in columns if name not in axis.sources[1:]
    )
    return {name: typed.get(name, times) for name in names}


def _with_labels(columns: dict[str, Column], axis: Axis) -> dict[str, Column]:
    """Return the columns with a name for unnamed text, which may name series beside an unnamed date."""
    if len(axis.sources) < 2 or not any(name.startswith(UNNAMED) for name in axis.sources):
        return columns
    texts = (name for name, column in columns.items() if column.kind is Kind.TEXT)
    names = {n: free_name(n.replace(UNNAMED, "label"), columns) for n in texts if n.startswith(UNNAMED)}
    return {names.get(name, name): column for name, column in columns.items()}


def _annotated(
    columns: Mapping[str, Column | None], cells: Mapping[str, Sequence[str]], target: str | None
) -> list[str]:
    """Return the columns with cells that are no numbers; of those of text, flagged ones and the target."""
    named = find_name(columns, target) if target else None
    numbers = any(column and column.kind is Kind.NUMBER and not column.empty for column in columns.values())
    return [
        name
        for name, column in columns.items()
        if (column.unreadable if column else name == named or not numbers or has_flags(cells[name]))
    ]


def _short(body: Body) -> list[str]:
    rows = body.rows
    short = rows.lines[rows.widths < max(at for at, name in enumerate(["", *body.names]) if name or not at)]
    if not len(short):
        return []
    which = f"line {short[0]} has" if len(short) == 1 else f"line {short[0]} and {len(short) - 1} more have"
    text = f"{rows.place}: {which} fewer cells than there are column names; the last ones count as empty"
    return [Note(text, "short rows", weight_of_loss(len(short), len(rows)))]


def _times_lost(
    body: Body, axis: Axis, columns: Mapping[str, Sequence[str]], across: Sequence[int]
) -> list[str]:
    """Return a note on the columns of a turned table whose names are no times like the others."""
    if not across or len(axis.sources) > 1:
        return []
    names, times = columns[axis.sources[0]][: len(across)], axis.column.values[: len(across)]
    lost = [name for name, time in zip(names, times, strict=True) if np.isnat(time)]
    text = f"{body.rows.place}: not used, as no times like the others: {', '.join(lost)}"
    return [Note(text, _UNUSED)] if lost else []
