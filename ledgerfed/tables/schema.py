"""Finds which columns of a table hold the time, the target and the names of the series.

Rules:
- a name that is given counts; letter case, spaces and underscores do not matter where only one column fits;
- a column that nobody named is taken only if no other could be it; otherwise the error names the option;
- an empty column is not what is to be forecast; one for holidays says that there were none;
- a table in which times come again and again holds several series, named in a column of text;
- with `EACH_COLUMN` as what names the series, every column of numbers is one, but for those of only 0 and 1.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.errors import InvalidValueError
from ledgerfed.series.arrays import Times
from ledgerfed.tables.holidays import is_flag, marks, tells_of_holidays
from ledgerfed.tables.series_rows import LongRows, SeriesRows, by_series
from ledgerfed.tables.table import Kind, Table

EACH_COLUMN: Final = "columns"
"""Given as `series` when each column is a series of its own."""
_SEVERAL: Final = 1.5
"""The least average number of rows per time in a table of several series; with fewer, rows were entered
twice."""


@dataclass(frozen=True, slots=True)
class Layout:
    """The names of a table's columns; `series` is None if the table holds one series.

    `targets` are the columns with the values to be forecast, one, or with `each_column` one for each series;
    `target` is what all of them measure.
    """

    time: str
    target: str
    targets: tuple[str, ...]
    series: str | None = None
    each_column: bool = False

    @property
    def columns(self) -> tuple[str, ...]:
        """All columns that are used."""
        return (self.time, *self.targets, *((self.series,) if self.series else ()))


def time_column(table: Table, given: str | None) -> str:
    """Return the column of times; raises what `lay_out` raises."""
    if given is not None:
        return table.require(given)
    times = table.of(Kind.TIME)
    if len(times) == 1 or "ds" in times:
        return "ds" if "ds" in times else times[0]
    if times:
        raise InvalidValueError(f"{table.place} has times in {' and '.join(times)}; say which with --time")
    raise InvalidValueError(
        f"{table.place} has no column of times such as 2026-01-31 14:00, only {', '.join(table.columns)}; "
        "times that are counted, as spreadsheets do, have to be written as dates first"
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
) -> Layout:
    """Return the roles of the columns.

    `expected` is the target's name in the federation, which may differ here; `taken` are columns with another
    role, which are neither target nor series. If rows are `summed`, a time may have several.
    Raises:
        NotFoundError: there is no column of a given name.
        InvalidValueError: a role is neither given nor clear.
    """
    time = time_column(table, time)
    free = [name for name in table.columns if name != time and name not in taken]
    if series == EACH_COLUMN and table.find(series) is None:
        numbers = tuple(
            name for name in table.of(Kind.NUMBER) if name in free and not is_flag(table.columns[name].values)
        )
        if not numbers:
            raise InvalidValueError(f"{table.place} has no column of numbers beside {time!r}")
        return Layout(time, target or expected or "value", numbers, each_column=True)
    if target is not None:
        target = table.require(target)
    elif expected is not None:
        target = table.find(expected)
    if series or not summed:
        series = table.require(series) if series else _series(table, time, [n for n in free if n != target])
    target = target or _target(table, [name for name in free if name != series], expected)
    return Layout(time, target, (target,), series)


def series_of(table: Table, layout: Layout, columns: Sequence[str] = ()) -> tuple[SeriesRows, ...]:
    """Return the series of a table, each with the requested other `columns`.

    Raises:
        InvalidValueError: a column is in doubt, or a series has two rows for one time.
    """
    return by_series(*long_rows(table, layout, columns))


def long_rows(table: Table, layout: Layout, columns: Sequence[str]) -> LongRows:
    """Return a table in long format, with the requested other `columns` as numbers.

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
    if layout.series is not None:
        return LongRows(table.names(layout.series), times, targets, others)
    names = layout.targets if layout.each_column else [table.name]
    others = {name: np.tile(values, len(names)) for name, values in others.items()}
    return LongRows(np.repeat(names, len(table)).tolist(), np.tile(times, len(names)), targets, others)


def holds_several(table: Table, time: str) -> bool:
    """Return whether the times repeat, as in a table of several series."""
    times: Times = table.values(time, Kind.TIME)
    return len(times) >= _SEVERAL * len(np.unique(times))


def _series(table: Table, time: str, free: Sequence[str]) -> str | None:
    """Return the column that names the series, None if there is one series."""
    if "unique_id" in free:
        return "unique_id"
    if not holds_several(table, time):
        return None
    times = table.columns[time].values

    def tells_apart(name: str) -> bool:
        return len(set(zip(table.columns[name].cells, times.tolist(), strict=True))) == len(table)

    texts = [name for name in table.of(Kind.TEXT) if name in free and tells_apart(name)]
    if len(texts) == 1:
        return texts[0]
    found = f"{' and '.join(texts)} could" if texts else "no column of text does"
    raise InvalidValueError(
        f"{table.place} has several rows for a time: which column names the series? {found}; "
        "say so with --series. If a column holds the hour, write it with the date"
    )


def _target(table: Table, free: Sequence[str], expected: str | None) -> str:
    numbers = [name for name in table.of(Kind.NUMBER) if name in free and not table.columns[name].empty]
    if "y" in numbers:
        return "y"
    if len(numbers) == 1:
        return numbers[0]
    if not numbers:
        example = next((cell for name in free for cell in table.columns[name].cells if cell), None)
        remedy = f", but {example!r}; write only the number" if example else ""
        raise InvalidValueError(f"{table.place} has no column of numbers to forecast{remedy}")
    asked = "which column is to be forecast" if expected is None else f"no column {expected!r}; which is it"
    raise InvalidValueError(
        f"{table.place}: {asked}, {' or '.join(numbers)}? Say so with --target; "
        f"if each column is a series of its own, add --series {EACH_COLUMN}"
    )
