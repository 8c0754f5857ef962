"""Finds a level shift: a step in the seasonally adjusted series, by a factor or by an amount.

Rules:
- the step is abrupt, and FAR times the noise around a common trend on both sides of it;
- it has lasted three rows, and more than two days; a fall more than four. Less is an outlier or a holiday;
- the series has never stepped half as far the other way. So a peak that has passed, a season that the
  series has had before, and a level that wanders are no shifts. Nor are the steps of a sawtooth;
- a step that a covariate makes too is left to the models, which learn the covariate's effect from it.

Two looser tests only describe a recent change of level, for the notes on a forecast: `shift_in_words` and
`describe_record_change`. Neither needs the change to be abrupt.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.series import Panel, align
from ledgerfed.data.series.arrays import Floats, Integers, Times
from ledgerfed.data.series.frequency import DAY, YEAR, Rule
from ledgerfed.display.numbers import readable
from ledgerfed.tasks.forecast.families.robust_profile import median
from ledgerfed.tasks.forecast.families.univariate import by_cycle
from ledgerfed.tasks.forecast.model.unusual_days import LONGEST

FAR: Final = 5.0
LEAST: Final = 0.1
"""Smaller changes, as a share of the usual level, matter to nobody."""
_FEWEST_SINCE, _FEWEST_BEFORE = 3, 14
_CYCLES: Final = 3
"""The cycles that a series must have for their profile to be taken out."""
_WINDOW: Final = 7
_SEASONS: Final = 52
_LONGEST_PEAK: Final = 2
_ABRUPT: Final = 0.7
"""The share of a step that lies between the rows next to it."""
_CALM: Final = 0.4
"""A series whose logarithms have more noise has no level, as in an epidemic."""
_SURE: Final = 1.25
"""A fall by an amount may wipe out quiet times that have not come yet, so it must fit so much better."""
_QUIET: Final = 1 / 3
"""Times of the cycle below this share of the mean say little about a factor."""
_RECENT_SEASONS, _BASELINE_SEASONS = 2, 8
"""The two windows of `describe_record_change`. They are whole seasons, so the seasonal pattern cancels."""
_RECORD_MARGIN: Final = 1.5
"""A record exceeds each earlier change by this factor. Then 0 to 4 % of calm daily series got a note."""
_YEARLY_SHARE: Final = 0.5
"""A change is seasonal if at least this share of it came a year before too; no two years are quite alike."""
_POSITIONS_PER_WINDOW: Final = 16
"""A long window's mean changes little from row to row, so at most so many places in its length are tried."""


@dataclass(frozen=True, slots=True)
class Shift:
    """From `row` on, values are `factor` times the earlier ones plus `amount`; `noise` is that of the fit."""

    row: int
    factor: float
    amount: float
    noise: float

    def applied(self, values: Floats) -> Floats:
        """Return earlier values at the new level."""
        return self.factor * values + self.amount

    def __str__(self) -> str:
        if not self.amount:
            return f"times {self.factor:.3g}"
        return f"{'plus' if self.amount > 0 else 'less'} {readable(abs(self.amount))}"


def level_shift(panel: Panel, seen: int) -> Shift | None:
    """Return the largest level shift in the first `seen` rows of a series, if there is one."""
    values, frequency = panel.target[:seen], panel.frequency
    if np.count_nonzero(~np.isnan(values)) < _FEWEST_BEFORE + _FEWEST_SINCE:
        return None
    cycle = max((cycle for cycle in frequency.cycles if _CYCLES * cycle <= seen), default=1)
    day = DAY / panel.period if frequency.cycles else 0
    width = max(_WINDOW, round(LONGEST * day))
    forms = [False, True] if np.nanmin(values) >= 0 else [False]
    shifts = [_step(values, cycle, width, by_factor=form) for form in forms]
    best = min(
        filter(None, shifts), key=lambda shift: shift.noise * (_SURE if shift.amount < 0 else 1), default=None
    )
    if best is None or _explained(panel, best.row, seen, width):
        return None
    falls = best.factor < 1 or best.amount < 0
    return best if seen - best.row > (LONGEST if falls else _LONGEST_PEAK) * day else None


def shift_in_words(panel: Panel, season: int) -> str:
    """Return since when a series has been at another level, also if it moved slowly; empty if it has not.

    The mean of the last season, or of a week's rows, is held against the median of such means.
    """
    rows, width = np.flatnonzero(~np.isnan(panel.target)), max(season, _WINDOW)
    if len(rows) < _CYCLES * width:
        return ""
    sums = np.cumsum(np.append(0.0, panel.target[rows]))
    means = ((sums[width:] - sums[:-width]) / width)[-_SEASONS * width :]
    usual = float(np.median(means))
    change, spread = means[-1] - usual, float(np.median(np.abs(means - usual)))
    if abs(change) <= max(FAR * spread, 2 * LEAST * abs(usual)):
        return ""
    since = len(means) - int(np.flatnonzero((means - usual) / change <= LEAST)[-1])
    is_share = usual > 0 and change >= -usual
    size = f"{abs(change / usual):.0%}" if is_share else readable(abs(change))
    began = panel.frequency.label(panel.times[rows[-min(since + width // 4, len(rows))]])
    return f"the level began to {'rise' if change > 0 else 'fall'} at about {began}, by {size} so far"


def describe_record_change(panel: Panel) -> str:
    """Return a sentence if the level has just changed far more than ever before in the series; else empty.

    A *change* is the mean of a recent window minus the mean of the baseline window before it. For daily
    rows, these are two weeks and eight weeks. Rows without a value are skipped.
    """
    has_value = ~np.isnan(panel.target)
    values = panel.target[has_value]
    recent_rows = _RECENT_SEASONS * panel.frequency.season
    baseline_rows = _BASELINE_SEASONS * panel.frequency.season

    # 1. A record needs earlier changes to compare with, so the series must hold both windows twice.
    both_windows = recent_rows + baseline_rows
    if len(values) < 2 * both_windows:
        return ""

    # 2. Slide both windows over the series. `sums[i]` is the sum of the first i values.
    sums = np.concatenate([[0.0], np.cumsum(values)])
    recent_stops = np.arange(both_windows, len(sums))
    recent_starts = recent_stops - recent_rows
    recent_means = (sums[recent_stops] - sums[recent_starts]) / recent_rows
    baseline_means = (sums[recent_starts] - sums[recent_starts - baseline_rows]) / baseline_rows
    changes = recent_means - baseline_means
    change, baseline = changes[-1], baseline_means[-1]

    # 3. The newest change must be a record. Windows that overlap the newest one share in its change.
    largest_earlier_change = np.abs(changes[:-recent_rows]).max()
    if abs(change) <= _RECORD_MARGIN * largest_earlier_change:
        return ""

    # 4. In a very steady series, even a record can be too small to matter.
    if abs(change) <= LEAST * abs(baseline):
        return ""

    # 5. A change that also came a year before is the yearly season. Rows that are only counted have no year.
    has_dates = panel.rule is not Rule.STEPS
    if has_dates and _changed_alike_last_year(panel.times[has_value], values, recent_rows, baseline_rows):
        return ""

    # 6. A percentage makes sense only from a positive level, and for a fall of at most 100 %.
    comparison = "higher" if change > 0 else "lower"
    if baseline > 0 and change >= -baseline:
        comparison = f"{abs(change / baseline):.0%} {comparison}"
    return (
        f"the newest {recent_rows} values are {comparison} than the {baseline_rows} before, "
        "a larger change than ever in this table; for a while, forecasts are less sure"
    )


def _changed_alike_last_year(times: Times, values: Floats, recent_rows: int, baseline_rows: int) -> bool:
    """Return whether the newest change of level also came about a year before; `values` [n] has no NaN."""
    newest_start = len(values) - recent_rows
    newest_baseline = values[newest_start - baseline_rows : newest_start]

    def measure_relative_change(recent_stop: int) -> float:
        recent_start = max(0, recent_stop - recent_rows)
        baseline = values[max(0, recent_stop - recent_rows - baseline_rows) : recent_stop - recent_rows]
        # A window at the start of the series has no baseline of its own.
        if not baseline.size:
            baseline = newest_baseline
        change = values[recent_start:recent_stop].mean() - baseline.mean()
        scale = abs(baseline.mean()) or 1.0  # no change is a share of 0
        return float(change / scale)

    # Count the values up to a year before the newest. A day less than a year is about 52 weeks.
    year_ago = times[-1] - np.timedelta64(YEAR - DAY, "s")
    year_ago_stop = int(np.searchsorted(times, year_ago, "right"))

    # The series is younger than a year.
    if year_ago_stop == 0:
        return False

    # The values are so sparse that the newest window itself reaches back a year.
    if year_ago_stop > newest_start:
        return False

    # A season can come earlier or later, so try the windows that end up to one window's length away.
    first_stop = max(1, year_ago_stop - recent_rows)
    last_stop = min(year_ago_stop + recent_rows, newest_start)
    stops = range(first_stop, last_stop + 1, 1 + recent_rows // _POSITIONS_PER_WINDOW)

    # The ratio is negative for a change in the other direction.
    newest_change = measure_relative_change(len(values))
    return any(measure_relative_change(stop) / newest_change >= _YEARLY_SHARE for stop in stops)


def _step(values: Floats, cycle: int, width: int, *, by_factor: bool) -> Shift | None:
    """Return the largest step between the means of `width` values, by a factor or an amount, if it counts."""
    adjusted = _adjusted(_logarithms(values, cycle) if by_factor else values, cycle)
    rows = np.flatnonzero(~np.isnan(adjusted))
    x = adjusted[rows]
    if len(x) < _FEWEST_BEFORE + _FEWEST_SINCE:
        return None
    steps = _steps(x, width)
    at = _edge(x, int(np.argmax(np.abs(steps - np.median(steps)))), width)
    if not _FEWEST_BEFORE <= at <= len(x) - _FEWEST_SINCE:
        return None
    near, edge = slice(max(0, at - 4 * width), at + 4 * width), max(1, width // _WINDOW)
    size, missed = _fitted(rows[near] - rows[at], x[near])
    after, sizes = rows[near] >= rows[at], np.abs(values[rows[near]])
    noise = float(np.sqrt(max(np.mean(missed**2), np.mean(missed[after] ** 2))))
    large = abs(size) > max(FAR * noise, LEAST * (1.0 if by_factor else sizes[~after].mean()))
    from_rest = np.ptp(sizes[~after]) == 0 < noise  # restated, a constant would promise values without noise
    if not large or from_rest or (by_factor and noise > _CALM):
        return None
    abrupt = (x[at : at + edge].mean() - x[at - edge : at].mean()) / size >= _ABRUPT
    stepped_back = min((steps / size).min(), (x[-1] - x[-1 - _FEWEST_SINCE : -1].mean()) / size) < -1 / 2
    if not abrupt or stepped_back or _saws(x / size, steps / size, at, width):
        return None
    if by_factor:
        return Shift(int(rows[at]), float(np.exp(size)), 0.0, noise * float(np.exp(np.log(sizes).mean())))
    return Shift(int(rows[at]), 1.0, size, noise)


def _logarithms(values: Floats, cycle: int) -> Floats:
    """Return the logarithms, float64 [T]; NaN at the quiet times of the cycle, and none if others are 0."""
    usual = np.resize(median(by_cycle(values, cycle)), len(values))
    busy = usual >= _QUIET * np.nanmean(usual)
    if np.mean(values[busy] == 0) > LEAST if busy.any() else True:
        return np.full(len(values), np.nan)
    return np.asarray(np.log(np.where(busy & (values > 0), values, np.nan)))


def _adjusted(values: Floats, cycle: int) -> Floats:
    """Return the values less the median profile of their cycles, float64 [T]."""
    if cycle == 1:
        return values
    table = by_cycle(values, cycle)
    profile = np.zeros(cycle)
    for _ in range(2):  # a cycle with gaps or a step has its level only once the profile is roughly known
        profile = median(table - median((table - profile).T)[:, None])
    return values - np.resize(profile, len(values))


def _steps(x: Floats, width: int) -> Floats:
    """Return by how much the mean of `width` values from each on exceeds that before it, float64 [n].

    At the ends, where the values are fewer, a step is scaled down to the same noise.
    """
    sums, at = np.concatenate([[0.0], np.cumsum(x)]), np.arange(1, len(x))
    before, after = np.minimum(at, width), np.minimum(len(x) - at, width)
    steps = (sums[at + after] - sums[at]) / after - (sums[at] - sums[at - before]) / before
    return np.append(0.0, steps * np.sqrt(2 * before * after / (before + after) / width))


def _edge(x: Floats, at: int, width: int) -> int:
    """Return the place near `at` that divides the values around it into the two most distinct levels."""
    first = max(0, at - width)
    near = x[first : at + width]
    before = np.arange(1, len(near))
    explained = np.cumsum(near - near.mean())[:-1] ** 2 / (before * (len(near) - before))
    return first + 1 + int(np.argmax(explained))


def _saws(x: Floats, steps: Floats, at: int, width: int) -> bool:
    """Return whether a step of 1 `at` a place is one of several, between which the series drifts back."""
    others = np.abs(np.arange(len(x)) - at) > width
    repeated = (steps - np.median(steps))[others].max(initial=0.0) > 1 / 2
    return bool(repeated and (x[:at].max() > x[at] - 1 / 4 or x[at:].min() < x[at - 1] + 1 / 4))


def _fitted(rows: Integers, x: Floats) -> tuple[float, Floats]:
    """Return the step at row 0 beside a linear trend, and the residuals [n]."""
    X = np.column_stack([rows >= 0, np.ones(len(rows)), rows])
    theta = np.linalg.lstsq(X, x, rcond=None)[0]
    return float(theta[0]), x - X @ theta


def _explained(panel: Panel, row: int, seen: int, width: int) -> bool:
    """Return whether a covariate steps at a row too, by more than twice its spread on either side."""
    for modality in align(panel).modalities:
        for column in modality.values[:seen].T:
            sides = column[max(0, row - width) : row], column[row : row + width]
            before, after = (side[~np.isnan(side)] for side in sides)
            if before.size and after.size:
                change, spread = abs(after.mean() - before.mean()), (before.std() + after.std()) / 2
                if change > 2 * spread and not np.isclose(after.mean(), before.mean()):
                    return True
    return False
