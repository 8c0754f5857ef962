"""Estimates a series' yearly profile from its own earlier years.

Rules:
- a row's profile comes from the other years alone. So errors on past rows are as large as they will be on
  new ones, and a regression on the profile says how much of it comes back every year;
- the profile has parts, from the season's broad shape to single days. Each has a weight between 0 and 1,
  which is 0 unless the regression is sure of it. What they leave is the federation's profile, or none;
- single days repeat by date, as Christmas does, or by their weekday in the month, as Thanksgiving does.
  Days and weeks also move with Easter (`forecast.model.easter`). These are estimated first, since a peak
  whose date moves would be smeared over the season's shape;
- the trend, the weekdays and what covariates explain are no part of it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import Final

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from ledgerfed.data.series.arrays import ONE_DAY, ONE_MONTH, Floats, Integers, Times
from ledgerfed.data.series.frequency import DAY, WEEK, Frequency
from ledgerfed.tasks.forecast.model.easter import FEASTS, days_from, orthodox, same_days, western

FEWEST_YEARS: Final = 1.25
MOST_YEARS: Final = 8
"""How many years before and after a row count."""
_YEARS: Final = np.array([*range(-MOST_YEARS, 0), *range(1, MOST_YEARS + 1)])[:, None]
YEAR_STAYS: Final = 0.85
"""The weight of a year relative to the next nearer one."""
_WIDTHS: Final = (40, 12, 4)
"""The standard deviations, in days, of the Gaussian filters that part the profile."""
_SURE: Final = 4.0
"""The squared t statistic up to which a part gets no weight (non-negative garrote: Breiman 1995)."""
_STANDS_OUT: Final = 3.0
"""A single day counts half if it is so many robust standard deviations away."""
_AROUND: Final = 21
"""The days on either side of a special day that give the usual value."""


def own_profile(
    values: Floats, times: Times, frequency: Frequency, explaining: Floats, prior: Floats
) -> Floats:
    """Return the yearly profile of `values` [T] at all `times` [T], float64 [T].

    `values` are NaN where they are missing or still to come. `explaining` [T, k] are weekdays and covariates.
    The profile is `prior` [T] as far as the other years do not show a better one.
    """
    if has_few_years(values, frequency):
        return prior
    level = values - _trend(_without_gaps(values, times, frequency), frequency.year)
    days, rest = np.zeros(len(values)), _unexplained(level, explaining)
    for _ in range(3):  # at first, a flag of holidays has taken a part of their effect
        days = _special_days(rest + days, times, frequency)
        if not days.any():
            break
        rest = _unexplained(level - days, explaining)
    others = _aligned_years(rest, times, frequency)
    mean, beyond = _mean(others) - prior, rest - prior
    parts = np.column_stack([*_smooth_parts(beyond, mean, frequency)])
    return np.asarray(prior + days + parts @ _weights(parts, np.where(np.isnan(mean), np.nan, beyond)))


def has_few_years(values: Floats, frequency: Frequency) -> bool:
    """Return whether a series is too short, or too full of gaps, for a profile of its own."""
    known = np.flatnonzero(~np.isnan(values))
    return bool(min(2 * len(known), int(known[-1] - known[0]) + 1) < FEWEST_YEARS * frequency.year)


def _without_gaps(values: Floats, times: Times, frequency: Frequency) -> Floats:
    """Return the values with the other years' shape in their gaps: a missing summer is no trend."""
    rows = np.arange(len(values))
    known = rows[~np.isnan(values)]
    gaps = np.isnan(values) & (rows > known[0]) & (rows < known[-1])
    if not gaps.any():
        return values
    level = _unexplained(values, rows[:, None] / len(rows))
    shape = _mean(_other_years(level, _same_dates, times, frequency)[0])
    shape = np.nan_to_num(np.where(np.isnan(shape), level, shape))
    return np.where(gaps, shape + np.interp(rows, known, (values - shape)[known]), values)


def _trend(values: Floats, year: float) -> Floats:
    """Return the mean of the year around each row; towards the ends it goes on with its mean slope."""
    rows = np.arange(len(values))
    known = rows[~np.isnan(values)]
    sums = np.concatenate([[0.0], np.cumsum(np.nan_to_num(values))])
    inner = np.clip(rows, known[0] - 0.5 + year / 2, known[-1] + 0.5 - year / 2)
    late, early = (np.interp(inner + 0.5 + side * year / 2, np.arange(len(sums)), sums) for side in (1, -1))
    means = (late - early) / year
    return np.asarray(means + (rows - inner) * (means[-1] - means[0]) / (inner[-1] - inner[0]))


def _unexplained(values: Floats, columns: Floats) -> Floats:
    """Return the values less their regression on the columns, and on a constant."""
    X = np.column_stack([np.nan_to_num(columns), np.ones(len(values))])
    known = ~np.isnan(values)
    return np.asarray(values - X @ np.linalg.lstsq(X[known], values[known], rcond=None)[0])


def _same_dates(times: Times, years: Integers) -> Times:
    """Return each time's date so many `years` [k, T] later, datetime64[D] [k, T]."""
    days, months = times.astype("datetime64[D]"), times.astype("datetime64[M]")
    return np.asarray((months + 12 * years * ONE_MONTH).astype("datetime64[D]") + (days - months))


def _same_weekdays(times: Times, years: Integers) -> Times:
    """Return the same weekday of the same month, such as the fourth Thursday, in those years."""
    days, months = times.astype("datetime64[D]"), times.astype("datetime64[M]")
    later = months + 12 * years * ONE_MONTH
    week = later.astype("datetime64[D]") + 7 * ((days - months).astype(np.int64) // 7) * ONE_DAY
    found = week + (days - week).astype(np.int64) % 7 * ONE_DAY
    return np.asarray(found - 7 * (found.astype("datetime64[M]") > later) * ONE_DAY)


def _same_weeks(times: Times, years: Integers) -> Times:
    """Return the same weekday that is nearest to each time's date in those years."""
    dates = _same_dates(times, years)
    apart = (times.astype("datetime64[D]") - dates).astype(np.int64)
    return np.asarray(dates + ((apart + 3) % 7 - 3) * ONE_DAY)


def _aligned_years(rest: Floats, times: Times, frequency: Frequency) -> Floats:
    """Return the other years' values, float64 [years, T]; for weeks, matched in the way that fits best."""
    ways = (_same_dates, _same_weeks, _same_weekdays) if frequency == Frequency(WEEK) else (_same_dates,)
    found = [_other_years(rest, way, times, frequency)[0] for way in ways]
    missed = np.diff([rest - _mean(others) for others in found]) ** 2
    return found[int(np.argmin(missed[:, ~np.isnan(missed).any(axis=0)].sum(axis=1)))]


def _other_years(
    values: Floats, way: Callable[[Times, Integers], Times], times: Times, frequency: Frequency
) -> tuple[Floats, Times]:
    """Return the values in other years, float64 [years, T], and the days that `way` takes them from.

    Between two rows, both are mixed. Rows that lie years after the last value use the newest years.
    """
    rows = np.arange(len(values))
    beyond = np.maximum(0, rows - 1 - rows[~np.isnan(values)][-1]) // frequency.year
    years = _YEARS - beyond.astype(np.int64)
    days = way(times, years)
    if frequency.season == round(frequency.year):
        places = rows + frequency.season * years.astype(np.float64)
    else:
        places = (frequency.ticks(days) - frequency.ticks(times[0].astype("datetime64[D]"))) / frequency.count
    padded = np.concatenate([[np.nan], values, [np.nan]])
    before, after = (
        padded[np.clip(near(places), -1, len(values)).astype(int) + 1] for near in (np.floor, np.ceil)
    )
    return before + (after - before) * (places % 1), days


def _mean(others: Floats) -> Floats:
    weights = YEAR_STAYS ** np.abs(_YEARS) * ~np.isnan(others)
    total = weights.sum(axis=0)
    return np.asarray((weights * np.nan_to_num(others)).sum(axis=0) / np.where(total > 0, total, np.nan))


def _smooth_parts(rest: Floats, mean: Floats, frequency: Frequency) -> Iterator[Floats]:
    """Yield the `mean` of the other years in bands, the broadest first.

    Where no other year has a value, the row's own stands in, smoothed: else the profile would jump there.
    """
    days = frequency.period / DAY
    mean = np.where(np.isnan(mean), _smoothed(rest, _WIDTHS[1] / days), mean)
    year, broader = round(frequency.year), np.zeros(len(mean))
    around = np.concatenate(
        [mean[:year], mean, mean[-year:]]
    )  # so that the filters see both sides of the ends
    for width in (*_WIDTHS, 0):
        if not width or width > days / 2:
            smooth = np.nan_to_num(_smoothed(around, width / days)[year:-year] if width else mean)
            yield smooth - broader
            broader = smooth


def _special_days(rest: Floats, times: Times, frequency: Frequency) -> Floats:
    """Return how far each row stood out in other years, as far as that comes back; float64 [T]."""
    if frequency.period > WEEK:
        return np.zeros(len(rest))
    reach = _AROUND * DAY // frequency.period
    apart = rest - _median(sliding_window_view(np.pad(rest, reach, constant_values=np.nan), len(rest)))
    parts = np.transpose([*_single_days(apart, times, frequency), *_moving_feasts(apart, times, frequency)])
    return np.asarray(parts @ _weights(parts, apart))


def _single_days(apart: Floats, times: Times, frequency: Frequency) -> Iterator[Floats]:
    """Yield how far each day was `apart` in other years, by date and by weekday; weekends by themselves."""
    if frequency.period >= 2 * DAY:
        return
    working = np.is_busday(times.astype("datetime64[D]"))
    for way in (_same_dates, _same_weekdays):
        others, days = _other_years(apart, way, times, frequency)
        yield _standing_out(_median(np.where(np.is_busday(days) == working, others, np.nan)))


def _moving_feasts(apart: Floats, times: Times, frequency: Frequency) -> Iterator[Floats]:
    """Yield how far the rows near each feast were `apart` in other years, by both calendars."""
    for easter in (western, orthodox):
        others = _other_years(apart, partial(same_days, easter), times, frequency)[0]
        median, days = _standing_out(_median(others)), days_from(easter, times)
        yield from (median * ((first <= days) & (days <= last)) for first, last in FEASTS)


def _standing_out(distances: Floats) -> Floats:
    """Return the large distances as they are, and the usual ones as next to nothing."""
    usual = _STANDS_OUT * 1.4826 * np.median(np.abs(distances[distances != 0])) if distances.any() else 1.0
    return np.asarray(distances**3 / (distances**2 + usual**2))


def _median(values: Floats) -> Floats:
    """Return the median of each column without NaN, and 0 if nothing is left."""
    ordered, counts = np.sort(values, axis=0), (~np.isnan(values)).sum(axis=0)
    low, high = (ordered[middle, np.arange(len(counts))] for middle in ((counts - 1) // 2, counts // 2))
    return np.asarray(np.nan_to_num((low + high) / 2))


def _smoothed(values: Floats, width: float) -> Floats:
    """Return the values through a Gaussian filter; NaN far from any value."""
    reach = int(3 * width) + 1
    kernel = np.exp(-0.5 * (np.arange(-reach, reach + 1) / width) ** 2)
    sums, counts = (np.convolve(v, kernel)[reach:-reach] for v in (np.nan_to_num(values), ~np.isnan(values)))
    return np.asarray(sums / np.where(counts > 0, counts, np.nan))


def _weights(parts: Floats, rest: Floats) -> Floats:
    """Return the weights of the `parts` [T, k], by a regression with autocorrelated errors; float64 [k]."""
    known = ~np.isnan(rest)
    X, y = parts[known], rest[known]
    if len(y) < 2 * X.shape[1] or not X.any() or not y.any():
        return np.zeros(X.shape[1])
    stays = 0.0
    for _ in range(3):
        white, target = X[1:] - stays * X[:-1], y[1:] - stays * y[:-1]
        weights = _shares(white, target)
        stays = max(0.0, autocorrelation(y - X @ weights))
    explained = ((white * weights) ** 2).sum(axis=0)
    noise = _SURE * float(np.mean((target - white @ weights) ** 2))
    return np.asarray(weights * np.maximum(0, 1 - noise / np.maximum(explained, np.finfo(float).eps)))


def _shares(X: Floats, y: Floats) -> Floats:
    """Return least squares of y [n] on X [n, k] with coefficients between 0 and 1, float64 [k]."""
    from scipy.optimize import lsq_linear

    if X.shape[1] == 1:  # as for quarters
        return np.asarray((y @ X / (float(np.vdot(X, X)) or 1.0)).clip(0, 1))
    return np.asarray(np.clip(lsq_linear(X, y, (0, 1), method="bvls").x, 0, 1))


def autocorrelation(errors: Floats) -> float:
    """Return the correlation of neighbouring errors [n] about 0; 0 if all are 0."""
    return float(errors[1:] @ errors[:-1]) / (float(errors @ errors) or 1.0)
