"""Aggregates readings by the time between them: a counter's `increase`, and a level's `time-mean`.

Rules:
1. time is elapsed time, so a day on which the clocks change has 23 or 25 hours. In periods of an hour or
   less, the hour that a clock repeats is averaged;
2. a counter rises evenly between two readings (`tables.grid.counters`), and a level holds until the next
   reading;
3. a period that begins before the first reading or ends after the last is left out. A level holds for one
   more step if it is metered, and else until the table's last time;
4. a counter's rise over a long gap is not shared out among periods, unless it is negligible or comes
   every day. Nor is a reset trusted if it hides much. A level is not held over a gap that is far longer
   than the series' others;
5. a covariate is aggregated as in `tables.grid.resample`. But beside a level it is weighted by time too, and
   beside a counter, one that hardly ever falls is a counter.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import ONE_DAY, ONE_SECOND, Booleans, Floats, Integers, Times
from ledgerfed.data.series.frequency import DAY, HOUR, Frequency
from ledgerfed.data.series.zones import Zone
from ledgerfed.data.tables.dates.time_names import role_of
from ledgerfed.data.tables.grid.counters import falls_often, find_rises, hardly_falls
from ledgerfed.data.tables.grid.local_clock import are_midnights
from ledgerfed.data.tables.grid.period_bounds import Periods
from ledgerfed.data.tables.grid.repeats import clock_passes, note_hour_twice
from ledgerfed.data.tables.grid.series_rows import SeriesRows
from ledgerfed.data.tables.remarks import Remarks, some_times
from ledgerfed.display.notes import Weight, weight_of_loss

_SHORT: Final = 1 / 8
"""No gap of up to this share of a period is long."""
_LONGEST: Final = 1.5
"""A counter's gap of more periods is always long."""
_ONE_MISSED: Final = 2.5
"""In between, it is long from so many times the usual gap on: one reading may be missing."""
_HELD: Final = 4
"""A level's gap is long from so many times those longest ones that take up a tenth of the series' time."""
_NEGLIGIBLE: Final = 0.05
"""As a share of the mean increase of a period, or of as many as the gap has."""
_DAILY: Final = 3
"""The fewest resets over midnight of a daily counter."""
_FEW: Final = 0.05


class NoReadingsError(Exception):
    """A series cannot be read so; the message follows its name."""


@dataclass(frozen=True, slots=True, eq=False)
class _Readings:
    """The `values` of a column at increasing `seconds` of elapsed time, and their wall `times`."""

    seconds: Integers
    times: Times
    values: Floats
    zone: Zone

    def take(self, chosen: Booleans | Integers) -> _Readings:
        return _Readings(self.seconds[chosen], self.times[chosen], self.values[chosen], self.zone)


@dataclass(frozen=True, slots=True, eq=False)
class _Pieces:
    """The intervals between readings, cut where periods end.

    Attributes:
        interval: the interval of each piece, int64 [p].
        period: its period, as a position in `numbers`.
        length: its seconds.
        numbers: the periods that have a piece, int64 [k].
        is_whole: which of them lie between the first and the last reading, bool [k].
    """

    interval: Integers
    period: Integers
    length: Integers
    numbers: Integers
    is_whole: Booleans

    @staticmethod
    def of(seconds: Integers, zone: Zone, periods: Periods) -> _Pieces:
        def period_at(moments: Integers) -> Integers:
            return periods.numbers(zone.walls(moments.astype("datetime64[s]")))

        # A wall time may come twice or never, so each boundary is cut at by the offsets of both sides.
        first, last = period_at(seconds[[0, -1]]).tolist()
        margin = HOUR // periods.frequency.period + 1 if zone != Zone() else 1
        walls = periods.starts(np.arange(first - margin, last + margin + 1))
        sides = [walls - zone.ahead(walls + side * ONE_DAY) * ONE_SECOND for side in (-1, 1)]
        bounds = np.concatenate(sides).astype(np.int64)
        cuts = np.union1d(seconds, bounds[(bounds > seconds[0]) & (bounds < seconds[-1])])
        numbers, period = np.unique(period_at(cuts[:-1]), return_inverse=True)
        is_whole = ~np.isin(numbers, period_at(np.array([seconds[0] - 1, seconds[-1]])))
        interval = np.searchsorted(seconds, cuts[:-1], "right") - 1
        return _Pieces(interval, period, np.diff(cuts), numbers, is_whole)

    def total(self, of_pieces: Floats | Integers) -> Floats:
        """Return the sum of each period's pieces, float64 [k]."""
        return np.bincount(self.period, of_pieces, len(self.numbers)).astype(np.float64)

    def crossing(self, intervals: int) -> Booleans:
        """Return which of so many intervals lie in more than one period."""
        is_cut = (np.diff(self.interval) == 0) & (np.diff(self.period) != 0)
        return np.isin(np.arange(intervals), self.interval[1:][is_cut])


@dataclass(frozen=True, slots=True, eq=False)
class OverTime:
    """Aggregates one series' readings to `periods`, and says in `remarks` what it did to them."""

    rows: SeriesRows
    periods: Periods
    remarks: Remarks
    keep_unusual: bool

    def increase(self, values: Floats) -> tuple[Integers, Floats]:
        """Return the whole periods, and a counter's increase in each; NaN where that is unknown.

        Raises:
            NoReadingsError: the values are not those of one counter.
        """
        readings = self._readings(values, by_value=True)
        if falls_often(readings.values):
            raise NoReadingsError(
                "falls too often for a counter. If it counts backwards, change its sign; else give --agg sum "
                "for amounts, or --agg mean for levels"
            )
        if self.periods.closing and are_midnights(readings.times):  # 31 January closes January
            readings = replace(readings, seconds=readings.seconds + DAY)
        elif are_midnights(readings.times):
            said = "a reading counts at 00:00 of its date; if it is that day's last, date it one day later"
            self.remarks.add("dated readings", "", said, weight=Weight.DECISIVE)

        # 1. The rise in each interval.
        seconds, amounts, resets = self._rises(readings)
        pieces = _Pieces.of(seconds, readings.zone, self.periods)
        gaps, period = np.diff(seconds), self.periods.frequency.period

        # 2. The intervals whose rise cannot be given to periods (rule 4).
        crossing = pieces.crossing(len(gaps))
        usual = np.median(gaps[crossing] if 2 * crossing.sum() >= len(pieces.numbers) else gaps)
        is_long = gaps > np.clip(_ONE_MISSED * usual, _SHORT * period, _LONGEST * period)
        negligible = _NEGLIGIBLE * np.nansum(amounts) / len(pieces.numbers) * np.maximum(gaps / period, 1)
        rates = np.pad(np.nan_to_num(amounts) / gaps, 1, mode="edge")
        expected = np.minimum(rates[:-2], rates[2:]) * gaps
        hides_much = resets & (is_long | (expected > np.maximum(2 * amounts, amounts + negligible)))
        is_unknown = hides_much | (is_long & crossing & (amounts > negligible))
        is_unknown &= hides_much | ~self._recur_daily(pieces, is_unknown, gaps)
        if (crossing & ~is_unknown & (amounts > 0)).any():
            said = "a rise between readings in different periods is shared out by time"
            self.remarks.add("interpolated readings", self.rows.name, said)

        # 3. The sum of each period's pieces.
        shares = pieces.length / gaps[pieces.interval]
        sums = pieces.total(np.where(is_unknown, np.nan, amounts)[pieces.interval] * shares)
        has_fallen = bool((sums < 0).any())
        sums[sums < 0] = np.nan
        if self.periods.frequency.within_day and period <= HOUR:  # rule 1
            passes = np.maximum(pieces.total(pieces.length) / period, 1)
            sums /= passes
            twice = self._dates(pieces, passes > 1)
            note_hour_twice(self.rows.name, twice, self.periods.frequency, self.remarks)
        causes = {
            "fell or jumped": has_fallen or np.isnan(amounts).any(),
            "was reset": hides_much.any(),
            "was not read for long": (is_unknown & ~hides_much).any(),
        }
        return self._whole(
            pieces, sums, f"the counter {', or '.join(c for c, holds in causes.items() if holds)}"
        )

    def _recur_daily(self, pieces: _Pieces, is_unknown: Booleans, gaps: Integers) -> Booleans:
        """Return the intervals at times of day that would never have a value, and so would seem closed."""
        if not self.periods.frequency.within_day:
            return np.zeros_like(is_unknown)
        slots = self.periods.starts(pieces.numbers).astype(np.int64) % DAY
        is_known = pieces.is_whole & (pieces.total(is_unknown[pieces.interval] * 1) == 0)
        never_known = ~np.isin(slots, slots[is_known])
        return np.isin(np.arange(len(gaps)), pieces.interval[never_known[pieces.period]]) & (gaps < DAY)

    def _rises(self, readings: _Readings) -> tuple[Integers, Floats, Booleans]:
        """Return the seconds between which a counter rose, by how much, and where a reset may hide more."""
        rises = find_rises(readings.seconds, readings.values, keep_jumps=self.keep_unusual)
        strays, readings = np.delete(readings.times, rises.kept), readings.take(rises.kept)
        ends, amounts = readings.times[1:], rises.amounts
        self._note(
            "stray readings", "readings that do not fit the others are left out: {}", strays, lost=True
        )
        self._note("rollovers", "the counter rolled over before {}", ends[rises.rollovers])
        self._note(
            "corrections", "the counter falls a little before {}; that is subtracted", ends[amounts < 0]
        )
        said = "the counter falls or jumps before {}; was it replaced? If a jump is real, give --keep-unusual"
        self._note("broken counters", said, ends[np.isnan(amounts)], lost=True)

        # A counter that starts anew on most days does so at midnight, and stands still while it is not read.
        gaps, since_midnight = np.diff(readings.seconds), ends.astype(np.int64) % DAY
        is_overnight = (since_midnight > 0) & (since_midnight < gaps) & (gaps < DAY)
        daily = np.flatnonzero(is_overnight & rises.resets)
        is_daily = len(daily) >= max(_DAILY, is_overnight.sum() / 2)
        said = "the counter was reset before {}, and counts from 0 there"
        self._note("resets", said, ends[rises.resets], lost=not is_daily)
        if not is_daily:
            return readings.seconds, amounts, rises.resets
        is_read_at_night = gaps[daily] <= _ONE_MISSED * np.median(gaps)
        seconds = np.insert(readings.seconds, daily + 1, readings.seconds[daily + 1] - since_midnight[daily])
        others = rises.resets & ~is_overnight
        return seconds, np.insert(amounts, daily, 0), np.insert(others, daily, is_read_at_night)

    def time_mean(self, values: Floats, until: np.datetime64) -> tuple[Integers, Floats]:
        """Return the whole periods, and a level's mean in each; its last value holds `until` an instant."""
        readings = self._readings(values, by_value=False, fewest=1)
        last = int(self.rows.instants[~np.isnan(values)].max().astype(np.int64))
        rest = int(until.astype(np.int64)) - last
        seconds = np.append(readings.seconds, readings.seconds[-1] + max(rest, 1))
        pieces, period = _Pieces.of(seconds, readings.zone, self.periods), self.periods.frequency.period

        # An outage weighs no more than a night's rest, or it would make itself usual (rule 4).
        gaps = np.diff(seconds)
        ordered = np.sort(gaps)
        spent = np.cumsum(np.minimum(ordered, max(period, DAY)))
        usual = ordered[np.searchsorted(spent, 0.9 * spent[-1])]
        is_held = (gaps <= max(_HELD * usual, _SHORT * period)) | self.keep_unusual

        known = pieces.length * is_held[pieces.interval]
        is_covered = pieces.total(known) >= (1 - _SHORT) * pieces.total(pieces.length)
        means = pieces.total(readings.values[pieces.interval] * known) / np.maximum(pieces.total(known), 1)
        why = "in a gap far longer than the others; if the level stayed as it was, give --keep-unusual"
        return self._whole(pieces, np.where(is_covered, means, np.nan), why)

    def covariate(self, name: str, how: str) -> tuple[Integers, Floats] | None:
        """Return the periods and values of a covariate; None if it gets the mean of its rows (rule 5)."""
        values = self.rows.columns[name]
        given = ~np.isnan(values)
        if not given.any():
            return None
        quiet = replace(self, remarks=Remarks())
        try:
            if how != "increase":
                return quiet.time_mean(values, self.rows.instants[given | self.rows.valued].max())
            if role_of(name) or given[self.rows.last + 1 :].any() or not hardly_falls(self.rows, values):
                return None
            found = quiet.increase(values)
        except NoReadingsError:  # it has no order in time, and the mean of its rows needs none
            return None
        self.remarks.add("counters", "", f"{name!r} hardly ever falls, so it is taken for a counter too")
        return found

    def _readings(self, values: Floats, *, by_value: bool, fewest: int = 2) -> _Readings:
        """Return one reading for each instant: of several the largest if `by_value`, or else the last."""
        rows = replace(self.rows, target=values).take(~np.isnan(values))
        rows = rows.take(np.lexsort((rows.target, rows.instants))) if by_value else rows
        seconds, zone = _elapsed(rows)
        order = np.argsort(seconds, kind="stable")
        readings = _Readings(seconds, rows.times, rows.target, zone).take(order)
        is_last = np.append(np.diff(readings.seconds) > 0, True)
        disputed = np.unique(readings.times[:-1][~is_last[:-1] & (np.diff(readings.values) != 0)])
        if len(disputed) > max(1, _FEW * is_last.sum()):
            raise NoReadingsError(
                f"has different readings for {some_times(disputed, self.periods.frequency)}; if they are of "
                "several series, name their columns with --series (id_col=), or else give finer times"
            )
        if is_last.sum() < fewest:
            raise NoReadingsError("has a single reading; an increase needs two")
        said = f"of different readings for one time, the {'largest' if by_value else 'last'} counts: {{}}"
        self._note("different values for one time", said, disputed, lost=True)
        return readings.take(is_last)

    def _whole(self, pieces: _Pieces, values: Floats, why: str) -> tuple[Integers, Floats]:
        """Return the whole periods and their values, and note the others and the unknown ones (rule 3)."""
        for date in map(self.periods.frequency.label, self._dates(pieces, ~pieces.is_whole)):
            said = f"the period of {date} is incomplete, and is left out"
            self.remarks.add("incomplete periods", self.rows.name, said, lost=True)
        unknown = self._dates(pieces, pieces.is_whole & np.isnan(values))
        if unknown.size:
            said = f"no value for {some_times(unknown, self.periods.frequency)}: {why}"
            weight = weight_of_loss(len(unknown), len(values))
            self.remarks.add("unknown periods", self.rows.name, said, lost=True, weight=weight)
        return pieces.numbers[pieces.is_whole], values[pieces.is_whole]

    def _dates(self, pieces: _Pieces, chosen: Booleans) -> Times:
        return self.periods.dates(pieces.numbers[chosen])

    def _note(self, kind: str, text: str, times: Times, *, lost: bool = False) -> None:
        if times.size:
            self.remarks.add(
                kind, self.rows.name, text.format(some_times(times, self.periods.frequency)), lost=lost
            )


def _elapsed(rows: SeriesRows) -> tuple[Integers, Zone]:
    """Return the instant of each row in seconds, and the clock that shows its time then (rule 1).

    Times without offsets tell of a change only by an hour that is there twice (`tables.grid.repeats`).
    """
    seconds, zone = rows.instants.astype(np.int64), rows.zone or Zone()
    passes = clock_passes(rows, Frequency(HOUR)) + (0 if rows.offsets is None else rows.offsets)
    hours = rows.times.astype("datetime64[h]")
    repeated = np.unique(hours[passes > 0])
    if rows.zone is not None:  # which has put both passes into the later hour
        return seconds - HOUR * (np.isin(hours, repeated) & (passes == 0)), zone
    seconds = seconds + HOUR * np.searchsorted(repeated, hours) + passes
    changes = repeated.astype("datetime64[s]").astype(np.int64) + HOUR * np.arange(1, len(repeated) + 1)
    return seconds, Zone("", tuple(changes.tolist()), tuple(range(0, -HOUR * (len(repeated) + 1), -HOUR)))
