"""Bands around forecasts, that should contain a given share of the true values.

Their width follows from the model's past errors at the same horizon (conformal prediction: Lei et al. 2018,
Journal of the American Statistical Association 113):
- errors on rows that a model was fitted to are smaller than on new ones, so they are enlarged first;
- large errors come in groups. Each is divided by the size expected when its forecast was made, and a band is
  wider after large errors, most of all at short horizons;
- where errors add up with the horizon, the trend is uncertain beyond what the past shows: it was estimated
  from the same rows, and it changes over the years;
- errors of forecasts several rows ahead overlap, so neighbours are correlated and count as fewer errors.

docs/measurements/forecasts.md reports how often the true value then lies inside.
"""

from __future__ import annotations

from math import ceil, sqrt
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, quantiles
from ledgerfed.data.series.frequency import YEAR, Frequency
from ledgerfed.errors import InvalidValueError

MEMORY: Final = 0.7
"""The share of an excess in error size that remains one row later."""
LARGEST: Final = 4.0
"""The limit of a single error, in usual errors, when the next one's size is estimated."""
UNVALIDATED: Final = 1.5
"""The `optimism` of fits to so few rows that none could be left out."""
MOST_OPTIMISM: Final = 2.0
NEWEST: Final = 100
"""The rows whose errors count, unless five horizons or eight of the longest seasons are more."""
TREND_YEARS: Final = 2.5
"""So many years ahead, a change of trend adds as much variance as the errors that have added up."""
FEWEST_ERRORS: Final = 20
"""The fewest past errors that a band is measured from; horizons with fewer use the last measured width."""
LEAST_ERRORS: Final = 5
"""A short series needs half as many errors as it has one row ahead, and at least so many."""
_FEW_LAGS: Final = 200
"""With more lags, a Fourier transform finds their products sooner."""


def optimism(seen: Floats, unseen: Floats | None) -> float:
    """Return how many times larger errors are on new rows than on fitted ones, at least 1.

    `seen` and `unseen`, [steps, n], are those of the same rows, by models fitted with and without them.
    """
    both = np.zeros(0, bool) if unseen is None else ~np.isnan(seen + unseen)
    if unseen is None or not both.any() or not seen[both].any():
        return UNVALIDATED
    return float(np.clip(np.abs(unseen[both]).sum() / np.abs(seen[both]).sum(), 1, MOST_OPTIMISM))


def telling(errors: Floats, frequency: Frequency) -> Floats:
    """Return the newest of the errors [steps, T], at the first horizons: up to the last that has enough."""
    rows = np.flatnonzero(~np.isnan(errors[0]))
    count = max(NEWEST, 5 * len(errors), 8 * max(frequency.cycles, default=0))
    newest = errors[:, max(0, int(rows[-count]) - len(errors)) :] if len(rows) > count else errors
    counts = (~np.isnan(newest)).sum(axis=1)
    enough = counts >= np.clip(counts[0] // 2, LEAST_ERRORS, FEWEST_ERRORS)
    return newest[: max(1, int(enough.sum()))]


def trend_doubt(errors: Floats, frequency: Frequency, steps: int, rows: int) -> Floats:
    """Return the factors, float64 [steps], by which an uncertain trend widens the bands of so many `rows`."""
    squares = np.maximum.accumulate(
        np.nansum(errors**2, axis=1) / np.maximum((errors == errors).sum(axis=1), 1)
    )
    added_up = np.pad(1 - squares[0] / np.where(squares > 0, squares, 1.0), (0, steps - len(errors)), "edge")
    ahead = np.arange(1, steps + 1)
    years = ahead * frequency.period / YEAR
    return np.asarray(np.sqrt(1 + added_up * (ahead / rows + (years / TREND_YEARS) ** 2)))


def half_widths(errors: Floats, level: float) -> Floats:
    """Return the half width of a band at `level` for each horizon, float64 [steps].

    Args:
        errors: the errors of forecasts made 1, 2, ... rows before, NaN where unknown; [steps, T]. The bands
            are for forecasts made after the last of the rows.
        level: the share of values that the band should contain, between 0 and 1.
    Raises:
        InvalidValueError: a horizon has no known error.
    """
    if np.isnan(errors).all(axis=1).any():
        raise InvalidValueError(
            "a prediction interval needs errors of earlier forecasts; the series is too short for them"
        )
    lately, widths = _lately(np.abs(errors[0])), []
    for ahead, missed in enumerate(errors, start=1):
        expected = 1 + MEMORY**ahead * (lately - 1)
        widths.append(expected[-1] * half_width(missed[ahead - 1 :] / expected[:-ahead], level, ahead))
    return np.array(widths)


def excesses(errors: Floats, level: float) -> Floats:
    """Return for each horizon by how much a share `level` of the values exceeds the forecast at most."""
    known = (missed[~np.isnan(missed)] for missed in errors)
    return np.maximum([quantiles(missed, level)[0] if missed.size else np.nan for missed in known], 0.0)


def _lately(sizes: Floats) -> Floats:
    """Return the recent size of errors before each row and after the last, float64 [T + 1].

    In units of their mean; it is an exponentially weighted average, in which a missing error counts as a
    usual one.
    """
    usual = float(np.nanmean(sizes)) or 1.0
    found = [1.0]
    for size in np.minimum(np.nan_to_num(sizes / usual, nan=1.0), LARGEST).tolist():
        found.append(MEMORY * found[-1] + (1 - MEMORY) * size)
    return np.array(found)


def half_width(errors: Floats, level: float, ahead: int) -> float:
    """Return the size below which a share `level` of the errors lies, corrected for small samples."""
    sizes = np.sort(np.abs(errors[~np.isnan(errors)]))
    overlap = _overlap(errors, ahead)
    rank = ceil((sizes.size + overlap) * level)
    if rank <= sizes.size:
        return float(sizes[rank - 1])
    from scipy.special import stdtrit  # too few errors to read the tail off

    normal = sqrt(float(np.mean(sizes**2))) * float(stdtrit(sizes.size / overlap, (1 + level) / 2))
    return max(normal, float(sizes[-1]))


def _overlap(errors: Floats, ahead: int) -> float:
    """Return how many overlapping errors of forecasts made `ahead` rows before count as one.

    1 + 2 Σ ρ² over the lags at which they overlap: where errors correlate by ρ, their sizes do by about ρ²
    (Bartlett 1946, Journal of the Royal Statistical Society 8).
    """
    known = np.nan_to_num(errors)
    lags = min(ahead, len(known))
    if lags <= _FEW_LAGS:
        products = np.array([known[lag:] @ known[: len(known) - lag] for lag in range(lags)])
    else:
        size = 1 << (len(known) + lags).bit_length()
        products = np.fft.irfft(np.abs(np.fft.rfft(known, size)) ** 2, size)[:lags]
    return float(2 * np.sum((products / products[0]) ** 2) - 1) if products[0] else 1.0
