"""Finds the columns that name the series of a table in long format.

Rules:
- rows that are there twice count once; a table in which times still come again and again has several series;
- its keys are the fewest columns, up to four, with which nearly every time comes once. Columns of text are
  tried before those of whole numbers;
- but for a single column of text, the series must have a row for most times from their first to their last,
  which amounts and remarks do not;
- of keys that split the rows alike, such as a name and its code, the first counts; of others, those that give
  the fewest series.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import combinations
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Integers
from ledgerfed.data.tables.dates.time_names import PARTS, role_of
from ledgerfed.data.tables.dates.times import is_clock
from ledgerfed.data.tables.table import Column, Kind, Table, coded
from ledgerfed.errors import InvalidValueError

_SEVERAL, _SOME = 1.5, 1.1
"""With so many rows per time a table has several series; with so many it may, if one is short."""
_NEARLY: Final = 1.05
_MOST_KEYS, _TRIED = 4, 8
"""The most keys, and the most columns of a kind among which they are sought."""

Keys = tuple[str, ...]


def holds_several(table: Table, time: str) -> bool:
    """Return whether the times repeat in rows that differ, as in a table of several series."""
    return _Rows(table, time).per_time >= _SEVERAL


def repeats_within(table: Table, time: str, keys: Keys) -> bool:
    """Return whether many times come several times within the series that the `keys` name."""
    rows = _Rows(table, time)
    return len(rows.kept) >= _SEVERAL * _count(_joined([rows.times, *map(rows.codes, keys)]))


def find_keys(table: Table, time: str, free: Sequence[str], *, valued: bool) -> Keys | None:
    """Return the keys among the `free` columns: none for one series, None if times repeat whatever they are.

    Unless the target is known (`valued`), a column of numbers is left for it.
    Raises:
        InvalidValueError: different columns could be the keys.
    """
    rows = _Rows(table, time)
    if rows.per_time < _SOME:
        return ()
    texts = [n for n in table.of(Kind.TEXT) if n in free and not is_clock(table.columns[n].cells[0])]
    numbers = [n for n in table.of(Kind.NUMBER) if n in free]
    whole = [n for n in numbers if role_of(n) not in PARTS and _is_whole(table.columns[n])]
    several = rows.per_time >= _SEVERAL
    candidates = [*texts, *whole] if several else texts
    usable = {name: codes for name in candidates if rows.may_be_key(codes := rows.codes(name))}
    for tried in _combinations(usable, texts):
        left = [keys for keys in tried if valued or set(numbers) - set(keys) or not numbers]
        series = {keys: _joined([usable[key] for key in keys]) for keys in left}
        plain = {keys for keys in series if several and len(keys) == 1 and keys[0] in texts}
        fitting = {keys: codes for keys, codes in series.items() if rows.are_told_apart(codes, keys in plain)}
        if fitting:
            return _likeliest(table, fitting)
    return None if several else ()


def groups_of(table: Table, free: Sequence[str]) -> list[str]:
    """Return the columns that might name series, as few different names or whole numbers fill them."""
    columns = {n: table.columns[n] for n in (*table.of(Kind.TEXT), *table.of(Kind.NUMBER)) if n in free}
    named = (n for n, column in columns.items() if column.kind is Kind.TEXT or _is_whole(column))
    named = (n for n in named if not is_clock(columns[n].cells[0]))
    return [n for n in named if all(columns[n].cells) and 1 < len(set(columns[n].cells)) <= len(table) / 10]


class _Rows:
    """The rows of a table that differ: their places `kept`, and the rank of each one's time."""

    def __init__(self, table: Table, time: str) -> None:
        self.table = table
        times = rows = np.unique(table.values(time, Kind.TIME).view(np.int64), return_inverse=True)[1]
        for name in table.columns:
            if _count(rows) == len(table):
                break
            if name != time or table.columns[time].finer:
                rows = _joined([rows, coded(table.columns[name].cells)[1]])
        self.kept = np.unique(rows, return_index=True)[1]
        self.times = times[self.kept]
        self.per_time = len(self.kept) / _count(times)

    def codes(self, name: str) -> Integers:
        return coded(self.table.columns[name].cells)[1][self.kept]

    def may_be_key(self, codes: Integers) -> bool:
        return 1 < _count(codes) <= len(codes) / min(2, _count(self.times))

    def are_told_apart(self, series: Integers, plain: bool) -> bool:
        """Return whether these are the series of the rows; a `plain` key may have series with many gaps."""
        pairs = _count(_joined([series, self.times]))
        if len(series) > _NEARLY * pairs or not self.may_be_key(series):
            return False
        first, last = np.full(_count(series), len(series)), np.zeros(_count(series), np.int64)
        np.minimum.at(first, series, self.times)
        np.maximum.at(last, series, self.times)
        return (plain and pairs == len(series)) or 2 * pairs >= int((last - first + 1).sum())


def _combinations(usable: Mapping[str, Integers], texts: Sequence[str]) -> Iterator[list[Keys]]:
    """Yield the sets of columns to try, those that are equally likely together."""
    words = [name for name in usable if name in texts]
    yield [(name,) for name in words]
    fewest = sorted(usable, key=lambda name: (name not in texts, _count(usable[name])))
    chosen = {*[n for n in fewest if n in texts][:_TRIED], *[n for n in fewest if n not in texts][:_TRIED]}
    for size in range(2, _MOST_KEYS + 1):
        yield list(combinations([name for name in words if name in chosen], size))
    for size in range(1, _MOST_KEYS):
        mixed = combinations([name for name in usable if name in chosen], size)
        yield [keys for keys in mixed if not set(keys) <= set(words)]


def _likeliest(table: Table, found: Mapping[Keys, Integers]) -> Keys:
    best = min(found, key=lambda keys: _count(found[keys]))
    count = _count(found[best])
    rivals = [
        k for k, codes in found.items() if _count(codes) == count < _count(_joined([codes, found[best]]))
    ]
    if rivals:
        raise InvalidValueError(
            f"{table.place} has several rows for a time: which column names the series? "
            f"{' and '.join(','.join(keys) for keys in (best, *rivals))} could; say so with --series"
        )
    return best


def _is_whole(column: Column) -> bool:
    return column.doubt is None and bool((column.values == np.round(column.values)).all())


def _joined(codes: Sequence[Integers]) -> Integers:
    """Return one code from 0 on for each combination of codes."""
    joined = np.zeros(len(codes[0]), np.int64)
    for more in codes:
        joined = np.unique(joined * _count(more) + more, return_inverse=True)[1] if joined.any() else more
    return joined


def _count(codes: Integers) -> int:
    return int(codes.max()) + 1
