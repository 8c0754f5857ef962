"""Chooses a member's own rows by a condition, which is written as a filter of statistics (`expressions.py`).

Rules:
- the condition names columns by the table's own headings, and sees their cells as they are written;
- a row is kept only if the condition is true, so an empty cell fails unless `missing(x)` allows it;
- a text that no cell has is refused in a new study. Later it equals no cell, since a table may lose a value.
"""

from __future__ import annotations

import keyword
import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import narwhals as nw
import numpy as np

from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.conditions.expressions import columns_in, evaluate_filter, texts_by_column
from ledgerfed.data.tables.conditions.levels import level_of, no_and_yes
from ledgerfed.data.tables.conditions.precedence import disambiguate
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.time_columns import read_time_column
from ledgerfed.data.tables.dates.times import read_dates
from ledgerfed.data.tables.holidays import is_flag
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.layout.new_study import is_new_study
from ledgerfed.data.tables.table import Places, Table, coded, find_name
from ledgerfed.data.tables.values.labels import label, listed
from ledgerfed.data.tables.values.numbers import MISSING, NOT_AVAILABLE, cells_of, is_number, read_numbers
from ledgerfed.display.notes import Note
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.protocol.statistics.analysis_plan import MILLION

_DATE: Final = re.compile(r"\d{4}-\d\d-\d\d")
_UNQUOTED_DATE: Final = re.compile(r"\b\d+([-/])\d\d?\1\d+\b|\b(19|20)\d\d-\d\d?\b")
_QUOTED: Final = re.compile(r"""'[^']*'|"[^"]*\"""")


class NoSuchColumnError(NotFoundError):
    """A table lacks a column of the condition."""


@dataclass(frozen=True, slots=True)
class _Described:
    """A column as an expression needs to know it."""

    levels: tuple[str, ...] = ()
    is_numeric: bool = True
    is_date: bool = False
    low: int | None = None
    high: int | None = None


def passing_rows(
    condition: str, place: str, columns: Mapping[str, Sequence[Any]], separator: str = ""
) -> tuple[Booleans, Note]:
    """Return which rows pass a condition, and a note on that. `columns` have cells, or typed values.

    Raises:
        NotFoundError: the table lacks a column.
        InvalidValueError: the condition is malformed, does not fit the columns, or leaves no row.
    """
    text = disambiguate(condition)
    if unquoted := _UNQUOTED_DATE.search(_QUOTED.sub("", text)):
        raise InvalidValueError(
            f"--where would compute {unquoted[0]}; write a date in quotes, as '2026-01-31'"
        )
    texts = texts_by_column(text)
    values: dict[str, Floats] = {}
    described: dict[str, _Described] = {}
    for name in columns_in(text):
        heading = _require_column(place, columns, name)
        cells = cells_of(columns[heading])
        values[name], described[name] = _read_column(
            heading, cells, f"{place}, {heading!r}", separator, texts.get(name, ())
        )
    if not values:
        raise InvalidValueError(f"--where {condition!r:.80} names no column; write such as \"unit == 'kWh'\"")

    dated = [name for name, column in described.items() if column.is_date and name in texts]
    if len(dated) == 1 and not texts[dated[0]]:
        raise InvalidValueError(
            f"{place}: {dated[0]!r} holds dates; compare it with one such as '2026-01-31'"
        )

    truth = evaluate_filter(text, values, described)
    passes: Booleans = truth == 1
    said = f"{place}: kept {passes.sum():,} of {len(passes):,} rows, where {condition}"
    if undecided := int(np.isnan(truth).sum()):
        empty = next((name for name, numbers in values.items() if np.isnan(numbers).any()), None)
        said += f"; {undecided:,} others lack a value for that"
        if empty is not None:
            said += f", and `or missing({name_in_condition(empty)})` would keep them"
    if not passes.any():
        raise InvalidValueError(f"{said}; correct --where")
    return passes, Note(said, "rows kept")


def table_where(table: Table, condition: str | None) -> Table:
    """Return the rows of a table that pass a condition, if there is one; raises as `passing_rows`."""
    if not condition:
        return table
    cells = {name: column.cells for name, column in table.columns.items()}
    passes, note = passing_rows(condition, table.place, cells, table.separator)
    return replace(table.rows(passes), notes=(*table.notes, note))


def frame_where(frame: nw.DataFrame[Any], condition: str, place: str) -> tuple[nw.DataFrame[Any], Note]:
    """Return the rows of a frame that pass a condition, and a note; raises as `passing_rows`."""
    columns: dict[str, Sequence[Any]] = dict.fromkeys(frame.columns, ())
    for name in columns_in(disambiguate(condition)):
        heading = _require_column(place, columns, name)
        cells = zip(frame[heading].to_list(), frame[heading].is_null().to_list(), strict=True)
        columns[heading] = [None if is_null else cell for cell, is_null in cells]
    passes, note = passing_rows(condition, place, columns)
    return frame[np.flatnonzero(passes)], note


def name_in_condition(heading: str) -> str:
    """Return how a condition names a column."""
    is_plain = heading.isascii() and heading.isidentifier() and not keyword.iskeyword(heading)
    return heading if is_plain else f"Q({_quote(heading)})"


def equals(heading: str, level: str) -> str:
    """Return the condition that a column has a level; the empty one is that of missing values."""
    name = name_in_condition(heading)
    if not level:
        return f"missing({name})"
    return f"{name} == {_spell_level(level)}"


def differs(heading: str, levels: Sequence[str], *, keeps_empty: bool) -> str:
    """Return the condition that a column has none of some levels; with `keeps_empty` it may be empty."""
    name, named = name_in_condition(heading), [*map(_spell_level, filter(None, levels))]
    if not named:
        return f"not missing({name})"
    condition = f"{name} != {named[0]}" if len(named) == 1 else f"{name} not in [{', '.join(named)}]"
    return f"{condition} or missing({name})" if keeps_empty else condition


def _spell_level(level: str) -> str:
    is_plain_number = re.fullmatch(r"-?(0|[1-9]\d*)(\.\d+)?", level) is not None
    return level if is_plain_number else _quote(level)


def _quote(text: str) -> str:
    """Return a text in quotes that need no backslash; double ones, which a POSIX shell keeps in single."""
    return repr(text) if '"' in text else f'"{text}"'


def _require_column(place: str, columns: Collection[str], name: str) -> str:
    heading = find_name(columns, name)
    if heading is None:
        raise NoSuchColumnError(
            f"{place} has no column {name!r} for --where, only {listed(columns)}; write a text in quotes, as "
            "in \"unit == 'kWh'\""
        )
    return heading


def _read_column(
    heading: str, cells: Sequence[str], place: str, separator: str, texts: Sequence[str]
) -> tuple[Floats, _Described]:
    """Return a column's numbers, days or levels; `texts` are those that it is compared with."""
    spellings, codes = coded(cells)
    different = ["" if cell.lower() in NOT_AVAILABLE else cell for cell in spellings]
    where = Places("row", np.unique(codes, return_index=True)[1] + 1)

    dates = None
    if any(map(_DATE.fullmatch, texts)):
        dates = read_time_column(heading, different, where)
        if dates.spelling is Spelling.COUNT:
            raise InvalidValueError(f"{place} holds numbers and no dates; compare it with a number")
    elif not any(map(is_number, different)):
        dates = read_dates(different, where)
    if dates is not None:
        if dates.doubt:
            raise InvalidValueError(f"{place}, {dates.doubt}")
        seconds = dates.values.astype(np.int64) + (0 if dates.offsets is None else dates.offsets)
        return np.where(np.isnat(dates.values), np.nan, seconds / DAY)[codes], _Described(is_date=True)

    numbers = read_numbers({"": different}, where, separator, year_first=True).get("")
    is_quoted = not {*texts}.isdisjoint(spellings)  # as "007" or "3A"
    if numbers is not None and not (numbers.empty or is_quoted):
        if numbers.doubt and not numbers.unreadable:
            raise InvalidValueError(f"{place}, {numbers.doubt}")
        described = _Described(low=0, high=MILLION) if is_flag(numbers.values) else _Described()
        return numbers.values[codes], described

    # Among texts, a dash is a level. Spellings that are the same when `plain` are one.
    different = ["" if cell.lower() in MISSING and cell not in texts else cell for cell in spellings]
    keys = [plain(label(cell)) or cell for cell in different]
    spelled = dict(zip(reversed(keys), map(label, reversed(different)), strict=True))
    spelled |= {key: text for text in texts if (key := plain(label(text))) in spelled}
    spelled.pop("", None)
    levels = [spelled[key] for key in sorted(spelled)]
    index = {key: at for at, key in enumerate(sorted(spelled))}
    indices = np.array([index.get(key, np.nan) for key in keys])
    if not (is_new_study() and levels) and not no_and_yes(levels):
        levels += [text for text in texts if level_of(text, levels) is None]
    if not levels:
        return indices[codes], _Described()
    return indices[codes], _Described(levels=tuple(levels), is_numeric=False)
