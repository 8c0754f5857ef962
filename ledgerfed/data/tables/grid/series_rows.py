"""Splits a table's rows into series in the order of time, and makes a panel of one that is on its grid.

Rules:
- times may come in any order; `tables.grid.regular` puts them on a grid, each once per series;
- a missing row or cell stays missing; nothing is filled in;
- a panel goes from a series' first value to its last, or as many rows further as requested; readings from
  before and after stay in its modalities.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

import numpy as np

from ledgerfed.data.series.arrays import ONE_SECOND, Booleans, Floats, Integers, Times
from ledgerfed.data.series.closed_days import closing_zeros
from ledgerfed.data.series.closed_hours import weekdays
from ledgerfed.data.series.frequency import DAY, HOUR, Frequency
from ledgerfed.data.series.panel import Modality, Panel
from ledgerfed.data.series.zones import Zone
from ledgerfed.data.tables.grid.runs import aggregated, run_starts
from ledgerfed.display.notes import Note
from ledgerfed.errors import InvalidValueError

MAX_ROWS: Final = 1 << 20
_OPEN_WEEKS: Final = 8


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
    """One series: `times` [n], in order, `target` and each of `columns` float64 [n], NaN where missing.

    With a `zone` the times are wall times of that clock, which was `offsets` int64 [n] seconds ahead of UTC.
    """

    name: str
    times: Times
    target: Floats
    columns: Mapping[str, Floats]
    zone: Zone | None = None
    offsets: Integers | None = None

    @property
    def valued(self) -> Booleans:
        """Which rows have a value, bool [n]."""
        return ~np.isnan(self.target)

    @property
    def values(self) -> int:
        """The number of rows that have a value."""
        return int(np.count_nonzero(self.valued))

    @property
    def last(self) -> int:
        """The position of the last row that has a value."""
        return int(np.flatnonzero(self.valued)[-1])

    @property
    def instants(self) -> Times:
        """The times in UTC; without a zone, as they are."""
        return self.times if self.offsets is None else np.asarray(self.times - self.offsets * ONE_SECOND)

    def take(self, chosen: Booleans | Integers) -> SeriesRows:
        """Return some of the rows, by mask or by positions."""
        columns = {name: values[chosen] for name, values in self.columns.items()}
        offsets = None if self.offsets is None else self.offsets[chosen]
        return SeriesRows(self.name, self.times[chosen], self.target[chosen], columns, self.zone, offsets)

    def merged(self, starts: Integers, how: str) -> SeriesRows:
        """Return one row for each run of rows from these `starts` on, with the target aggregated `how`.

        In the other columns the later row counts where several say something.
        """
        columns = {name: aggregated(values, starts, "last") for name, values in self.columns.items()}
        lasts = self.take(np.append(starts[1:], len(self.times)) - 1)
        return replace(lasts, target=aggregated(self.target, starts, how), columns=columns)

    def mostly_has(self, name: str) -> bool:
        """Return whether a column is filled in beside most of the values: models learn from these rows."""
        return 2 * int(np.isnan(self.columns[name][self.valued]).sum()) < self.values

    def varies(self, name: str) -> bool:
        """Return whether a column has different values."""
        values = self.columns[name]
        return bool(np.fmin.reduce(values) < np.fmax.reduce(values))

    def ahead(self, name: str) -> tuple[Times, Floats]:
        """Return the times after the last value, and a column's values there."""
        after = slice(self.last + 1, None)
        return self.times[after], self.columns[name][after]

    def open_on(self, times: Times) -> Booleans:
        """Return which of these times are on weekdays, and at hours, with values of late, bool [n]."""
        newest = self.times[self.last]
        lived = self.times[self.valued & (self.times > newest - np.timedelta64(7 * _OPEN_WEEKS, "D"))]
        hours = np.isin(times.astype(np.int64) % DAY // HOUR, lived.astype(np.int64) % DAY // HOUR)
        return np.isin(weekdays(times), weekdays(lived)) & hours

    def span(self, frequency: Frequency) -> int:
        """Return the number of rows of the grid from the first value to the last."""
        times = self.times[self.valued]
        return int(frequency.rows(times[0], times[-1])) + 1

    def panel(
        self, step: int | Frequency, target: str, unit: str, modalities: tuple[Modality, ...], ahead: int = 0
    ) -> Panel:
        """Return the series on its grid, with `ahead` rows after the last value."""
        frequency, present = Frequency.of(step), self.valued
        times = self.times[present]
        places = frequency.rows(times[0], times)
        length = int(places[-1]) + 1 + ahead
        if length > MAX_ROWS:
            raise InvalidValueError(f"{self.name!r} {too_long(length)}")
        values = np.full(length, np.nan)
        values[places] = self.target[present]
        grid = frequency.grid(times, np.arange(length))
        return Panel(
            self.name, frequency.period, grid, values, target, unit, modalities, frequency.rule, self.zone
        )


def too_long(steps: int) -> str:
    """Return what is wrong with a series that spans more than `MAX_ROWS`, to follow its name."""
    return f"spans {steps} steps, more than {MAX_ROWS}; give the newest rows, or correct the dates far off"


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
            notes.append(Note(f"{rows.name!r} is closed on {closed}: a 0 there is no value", "closed days"))
        panels.append(panel)
    return tuple(panels), tuple(notes)


def split(rows: LongRows) -> tuple[SeriesRows, ...]:
    """Return the rows of each series as they are, ordered by name and then by time."""
    import pandas as pd

    series, names = pd.factorize(np.asarray(rows.names, dtype=object), sort=True)
    order = np.lexsort((rows.times, series))
    whole = SeriesRows("", rows.times, rows.target, rows.columns, None, rows.offsets)
    places = np.split(order, np.cumsum(np.bincount(series))[:-1]) if len(order) else []
    return tuple(replace(whole.take(own), name=str(name)) for name, own in zip(names, places, strict=True))


def by_series(
    names: Sequence[str], times: Times, target: Floats, columns: Mapping[str, Floats]
) -> tuple[SeriesRows, ...]:
    """Return the rows of each series, one for each time, ordered by name; `names` has the series of each row.

    Raises:
        InvalidValueError: a series has different values for one time.
    """
    found = []
    for rows in split(LongRows(names, times, target, columns)):
        starts = run_starts(rows.times)
        differ = aggregated(rows.target, starts, "min") < aggregated(rows.target, starts, "max")
        if differ.any():
            raise InvalidValueError(two_values(rows.name, rows.times[starts[differ][0]]))
        found.append(rows.merged(starts, "last"))
    return tuple(found)


def two_values(name: str, time: np.datetime64) -> str:
    """Return what is wrong with a series that has two values for one time, and the remedy."""
    return f"{name!r} has two rows for {time}; keep one of them"
