"""Gives the series of a table one frequency, and each of them one row for each time of its grid.

Rules:
- the frequency is the federation's, or the one that `freq` names, or that of most series
  (`tables.grid.spacing`);
- rows are put on the grid as they are (`tables.grid.repeats`), or aggregated if `agg` says how
  (`tables.grid.resample`). With `freq` alone, irregular rows get the date of their period if no two share
  one;
- values that hardly ever fall may be a counter's readings (`tables.grid.counters`). They are summed only once
  that is confirmed;
- a series whose instants are regular while its wall times are not, such as every 6 hours in UTC, stays on
  the clock of its newest offset;
- a series without a value, with another frequency, with irregular times or with many different values for
  one time is named and left out. If that befalls most of the table, the table is refused for that reason.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Times
from ledgerfed.data.series.frequency import DAY, Frequency, Rule
from ledgerfed.data.tables.dates.timing import Timing, read_freq
from ledgerfed.data.tables.grid.counters import hardly_falls
from ledgerfed.data.tables.grid.local_clock import as_dates, on_fixed_clock
from ledgerfed.data.tables.grid.period_bounds import Periods
from ledgerfed.data.tables.grid.repeats import once_each
from ledgerfed.data.tables.grid.resample import resampled, sensible_frequency
from ledgerfed.data.tables.grid.series_rows import SeriesRows
from ledgerfed.data.tables.grid.spacing import RESOLUTIONS, Spacing, spacing_at, spacing_of
from ledgerfed.data.tables.remarks import Remarks, some_times
from ledgerfed.errors import InvalidValueError

_HOW: Final = "sum for amounts, increase for a counter's readings, mean or time-mean for levels"
_AGG: Final = f"--agg (in Python, agg=): {_HOW}"
_BOTH: Final = f"--freq and --agg (in Python, freq= and agg=): {_HOW}"
_FEW: Final = 0.05
_MONTHS: Final = 8
"""So many values are not whole months apart by chance."""
_YEARS: Final = Frequency(12, Rule.MONTHS)


class CounterSumError(InvalidValueError):
    """What looks like a counter's readings was to be summed."""


@dataclass(frozen=True, slots=True, eq=False)
class Regulariser:
    """Puts a table's series on a grid, and keeps the `remarks` on them.

    `counted` says that the times are numbers; `fixed` is the frequency of a federation.
    """

    timing: Timing
    counted: bool
    fixed: Frequency | None
    keep_unusual: bool
    remarks: Remarks = field(default_factory=Remarks)
    _found: dict[bytes, Spacing | None] = field(default_factory=dict)

    def regular(self, series: Sequence[SeriesRows]) -> tuple[list[SeriesRows], Frequency]:
        """Return those of the series that can be put on a grid, and their frequency; each has a value.

        InvalidValueError: most cannot, or `freq` does not go with the times or with the federation.
        """
        wanted = self._wanted()
        self._check_counters(series)
        if self.timing.agg is None:
            series = [self._on_steadier_clock(rows) for rows in series]
            frequency = wanted or self._of_most(series)
            found = [rows for one in series if (rows := self._placed(one, frequency, len(series) > 1))]
        else:
            found, frequency = self._aggregated(series, wanted, self.timing.agg)
        self.require_most(series)
        return found, frequency

    def require_most(self, series: Sequence[SeriesRows]) -> None:
        """Raise InvalidValueError, with the longest one's reason, if most series and values are left out."""
        absent = [rows for rows in series if rows.name in self.remarks.left_out]
        lost = sum(rows.values for rows in absent)
        if 2 * len(absent) > len(series) and 2 * lost > sum(rows.values for rows in series):
            name = max(absent, key=lambda rows: rows.values).name
            raise InvalidValueError(f"{name!r} {self.remarks.left_out[name]}")

    def _check_counters(self, series: Sequence[SeriesRows]) -> None:
        """Raise CounterSumError if a series that looks like a counter is to be summed unconfirmed."""
        if self.timing.agg != "sum" or self.keep_unusual:
            return
        for rows in series:
            if hardly_falls(rows, rows.target):
                raise CounterSumError(
                    f"{rows.name!r} rises and hardly ever falls, as a counter's readings do; is it one? Then "
                    "give --agg increase (in Python, agg='increase') for the amount of each period. To add "
                    "its values up all the same, confirm with --keep-unusual"
                )

    def _wanted(self) -> Frequency | None:
        asked = self.timing.frequency
        if self.counted and asked == _YEARS:  # the numbers are years
            asked = Frequency(1, Rule.STEPS)
        if asked and self.fixed and asked != self.fixed:
            raise InvalidValueError(f"freq is {asked}, but the federation has a row every {self.fixed}")
        wanted = self.fixed or asked
        if wanted and self.counted != (wanted.rule is Rule.STEPS):
            have, give = ("numbers", "dates") if self.counted else ("dates", "whole numbers")
            whose = "the federation has" if self.fixed else "freq says"
            other = "" if self.fixed else f", or a freq such as {'1' if self.counted else 'D or 15min'}"
            raise InvalidValueError(
                f"the times are {have}, but {whose} a row every {wanted}; give {give}{other}"
            )
        return wanted

    def _spacing(self, rows: SeriesRows) -> Spacing | None:
        """Return a series' own grid: that of all its rows if they are on one, else that of its values.

        Values of months or quarters are such in a table of finer rows, too.
        """
        times = _distinct(rows.times)
        found = self._spacing_of(times)
        if rows.values == len(rows.times):
            return found
        valued = self._spacing_of(_distinct(rows.times[rows.valued]))
        monthly = valued is not None and valued.frequency.rule is Rule.MONTHS and rows.values >= _MONTHS
        return found if found and not monthly and not found.distances(times).any() else valued or found

    def _spacing_of(self, times: Times) -> Spacing | None:
        key = times.tobytes()  # in most tables all series have the same times
        if key not in self._found:
            self._found[key] = spacing_of(times, counted=self.counted)
        return self._found[key]

    def _on_steadier_clock(self, rows: SeriesRows) -> SeriesRows:
        if rows.offsets is None or (rows.offsets == rows.offsets[0]).all():
            return rows

        def unrest(one: SeriesRows) -> tuple[int, int]:
            found = self._spacing(one)
            return (
                (0, 0) if found is None else (-found.frequency.period, int(found.distances(one.times).sum()))
            )

        local = unrest(rows)
        if local[0] <= -DAY and not local[1]:
            return rows
        fixed = on_fixed_clock(rows, int(rows.offsets[rows.last]))
        return fixed if unrest(fixed) < local else rows

    def _of_most(self, series: Sequence[SeriesRows]) -> Frequency:
        """Return the frequency of most series, or of most values; the distance of two rows tells little."""
        votes, values = Counter[Frequency](), Counter[Frequency]()
        for rows in series:
            if found := self._spacing(rows):
                votes[found.frequency] += len(rows.times) > 2
                values[found.frequency] += rows.values
        if votes:
            return max(votes, key=lambda frequency: (votes[frequency], values[frequency]))
        longest = max(series, key=lambda rows: len(_distinct(rows.times)))
        if len(_distinct(longest.times)) == 1:
            raise InvalidValueError("every series has a single row or time; a forecast needs a history")
        raise InvalidValueError(f"{longest.name!r} {_irregular(longest)}")

    def _placed(self, rows: SeriesRows, frequency: Frequency, several: bool) -> SeriesRows | None:
        """Return a series on a grid of the frequency; None if it is left out."""
        own = spacing = self._spacing(rows)
        if own is None or own.frequency != frequency:
            spacing = spacing_at(_distinct(rows.times[rows.valued]), frequency)
            if _is_coarser(rows, own, frequency):
                return self._leave_out(rows, self._differs(rows, own, frequency))
        if spacing is None:
            return self._dated_by_period(rows, frequency) or self._leave_out(
                rows, self._differs(rows, own, frequency)
            )
        placed, doubled = once_each(rows, spacing, self.remarks)
        if doubled.size:
            said = _conflict(doubled, frequency, many=len(doubled) > _FEW * len(placed.times))
            if not several or len(doubled) > max(1, _FEW * len(placed.times)) or not placed.values:
                return self._leave_out(rows, f"has {said}")
            self.remarks.add("different values for one time", rows.name, f"left out: {said}", lost=True)
        return as_dates(placed)

    def _dated_by_period(self, rows: SeriesRows, frequency: Frequency) -> SeriesRows | None:
        """Return a series with the dates of the periods that `freq` names, if no two values share one."""
        if self.timing.freq is None:
            return None
        periods = self._asked(frequency, rows.times.min())
        dates = periods.dates(periods.numbers(rows.times))
        if len(np.unique(dates[rows.valued])) < rows.values:
            return None
        self.remarks.add("moved times", rows.name, f"each row has the date of its period of {frequency}")
        placed, _ = once_each(replace(rows, times=dates), Spacing(frequency, np.unique(dates)), self.remarks)
        return as_dates(placed)

    def _leave_out(self, rows: SeriesRows, reason: str) -> SeriesRows | None:
        self.remarks.left_out[rows.name] = reason
        return None

    def _differs(self, rows: SeriesRows, own: Spacing | None, frequency: Frequency) -> str:
        """Return why a series does not have the frequency, and the remedy."""
        if own is None and not (self.fixed or self.timing.freq):
            return _irregular(rows)
        has = "irregular times" if own is None else f"a row every {own.frequency}"
        others = "the federation one" if self.fixed else "freq says one" if self.timing.freq else "others"
        said = f"has {has}, {others} every {frequency}"
        if own is not None and own.frequency.period > frequency.period:
            return f"{said}; " + ("it needs finer data" if self.fixed else f"bring all to one with {_BOTH}")
        return f"{said}; say how rows become one with {_AGG if self.fixed or self.timing.freq else _BOTH}"

    def _asked(self, frequency: Frequency, first: np.datetime64) -> Periods:
        offset = None if self.timing.freq is None or self.counted else read_freq(self.timing.freq)[1]
        return Periods.asked(frequency, offset, first)

    def _aggregated(
        self, series: Sequence[SeriesRows], wanted: Frequency | None, how: str
    ) -> tuple[list[SeriesRows], Frequency]:
        steady = series if self.timing.freq else [self._on_steadier_clock(rows) for rows in series]
        longest = max(steady, key=lambda rows: rows.values)
        own = self._spacing(longest)
        frequency = wanted or self._sensible(longest, own)
        if _is_coarser(longest, own, frequency):
            raise InvalidValueError(f"{longest.name!r} {self._differs(longest, own, frequency)}")
        periods = self._asked(frequency, min(rows.times.min() for rows in series))
        if own is not None and own.frequency == frequency:
            series = [self._snapped(rows, frequency) for rows in steady]
            if self.timing.freq is None:
                periods = Periods.dated(frequency, own.nearest(longest.times[:1])[0])
        chosen = "" if wanted else "; --freq names other periods"
        self.remarks.add("periods", "", f"each row is the {how} of a period of {frequency}{chosen}")
        return resampled(
            series, periods, how, self.remarks, keep_unusual=self.keep_unusual, where=self.timing.where
        ), frequency

    def _sensible(self, rows: SeriesRows, own: Spacing | None) -> Frequency:
        """Return the frequency for `agg` alone: the rows' own, unless they are events with a time stamp."""
        if self.counted:
            return own.frequency if own else Frequency(1, Rule.STEPS)
        usual = sensible_frequency(rows.times)
        repeated = len(_distinct(rows.times)) < (1 - _FEW) * len(rows.times)
        stamped = own is not None and own.frequency in RESOLUTIONS and repeated and usual.period >= DAY
        return usual if own is None or stamped else own.frequency

    def _snapped(self, rows: SeriesRows, frequency: Frequency) -> SeriesRows:
        """Return a series without jitter, by which a row may fall into the period before its own."""
        own = self._spacing(rows)
        if own is None or own.frequency != frequency:
            return rows
        near = own.distances(rows.times) <= own.reach
        return replace(rows, times=np.where(near, own.nearest(rows.times), rows.times))


def _distinct(times: Times) -> Times:
    return times if (times[1:] > times[:-1]).all() else np.unique(times)


def _is_coarser(rows: SeriesRows, own: Spacing | None, frequency: Frequency) -> bool:
    """Return whether a series has a longer step of its own, and never two rows as near as the frequency's."""
    if own is None or own.frequency.period <= frequency.period:
        return False
    return bool(np.diff(frequency.ticks(_distinct(rows.times))).min() > 1.5 * frequency.count)


def _irregular(rows: SeriesRows) -> str:
    gaps = np.diff(_distinct(rows.times)).astype(np.int64)
    apart = f"from {Frequency(int(gaps.min()))} to {Frequency(int(gaps.max()))} apart"
    return f"has irregular times, {apart}; say how rows become periods with {_BOTH}"


def _conflict(times: Times, frequency: Frequency, *, many: bool) -> str:
    """Return what is wrong with different values for one time, and the remedies."""
    said = f"two rows for {some_times(times, frequency)} with different values"
    if not many:
        return f"{said}; keep one of them, or say how they become one with {_AGG}"
    if frequency == RESOLUTIONS[0]:
        return f"{said}, and the smallest step is a second; say how they become one with {_AGG}"
    return (
        f"{said}. Transactions are summed with --agg sum (in Python, agg='sum'); if they are of several "
        "series, name their columns with --series (id_col=)"
    )
