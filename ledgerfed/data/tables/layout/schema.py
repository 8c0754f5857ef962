"""Finds which columns of a table hold the time, the target and the names of the series.

Rules:
- a name that is given counts; letter case, spaces and underscores do not matter where only one column fits;
- a column that nobody named is taken only if no other could be it; otherwise the error names the option;
- an empty column is not what is to be forecast; one for holidays says that there were none;
- a table in which times come again and again holds several series, named in one column or in several
  (`tables.layout.series_keys`), unless its rows are to be summed;
- the numbers of the rows and the parts of their dates are no target unless they are named;
- with `EACH_COLUMN` as what names the series, every column of numbers is one, but for those of only 0 and 1.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, Integers
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.time_names import PARTS, Role, role_of
from ledgerfed.data.tables.dates.times import BELOW_A_SECOND
from ledgerfed.data.tables.grid.series_rows import LongRows
from ledgerfed.data.tables.holidays import is_flag, marks, tells_of_holidays
from ledgerfed.data.tables.layout.keys import key_name
from ledgerfed.data.tables.layout.series_keys import Keys, find_keys, groups_of, repeats_within
from ledgerfed.data.tables.table import JOIN, UNNAMED, Kind, Table, columns_named
from ledgerfed.data.tables.values.numbers import NOT_AVAILABLE, is_number
from ledgerfed.data.tables.values.quality_marks import names_quality
from ledgerfed.display.notes import decisive
from ledgerfed.errors import InvalidValueError

EACH_COLUMN: Final = "columns"
"""Given as `series` when each column is a series of its own."""
_MOST_MARKS: Final = 10
_COUNTING: Final = 0.95
"""A row counter steps by one in this share of the rows: a logger may lose some, or begin again."""


@dataclass(frozen=True, slots=True)
class Layout:
    """The names of a table's columns; `series` is None if the table holds one series.

    `targets` are the columns with the values to be forecast, one, or with `each_column` one for each series;
    `target` is what all of them measure. `keys` are the columns that name the series, and `series` is their
    names, joined. `notes` say what else could have been meant.
    """

    time: str
    target: str
    targets: tuple[str, ...]
    series: str | None = None
    each_column: bool = False
    keys: Keys = ()
    notes: tuple[str, ...] = ()

    @property
    def columns(self) -> tuple[str, ...]:
        """All columns that are used."""
        return (self.time, *self.targets, *self.keys)


def time_column(table: Table, given: str | None) -> str:
    """Return the column of times; raises what `lay_out` raises."""
    if table.time is not None:
        return table.time
    if given is not None:
        return table.require(given)
    times = table.of(Kind.TIME)
    if len(times) == 1 or "ds" in times:
        return "ds" if "ds" in times else times[0]
    if times:
        raise InvalidValueError(f"{table.place} has times in {' and '.join(times)}; say which with --time")
    raise InvalidValueError(
        f"{table.place} has no column of times such as 2026-01-31 14:00, only {', '.join(table.columns)}"
    )


def lay_out(
    table: Table,
    target: str | None = None,
    time: str | None = None,
    series: str | None = None,
    expected: str | None = None,
    taken: Collection[str] = (),
    *,
    summed: bool = False,
    member: str | None = None,
) -> Layout:
    """Return the roles of the columns.

    `expected` is the target's name in the federation, which may differ here; `taken` are columns with another
    role, which are neither target nor series. If rows are `summed`, a time may have several.
    The column of `member`s is no target, and a key only if the series need it.
    Raises:
        NotFoundError: there is no column of a given name.
        InvalidValueError: a role is neither given nor clear.
    """
    time = time_column(table, time)
    free = [name for name in table.columns if name not in (time, member, *taken)]
    if series == EACH_COLUMN and table.find(series) is None:
        numbers = tuple(n for n in measures(table, free) if not is_flag(table.columns[n].values))
        if not numbers:
            raise InvalidValueError(f"{table.place} has no column of numbers beside {time!r}")
        return Layout(time, target or expected or "value", numbers, each_column=True)
    if target is not None:
        target = table.require(target)
    elif expected is not None:
        target = table.find(expected)
    others = [name for name in table.columns if name in (*free, member) and name != target]
    keys = columns_named(table.place, table.columns, series) if series else None
    keys = keys or _keys(table, time, others, member, valued=target is not None)
    if not summed:
        _require_one_row_a_time(table, time, keys, others)
    free = [name for name in free if name not in (keys or ())]
    target = target or _target(table, free, expected)
    groups = groups_of(table, [name for name in free if name != target]) if summed and not keys else ()
    notes = [
        decisive(
            f"{table.place}: all {n!r} are taken together; for a series of each, add --series {n}",
            "summed groups",
        )
        for n in groups
    ]
    return Layout(time, target, (target,), JOIN.join(keys or ()) or None, keys=keys or (), notes=tuple(notes))


def measures(table: Table, free: Collection[str]) -> list[str]:
    """Return the `free` columns of numbers, but no parts of dates, counters or marks beside others."""
    among = set(free)
    numbers = [name for name in table.of(Kind.NUMBER) if name in among]
    numbers = [name for name in numbers if not _is_position(name, table.columns[name].values)] or numbers
    numbers = [name for name in numbers if not _marks_quality(name, table.columns[name].values)] or numbers
    counters = [name for name in numbers if name != "y" and _counts_rows(table.columns[name].values)]
    return [name for name in numbers if [name] != counters] or numbers  # a table has one counter at most


def offsets_of(table: Table, time: str, *, zoned: bool) -> Integers | None:
    """Return how many seconds each row's clock is ahead of UTC; Unix times have 0 if they are `zoned`."""
    column = table.columns[time]
    return np.zeros(len(table), np.int64) if zoned and column.utc else column.offsets


def long_rows(table: Table, layout: Layout, columns: Sequence[str], *, zoned: bool = False) -> LongRows:
    """Return a table in long format, with the requested other `columns` as numbers.

    If the user names a time zone (`zoned`), Unix times are given as what they are, times in UTC.

    Raises:
        InvalidValueError: a column is in doubt.
    """
    times = table.values(layout.time, Kind.TIME)
    others = {
        name: marks(column.cells)
        if column.kind is Kind.TEXT or (column.empty and tells_of_holidays(name))
        else table.values(name, Kind.NUMBER)
        for name, column in table.columns.items()
        if name in columns
    }
    targets = np.concatenate([table.values(name, Kind.NUMBER) for name in layout.targets])
    offsets = offsets_of(table, layout.time, zoned=zoned)
    counted = table.columns[layout.time].spelling is Spelling.COUNT
    if layout.keys:
        return LongRows(_series_names(table, layout.keys), times, targets, others, offsets, counted)
    series = layout.targets if layout.each_column else [table.name]
    names = np.repeat(np.array(series, dtype=object), len(table)).tolist()
    others = {name: np.tile(values, len(series)) for name, values in others.items()}
    offsets = None if offsets is None else np.tile(offsets, len(series))
    return LongRows(names, np.tile(times, len(series)), targets, others, offsets, counted)


def _series_names(table: Table, keys: Keys) -> Sequence[str]:
    """Return the name of each row's series; one of several keys may be empty, as a country's province is."""
    if len(keys) == 1:
        return table.names(keys[0])
    columns = [table.names(key, required=False) for key in keys]
    names = {parts: key_name(parts) for parts in set(zip(*columns, strict=True))}
    return list(map(names.__getitem__, zip(*columns, strict=True)))


def _keys(table: Table, time: str, free: Sequence[str], member: str | None, *, valued: bool) -> Keys | None:
    """Return the columns that name the series, as `find_keys` does."""
    if "unique_id" in free:
        return ("unique_id",)
    keys = find_keys(table, time, [name for name in free if name != member], valued=valued)
    if keys is None and member is not None:
        return find_keys(table, time, free, valued=valued) or (member,)
    return keys


def _require_one_row_a_time(table: Table, time: str, keys: Keys | None, free: Sequence[str]) -> None:
    """Raise InvalidValueError if no `keys` tell the rows of a time apart, or only split seconds do."""
    column = table.columns[time]
    if column.finer and repeats_within(table, time, keys or ()) and (keys or not _same_cells(column.cells)):
        raise InvalidValueError(f"{table.place}, {time!r}: {BELOW_A_SECOND}")
    if keys is None:
        groups = groups_of(table, free)
        named = f"--series {groups[0]}" if groups else "--series"
        unnamed = [name for name in free if name.startswith(UNNAMED)]
        if unnamed and time.startswith(UNNAMED):
            raise InvalidValueError(
                f"{table.place} has several rows for a time, and no name above {time!r} and {unnamed[0]!r}; "
                "write what they hold into the header, such as year and month, or year and shop"
            )
        raise InvalidValueError(
            f"{table.place} has several rows for a time. If they are transactions, add them up with "
            f"--agg sum (and --freq D for days); if not, which column names the series? Say so with {named}"
        )


def _same_cells(cells: Sequence[str]) -> bool:
    """Return whether times repeat even with their fractions of a second."""
    return 3 * len(set(cells)) < 2 * len(cells)


def _is_position(name: str, values: Floats) -> bool:
    """Return whether a column holds the date again or a part of it, or numbers the rows."""
    role = role_of(name)
    if role in PARTS:
        return bool((values == np.round(values)).all())
    if role is Role.TIME:
        return len(values) > 2 and bool((np.diff(values) > 0).all())
    is_numbered = role is Role.COUNTER or name.lower() in ("id", "_id", "no", "nr", "#", "instant")
    return is_numbered and _counts_rows(values)


def _marks_quality(name: str, values: Floats) -> bool:
    return names_quality(name) and len(np.unique(values)) <= _MOST_MARKS


def _counts_rows(values: Floats) -> bool:
    steps = np.diff(values[~np.isnan(values)])
    if len(steps) < 2 or np.nansum(values % 1):
        return False
    return bool(max(np.mean(steps == 1), np.mean(steps == -1)) >= _COUNTING)


def _target(table: Table, free: Sequence[str], expected: str | None) -> str:
    numbers = [name for name in measures(table, free) if not table.columns[name].empty]
    if "y" in numbers:
        return "y"
    if len(numbers) == 1:
        return numbers[0]
    if not numbers:
        cells = (cell for name in free for cell in table.columns[name].cells)
        example = next((c for c in cells if c.lower() not in NOT_AVAILABLE and not is_number(c)), None)
        remedy = f", but {example!r}; write only the number" if example else ""
        empty = [name for name in free if table.columns[name].empty]
        remedy = remedy or (f": {empty[0]!r} is empty" if empty else "")
        raise InvalidValueError(f"{table.place} has no column of numbers to forecast{remedy}")
    asked = "which column is to be forecast" if expected is None else f"no column {expected!r}; which is it"
    which = " or ".join(numbers[:20])
    if len(numbers) > 20:
        which += " or …"
    raise InvalidValueError(
        f"{table.place}: {asked}, {which}? Say so with --target; "
        f"if each column is a series of its own, add --series {EACH_COLUMN}"
    )
