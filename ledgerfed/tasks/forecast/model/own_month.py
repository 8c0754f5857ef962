"""Estimates how a series depends on the day of the month, from its own months.

Rules:
- it takes rows of a day or less, and FEWEST_DAYS. The newest MOST_MONTHS count;
- the daily means, less the mean of the month around them, are regressed on the weekdays, the covariates, and
  selected terms of the day of the month (`forecast.model.month_days`, `forecast.model.stepwise`);
- a month's coefficients come from the other months alone. So errors on past rows are about as large as on
  new ones, and they decide: the pattern is used only if it lowers them clearly, and in month after month;
- it is an amount or a factor, whichever fits better. Its strength follows that of the newest months, if that
  has forecast better than a constant one. So a pattern that has ended fades;
- below a day, a day's effect is spread over its hours as it has been.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import Final

import numpy as np

from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import ONE_DAY, Booleans, Floats, Integers, Times
from ledgerfed.data.series.frequency import DAY, WEEK, Frequency, Rule
from ledgerfed.display.notes import Note
from ledgerfed.tasks.forecast.model.month_days import LONGEST_MONTH, month_terms
from ledgerfed.tasks.forecast.model.stepwise import CrossFit, best_score, cross_fit, huber_losses, whitened

BY_DAY_OF_MONTH: Final = Note(
    "it depends on the day of the month, and the forecast repeats the pattern of its earlier months",
    "day of the month",
)
FEWEST_DAYS: Final = 59
"""The days from the first value to the last: two months."""
_FEWEST_VALUES: Final = 40
"""The days with a value: the business days of two months."""
MOST_MONTHS: Final = 36
_LEAST_SCORE: Final = 13.0
"""Unless one term has this squared t statistic, the months are not even validated, which saves time."""
_LEAST_GAIN, _FOR_A_TERM = 12.0, 6.0
"""What the pattern must add to twice the log likelihood of the held-out months; and how much more for each
term, since these months took part in selecting it."""
_LEAST_T, _FULL_T = 2.0, 3.0
"""The paired t statistic that the gains of the single months must have (Diebold and Mariano 1995): in up to
half a year, where even a strong pattern may not reach more, and from a year on."""
_FORTNIGHT, _FOUR_WEEKS = 14, 28
_DAYS_A_COLUMN: Final = 3
_MOST_ZEROS: Final = 0.1
"""With a larger share of days without a positive value, the pattern is no factor."""
_ADAPTATIONS: Final = (0.0, 0.3, 0.7)
"""The smoothing parameters that are tried for the pattern's strength."""
_ADAPTS: Final = 0.7
"""A changing strength must have less than this share of the squared errors of a constant one."""
_ROUNDING: Final = 1e-9


@dataclass(frozen=True, slots=True, eq=False)
class MonthlyPattern:
    """The `amounts` that the day of the month adds to the `usual` values, in the target's unit."""

    usual: Floats
    amounts: Floats


def monthly_pattern(panel: Panel, seen: int, covariates: Floats) -> MonthlyPattern | None:
    """Return the pattern in all T rows that the first `seen` show beside the `covariates` [T, k], if any."""
    is_daily = panel.frequency in (Frequency(DAY), Frequency(1, Rule.BUSINESS_DAYS))
    if not is_daily and not (panel.frequency.within_day and DAY % panel.period == 0):
        return None
    dates = panel.times.astype("datetime64[D]")
    day = (dates - dates[0]).astype(np.int64)
    values = np.where(np.arange(len(panel)) < seen, panel.target, np.nan)
    slot = panel.times.astype(np.int64) % WEEK // min(panel.period, DAY)
    typical = _means(values, slot)[slot]
    typical_day = _means(typical, day)
    daily = _means(values - typical, day) + typical_day if panel.frequency.within_day else _means(values, day)
    known = np.flatnonzero(~np.isnan(daily))
    if len(known) < _FEWEST_VALUES or known[-1] - known[0] + 1 < FEWEST_DAYS:
        return None
    days = dates[0] + np.arange(len(daily)) * ONE_DAY
    weekdays = days.astype(np.int64)[:, None] % 7 == np.arange(1, 7)
    explaining = np.column_stack([weekdays, *(_means(column, day) for column in covariates.T)])
    pattern = _daily_pattern(daily, days, np.nan_to_num(explaining))
    if pattern is None:
        return None
    usual, amounts = pattern.usual[day], pattern.amounts[day]
    if not panel.frequency.within_day:
        return MonthlyPattern(usual, amounts)
    has_share = (typical >= 0) & (typical_day[day] > 0)
    shares = np.divide(typical, typical_day[day], out=np.ones(len(day)), where=has_share)
    amounts = _over_the_day(amounts, values - daily[day], shares, slot, DAY // panel.period)
    return MonthlyPattern(usual * shares, amounts)


def _daily_pattern(daily: Floats, days: Times, explaining: Floats) -> MonthlyPattern | None:
    """Return the pattern of the `daily` means [D] as an amount or a factor, whichever fits them better."""
    months = _months_back(days, ~np.isnan(daily))
    daily = np.where(months < MOST_MONTHS, daily, np.nan)
    known, patterns = daily[~np.isnan(daily)], []
    if (fitted := _validated(daily, days, months, explaining)) is not None:
        patterns.append(MonthlyPattern(*fitted))
    if known.min() >= 0 and np.mean(known == 0) <= _MOST_ZEROS:
        logarithms = np.log(np.where(daily > 0, daily, np.nan))
        if (fitted := _validated(logarithms, days, months, explaining)) is not None:
            usual, effect = fitted
            patterns.append(MonthlyPattern(np.exp(usual), np.exp(usual) * np.expm1(effect)))
    return min(patterns, key=lambda form: np.nanmean(np.abs(daily - form.usual - form.amounts)), default=None)


def _months_back(days: Times, is_known: Booleans) -> Integers:
    """Return how many whole months each day lies before the last known one, int64 [D]; negative after it.

    The oldest days count to the month after them, unless they are half a month.
    """
    months = days.astype("datetime64[M]")
    dates, last = days - months, np.flatnonzero(is_known)[-1]
    back = (months[last] - months).astype(np.int64) - (dates > dates[last])
    back = np.where(days > days[last], -1, back)
    first = int(np.argmax(is_known))
    is_short = 2 * np.count_nonzero(back[first:] == back[first]) < LONGEST_MONTH
    return np.asarray(np.minimum(back, back[first] - 1 if is_short else back[first]))


def _validated(
    values: Floats, days: Times, months: Integers, explaining: Floats
) -> tuple[Floats, Floats] | None:
    """Return each day's usual value and the pattern's effect, float64 [D] each; None if none is shown."""
    known, forced = np.flatnonzero(~np.isnan(values)), explaining.shape[1] + 1
    spread = float(np.std(values[known]))
    _, blocks = np.unique(months[known], return_inverse=True)
    is_constant = spread <= _ROUNDING * np.abs(values[known]).max()
    if is_constant or not blocks.any() or len(known) < _DAYS_A_COLUMN * forced:
        return None
    trend = known / len(known)  # within the first and the last month, `_level` does not follow a trend
    table = np.column_stack([explaining[known], trend, values[known] / spread])
    table -= _level(table, known, known)
    given, y = table[:, :-1], table[:, -1]
    terms_from = partial(month_terms, has_weekends=not np.is_busday(days[known]).all())
    terms = terms_from(days[known[0]], int(known[-1] - known[0]) + 1)[known - known[0]]
    if best_score(given, y, terms) < _LEAST_SCORE:
        return None

    rivals, terms = (columns - _level(columns, known, known) for columns in (_rivals(known), terms))
    plain = cross_fit(np.hstack([given, rivals]), y, blocks, forced)
    fit = cross_fit(np.hstack([given, rivals, terms]), y, blocks, forced)
    coefficients = np.vstack([fit.held_out, fit.coefficients])[:, forced + rivals.shape[1] :]
    if not _is_clear(plain.errors, fit.errors, blocks, int(np.count_nonzero(coefficients[-1]))):
        return None

    effects = spread * terms_from(days[0], len(days)) @ coefficients.T
    effects -= np.median(effects[known], axis=0)  # ordinary days stay as they are
    strengths = _strengths(fit, np.sum(terms * coefficients[blocks], axis=1), blocks)
    effect = effects[:, -1] * np.where(months < 0, strengths[-1], 1.0)
    effect[known] = effects[known, blocks] * strengths[blocks]
    explained = spread * explaining @ fit.coefficients[: explaining.shape[1]]
    rest = (values - effect - explained)[known, None]
    return explained + _level(rest, known, np.arange(len(days)))[:, 0], effect


def _rivals(known: Integers) -> Floats:
    """Return terms for the `known` days that look monthly for a while, and are not; float64 [n, k].

    They are each day of a fortnight, and a wave of four weeks. They are selected too, but never forecast.
    """
    angle = 2 * np.pi * known / _FOUR_WEEKS
    return np.column_stack(
        [known[:, None] % _FORTNIGHT == np.arange(_FORTNIGHT), np.cos(angle), np.sin(angle)]
    )


def _level(table: Floats, known: Integers, days: Integers) -> Floats:
    """Return the mean of the `table` [n, k] of the `known` days in the month around each of the `days`.

    At the ends it is that of the first or the last month, and in a gap that of the next known day.
    """
    nearest = known[np.minimum(np.searchsorted(known, days), len(known) - 1)]
    first = np.maximum(known[0], np.minimum(nearest - LONGEST_MONTH // 2, known[-1] + 1 - LONGEST_MONTH))
    start, stop = np.searchsorted(known, first), np.searchsorted(known, first + LONGEST_MONTH)
    sums = np.vstack([np.zeros(table.shape[1]), np.cumsum(table, axis=0)])
    return np.asarray((sums[stop] - sums[start]) / (stop - start)[:, None])


def _is_clear(plain: Floats, errors: Floats, blocks: Integers, terms: int) -> bool:
    """Return whether the held-out `errors` [n] with so many `terms` are clearly below the `plain` ones."""
    without, with_pattern = huber_losses(plain, plain), huber_losses(errors, plain)
    gains = _means(without - with_pattern, blocks)
    least = (_LEAST_GAIN + _FOR_A_TERM * terms) * len(gains) / (len(gains) - 1)  # two may agree by chance
    is_large = without.mean() > with_pattern.mean() * np.exp(least / len(blocks))
    least_t = np.interp(len(gains), (6, 12), (_LEAST_T, _FULL_T))
    return bool(terms and is_large and gains.mean() > least_t * gains.std(ddof=1) / np.sqrt(len(gains)))


def _strengths(fit: CrossFit, pattern: Floats, blocks: Integers) -> Floats:
    """Return the pattern's strength in each block as earlier ones foretold it, and last in the coming month.

    `pattern` [n] is its held-out effect. Block 0 is the newest.
    """
    pattern = whitened(pattern, fit.stays)
    sizes = np.bincount(blocks, pattern**2)
    shown = 1 + np.bincount(blocks, pattern * fit.errors) / np.where(sizes > 0, sizes, np.inf)
    best, least = np.ones(len(shown) + 1), np.inf
    for adaptation in _ADAPTATIONS:
        foretold = [1.0]
        for strength in shown[::-1].tolist():
            foretold.append(max(0.0, foretold[-1] + adaptation * (strength - foretold[-1])))
        strengths = np.array([*foretold[-2::-1], foretold[-1]])
        error = float(sizes @ (shown - strengths[:-1]) ** 2) / (_ADAPTS if adaptation else 1.0)
        if error < least:
            best, least = strengths, error
    return best


def _over_the_day(amounts: Floats, apart: Floats, shares: Floats, slot: Integers, per_day: int) -> Floats:
    """Return the `amounts` [T] of each row's day as they fall on its times, float64 [T].

    `apart` is each value less its day's mean, `shares` its typical ratio to that mean, and `slot` its time of
    the week. The amounts follow the `shares` as far as they have. What single times of the day had beyond
    that is shrunk by its noise (non-negative garrote: Breiman 1995).
    """
    known = ~np.isnan(apart)
    amount = np.where(known, amounts, np.nan)
    amount, apart = (np.nan_to_num(column - _means(column, slot)[slot]) for column in (amount, apart))
    busy = amount * (shares - 1)
    follows = float(np.clip(busy @ apart / (busy @ busy or 1.0), 0, 1))
    missed, time = apart - follows * busy, slot % per_day
    sizes = np.bincount(time, amount**2, per_day)
    sizes[sizes == 0] = np.inf
    extra = np.bincount(time, amount * missed, per_day) / sizes
    variances = np.bincount(time, (amount * (missed - extra[time] * amount)) ** 2, per_day) / sizes**2
    extra *= np.maximum(0, 1 - _LEAST_T**2 * variances / np.where(extra != 0, extra**2, 1.0))
    return np.asarray(amounts * (1 + follows * (shares - 1) + extra[time]))


def _means(values: Floats, groups: Integers) -> Floats:
    """Return the mean of the `values` [n] in each of the `groups` [n]; NaN where a group has none."""
    counts = np.bincount(groups, ~np.isnan(values))
    return np.asarray(np.bincount(groups, np.nan_to_num(values)) / np.where(counts > 0, counts, np.nan))
