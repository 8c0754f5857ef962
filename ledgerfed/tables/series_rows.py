"""Splits a table's rows into series in the order of time, finds their step, and puts each on a grid.

Rules:
- times may come in any order, but each once per series, and all on a grid with one step;
- a missing row or cell stays missing; nothing is filled in;
- a panel goes from a series' first value to its last, or as many rows further as requested; readings from
  before and after stay in its modalities.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

import numpy as np

from ledgerfed.errors import InvalidValueError
from ledgerfed.series.arrays import Booleans, Floats, Integers, Times
from ledgerfed.series.closed_days import closing_zeros, weekdays
from ledgerfed.series.panel import Modality, Panel

MAX_ROWS: Final = 1 << 20
_OPEN_WEEKS: Final = 8
_SHORTEST_MONTH: Final = 28 * 86_400
_UNITS: Final = ((604_800, "week"), (86_400, "day"), (3_600, "hour"), (60, "minute"), (1, "second"))


class LongRows(NamedTuple):
    """A table in long format: for each row the series' name, the time, the target, other columns.

    With `offsets`, int64 [n] seconds ahead of UTC, the `times` are in UTC; `zone` is the IANA name of their
    clock, if that is known. With `counted` they are numbers, held as so many seconds after 1970.
    """

    names: Sequence[str]
    times: Times
    target: Floats
    columns: Mapping[str, Floats]
    offsets: Integers | None = None
    counted: bool = False
    zone: str | None = None


@dataclass(frozen=True, slots=True, eq=False)
class SeriesRows:
    """One series: `times` [n], increasing, `target` and each of `columns` float64 [n], NaN where missing."""

    name: str
    times: Times
    target: Floats
    columns: Mapping[str, Floats]

    @property
    def values(self) -> int:
        """The number of rows that have a value."""
        return int((~np.isnan(self.target)).sum())

    @property
    def last(self) -> int:
        """The position of the last row that has a value."""
        return int(np.flatnonzero(~np.isnan(self.target))[-1])

    def mostly_has(self, name: str) -> bool:
        """Return whether a column is filled in beside most of the values: models learn from these rows."""
        return 2 * int(np.isnan(self.columns[name][~np.isnan(self.target)]).sum()) < self.values

    def varies(self, name: str) -> bool:
        """Return whether a column has different values."""
        values = self.columns[name]
        return len(np.unique(values[~np.isnan(values)])) > 1

    def ahead(self, name: str) -> tuple[Times, Floats]:
        """Return the times after the last value, and a column's values there."""
        return self.times[self.last + 1 :], self.columns[name][self.last + 1 :]

    def open_on(self, times: Times) -> Booleans:
        """Return which of these times are on weekdays with values in the last weeks, bool [n]."""
        newest = self.times[self.last]
        lived = self.times[
            ~np.isnan(self.target) & (self.times > newest - np.timedelta64(7 * _OPEN_WEEKS, "D"))
        ]
        return np.isin(weekdays(times), weekdays(lived))

    def panel(
        self, step: int, target: str, unit: str, modalities: tuple[Modality, ...], ahead: int = 0
    ) -> Panel:
        """Return the series on its grid, with `ahead` rows after the last value."""
        present = ~np.isnan(self.target)
        times = self.times[present]
        places = (times - times[0]).astype(np.int64) // step
        length = int(places[-1]) + 1 + ahead
        if length > MAX_ROWS:
            raise InvalidValueError(
                f"{self.name!r} spans {length} steps, more than {MAX_ROWS}; give the newest"
            )
        grid = np.asarray(times[0] + step * np.arange(length), dtype="datetime64[s]")
        values = np.full(length, np.nan)
        values[places] = self.target[present]
        return Panel(self.name, step, grid, values, target, unit, modalities)


def open_days(
    series: Iterable[SeriesRows], panel_of: Callable[[SeriesRows], Panel]
) -> tuple[tuple[Panel, ...], tuple[str, ...]]:
    """Return each series' panel without zeros on closed days, and a note on each that has some."""
    panels, notes = [], []
    for rows in series:
        panel = panel_of(rows)
        shut, closed = closing_zeros(panel)
        if shut.size:
            target = np.where(np.isin(rows.times, shut), np.nan, rows.target)
            panel = panel_of(replace(rows, target=target))
            notes.append(f"{rows.name!r} is closed on {closed}: a 0 there is no value")
        panels.append(panel)
    return tuple(panels), tuple(notes)


def by_series(
    names: Sequence[str], times: Times, target: Floats, columns: Mapping[str, Floats]
) -> tuple[SeriesRows, ...]:
    """Return the rows of each series, ordered by name; `names` has the series of each row.

    Of two rows for one time, one may lack the target: it was there before the value came. Then they are one.

    Raises:
        InvalidValueError: a series has two values for one time.
    """
    different, series = np.unique(np.array(names, dtype=object), return_inverse=True)
    order = np.lexsort((times, series))
    found = []
    for name, rows in zip(different, np.split(order, np.cumsum(np.bincount(series))[:-1]), strict=True):
        own = {column: values[rows] for column, values in columns.items()}
        found.append(_once_each(SeriesRows(str(name), times[rows], target[rows], own)))
    return tuple(found)


def _once_each(rows: SeriesRows) -> SeriesRows:
    """Return a series with one row for each time; the later row counts where both say something."""
    doubled = np.flatnonzero(np.diff(rows.times).astype(np.int64) == 0)
    if not doubled.size:
        return rows
    target, columns = rows.target.copy(), {name: values.copy() for name, values in rows.columns.items()}
    for place in doubled:
        if not np.isnan(target[place : place + 2]).any():
            raise InvalidValueError(two_values(rows.name, rows.times[place]))
        for values in (target, *columns.values()):
            if np.isnan(values[place + 1]):
                values[place + 1] = values[place]
    kept = np.setdiff1d(np.arange(len(target)), doubled)
    said = {name: values[kept] for name, values in columns.items()}
    return SeriesRows(rows.name, rows.times[kept], target[kept], said)


def two_values(name: str, time: np.datetime64) -> str:
    """Return what is wrong with a series that has two values for one time, and the remedy."""
    midnight = time == time.astype("datetime64[D]")
    said = f"{name!r} has two rows for {time}; keep one of them"
    return said if midnight else f"{said}, or write times in UTC if the clocks went back"


def common_step(series: Sequence[SeriesRows]) -> int:
    """Return the commonest gap between rows, in seconds.

    Raises:
        InvalidValueError: there is no gap, or another one is no multiple of it.
    """
    steps = Counter(int(gap) for rows in series for gap in np.diff(rows.times).astype(np.int64))
    if not steps:
        raise InvalidValueError("every series has a single row; a forecast needs a history")
    step = steps.most_common(1)[0][0]
    odd = next((gap for gap in sorted(steps) if gap % step), None)
    if odd is not None:
        remedy = "one step: sum or average the rows to days, hours or weeks first"
        if step >= _SHORTEST_MONTH:
            remedy = "one step, which months do not have: give days or weeks"
        raise InvalidValueError(
            f"most rows are {step_in_words(step)} apart, some {step_in_words(odd)}; ledgerfed needs {remedy}"
        )
    return step


def require_one_step(series: Sequence[SeriesRows], step: int) -> None:
    """Raise InvalidValueError if a series never has two rows `step` seconds apart, as the others do."""
    for rows in series:
        gaps = np.diff(rows.times).astype(np.int64)
        if gaps.size and gaps.min() > step:
            raise InvalidValueError(
                f"{rows.name!r} has a row every {step_in_words(int(gaps.min()))}, others every "
                f"{step_in_words(step)}; sum or average them to the same step"
            )


def newest_time(series: Sequence[SeriesRows]) -> np.datetime64:
    """Return the time of the newest value of all series, each of which has one."""
    return np.datetime64(max(rows.times[rows.last] for rows in series), "s")


def step_in_words(step: int) -> str:
    """Return a number of seconds in words, such as `1 day` or `15 minutes`."""
    size, unit = next((size, unit) for size, unit in _UNITS if step % size == 0)
    return f"{step // size} {unit}{'s' * (step != size)}"
