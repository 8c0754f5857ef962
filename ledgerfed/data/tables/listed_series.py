"""Reads a table of series through a codebook, as `modalities.reading.listed_columns` does any other table.

Rules:
- unlisted columns, and a long table's rows of unlisted variables, are gone before the times are looked for;
- the clock times beside a date have no entry of their own, and stay;
- names and levels change before the cells get a type, and numbers afterwards. Each change has a note;
- a value that a category has gained since the signature is missing. If it names a series, its rows are gone.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.tables.dates.times import is_clock
from ledgerfed.data.tables.formats.sheets import Sheet
from ledgerfed.data.tables.layout.headers import Body
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.layout.long_headings import unnamed_pair
from ledgerfed.data.tables.table import UNNAMED, Kind, Table, find_name, names_among
from ledgerfed.data.tables.values.missing_codes import is_code
from ledgerfed.data.tables.values.numbers import DOTS, MISSING
from ledgerfed.data.tables.values.plain_numbers import examples_of
from ledgerfed.display.notes import Note, decisive, on_column, weight_of_loss
from ledgerfed.errors import InvalidValueError
from ledgerfed.files import read_toml

NEW_VALUES: Final = "new values"
"""The kind of `note_new_values`."""


@dataclass(frozen=True, slots=True)
class ListedColumn:
    """The column or variable with a `heading`, which may be a key of the series; see `ColumnSetting`."""

    heading: str
    name: str
    values: tuple[tuple[str, str], ...]
    missing: tuple[float, ...]
    factor: float
    offset: float
    known: tuple[str, ...] = ()
    is_key: bool = False


def read_listing(path: str, series: str | None = None) -> tuple[ListedColumn, ...]:
    """Return the main table's listed columns; none if only a further table has a codebook.

    InvalidValueError: these are no settings that a node has written.
    """
    document = read_toml(Path(path), "approve the study again")
    marked = {name: _marked(table) for name, table in document.items()}
    if not any(marked.values()):
        raise InvalidValueError("series take no --mapping; name columns with --target, --time and --series")
    names = {heading: one.get("name") or heading for heading, one in marked.get("outcomes", {}).items()}
    keys = names_among(names.values(), [series] if series else [])
    return tuple(
        ListedColumn(
            heading=heading,
            name=names[heading],
            values=tuple(setting.get("values", {}).items()),
            missing=tuple(setting.get("missing", ())),
            factor=setting.get("factor", 1.0),
            offset=setting.get("offset", 0.0),
            known=tuple(setting.get("known", ())),
            is_key=names[heading] in keys,
        )
        for heading, setting in marked.get("outcomes", {}).items()
    )


def _marked(table: object) -> dict[str, dict[str, Any]]:
    given = table.items() if isinstance(table, dict) else ()
    return {
        heading: setting for heading, setting in given if isinstance(setting, dict) and setting.get("listed")
    }


def listed_body(body: Body, listing: Sequence[ListedColumn], across: Collection[int]) -> Body:
    """Return the listed cells under their names; `across` are the columns whose headings are times."""
    body.require_widths(short=True)
    by_heading = {plain(column.heading): column for column in listing}
    headings = [name or f"{UNNAMED} {at + 1}" for at, name in enumerate(body.names)]
    rows, notes, pair = body.rows, list[str](), unnamed_pair(headings, by_heading)

    # 1. The rows of a long table. Its variables keep their names, which are those of series.
    variables = [by_heading.get(plain(cell)) for cell in rows.column(headings.index(pair[0]))] if pair else []
    if pair is None or not any(variables):
        pair, variables = None, []
    elif not all(variables):
        gone = variables.count(None)
        notes.append(f"{rows.place}: left out {gone:,} rows of variables that the codebook does not list")
        rows = rows.rows(np.array([variable is not None for variable in variables]))

    # 2. The columns.
    places, names, columns = [], [], []
    is_of_new_series = np.zeros(len(rows), np.bool_)
    own = {find_name(headings, column.heading): column for column in listing}
    if later := [headings[at] for at in across if headings[at] not in own]:
        text = f"{rows.place}: left out {len(later):,} columns of times that the codebook does not list"
        notes.append(decisive(text, "unlisted times"))
    for at, heading in enumerate(headings):
        cells, column = rows.column(at), own.get(heading)
        if column is not None:
            of_cells = [column] * len(cells) if column.values or column.known else []
        elif pair is not None and heading == pair[1]:
            of_cells = [*filter(None, variables)]
        elif heading in (pair or ()) or all(map(is_clock, examples_of(cells))):
            of_cells = []
        else:
            continue
        for category in (one for one in listing if one.known and one in of_cells):
            is_new = are_new(cells, category.known) & np.array([one is category for one in of_cells])
            if is_new.any():
                notes.append(note_new_values(rows.place, category.name, int(is_new.sum())))
                cells = ["" if new else cell for cell, new in zip(cells, is_new, strict=True)]
                is_of_new_series |= is_new & category.is_key
        read = _recode(cells, of_cells) if of_cells else cells
        name = body.names[at] if column is None or at in across or column.name == heading else column.name
        if changed := sum(cell != new for cell, new in zip(cells, read, strict=True)):
            notes.append(on_column(rows.place, name, f"{changed:,} cells are read by the codebook's codes"))
        places.append(at)
        names.append(name)
        columns.append(read)
    table = np.array(columns, dtype=object).reshape(len(places), len(rows)).T
    sheet = Sheet(rows.place, table, rows.lines, np.searchsorted(places, rows.widths))
    sheet = sheet.rows(~is_of_new_series)
    time = places.index(body.time) if body.time in places else None
    return replace(body, names=names, rows=sheet, time=time, on_names=(*body.on_names, *notes))


def listed_numbers(table: Table, listing: Sequence[ListedColumn], *, is_turned: bool) -> Table:
    """Return the table without missing codes, in the study's units, and without a spare column of clocks."""
    names = [column.name for column in listing]
    pair, notes = unnamed_pair(table.columns, names), [*table.notes]
    columns = {
        name: column
        for name, column in table.columns.items()
        if is_turned or name in (*names, *(pair or ()), table.time) or name.startswith(UNNAMED)
    }
    if is_turned and (periods := [column for column in listing if column.name not in columns]):
        # The last column has the cells of all those whose headings were times.
        codes = tuple({code for column in periods for code in column.missing})
        listing = [replace(periods[0], name=[*columns][-1], missing=codes)]
    for listed in listing:
        name, rows = listed.name, np.ones(len(table), np.bool_)
        if name not in columns and pair is not None:
            name = pair[1]
            rows = np.array([plain(cell) == plain(listed.heading) for cell in columns[pair[0]].cells])
        if name not in columns or columns[name].kind is not Kind.NUMBER:
            continue
        values, cells = columns[name].values, columns[name].cells
        is_missing = np.zeros(len(table), np.bool_)
        for code in listed.missing:
            is_missing |= rows & is_code(values, code)
        if lost := int(is_missing.sum()):
            values = np.where(is_missing, np.nan, values)
            cells = np.where(is_missing, "", np.array(cells, dtype=object)).tolist()
            text = f"left out {lost:,} of {int(rows.sum()):,} values, which the codebook calls missing"
            note = Note(text, "missing codes", weight_of_loss(lost, int(rows.sum())))
            notes.append(on_column(table.place, listed.name, note))
        if (listed.factor, listed.offset) != (1, 0):
            values = np.where(rows, values * listed.factor + listed.offset, values)
            text = f"converted to the study's unit: times {listed.factor:g}, plus {listed.offset:g}"
            notes.append(on_column(table.place, listed.name, Note(text, "converted unit")))
        columns[name] = replace(columns[name], values=values, cells=cells)
    return replace(table, columns=columns, notes=tuple(notes))


def are_new(cells: Iterable[str], known: Collection[str]) -> npt.NDArray[np.bool_]:
    """Return which cells have a value that is neither missing nor one of a category's `known` codes."""
    texts, codes = [*cells], {*map(_code, known)}
    codes |= {
        word for word, number in (("true", "1.0"), ("false", "0.0")) if number in codes
    }  # as in Parquet
    new = {text for text in {*texts} if _code(text) not in codes and text.lower() not in MISSING | DOTS}
    return np.fromiter(map(new.__contains__, texts), np.bool_, len(texts))


def note_new_values(place: str, column: str, rows: int) -> Note:
    """Return the note on the values that `are_new`; it names none of them."""
    text = (
        f"left out {rows:,} value{'' if rows == 1 else 's'} that the codebook lacked at the signature; a "
        "custodian can confirm the codebook again, and approve anew"
    )
    return on_column(place, column, decisive(text, NEW_VALUES))


def _recode(cells: Sequence[str], columns: Sequence[ListedColumn]) -> list[str]:
    """Return each cell as the level of its code in the column or variable beside it."""
    levels = {column: {_code(code): level for code, level in column.values} for column in set(columns)}
    codes = {cell: _code(cell) for cell in set(cells)}
    return [levels[column].get(codes[cell], cell) for cell, column in zip(cells, columns, strict=True)]


def _code(cell: str) -> str:
    """Return the same for all spellings of a code, such as 1, 1.0 and 1,0."""
    with suppress(ValueError):
        return repr(float(cell.replace(",", ".")))
    return plain(cell)
