"""Corrects forecasts by their newest errors, and lets a model that has just failed count less.

A linear model expects a series to return to its usual level, and a series that has moved does not. So what
the model missed lately, on average, is added to its forecasts (intercept correction: Clements and Hendry
1996, Journal of Applied Econometrics 11). And of several models, one that has just failed counts less.

Everything that a forecast uses here was known when it was made.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats, quantiles

_ERRORS_STAY: Final = 0.9
"""The share of the average error that stays after another row: it covers about the last ten."""
_USUAL: Final = 2.0
"""The limit of a single error in that average, in robust standard deviations: a holiday is no new level."""
_RARE: Final = 0.02
"""What the limit cuts off is added back on average, but for this share of the errors at each end."""
_FAILURES_STAY: Final = 2 / 3
"""The share of a model's squared errors that stays after another row: they cover about the last three."""
_TOLERATED: Final = 10.0
"""How many times the best model's squared errors another may make, and still count fully."""
_NOTHING: Final = 1e-6


def corrected(paths: Floats, values: Floats, response: Floats, trained: int) -> Floats:
    """Return a model's forecasts with what it missed lately added, float64 [steps, T].

    Args:
        paths: forecasts of every row made 1, 2, ... `steps` rows before, float64 [steps, T].
        values: the true values, float64 [T]; NaN where they are unknown.
        response: what 1 more in every row's equation changes 1, 2, ... rows ahead, float64 [steps].
        trained: how many rows, from the first, may tell how large a usual error is.
    """
    missed = values - paths[0]
    known = np.flatnonzero(~np.isnan(missed))
    if not (known < trained).any():
        return paths
    fitted = missed[known[known < trained]]
    usual = 1.4826 * _USUAL * float(quantiles(np.abs(fitted), 0.5)[0])
    limited = np.clip(missed[known], -usual, usual)
    frequent = np.clip(fitted, *quantiles(fitted, _RARE, 1 - _RARE))
    cut_off = np.mean(frequent - np.clip(frequent, -usual, usual))  # of skewed errors, the positive ones
    averages = (1 - _ERRORS_STAY) * fading(limited + cut_off, _ERRORS_STAY)
    seen = np.searchsorted(known, np.arange(len(values)), side="right")
    lately = np.append(0.0, averages)[seen]  # a row without a value changes nothing
    found = np.array(paths)
    for ahead, effect in enumerate(response, start=1):
        found[ahead - 1, ahead:] += effect * lately[:-ahead]
    return np.asarray(found)


def reliability(models: Sequence[Floats], values: Floats) -> Floats:
    """Return how much each model's forecasts count, by its newest errors; float64 [models, steps, T].

    1 for a model that does about as well as the best, and less for one that fails. Entry [m, h - 1, t] is for
    the forecast of row t that was made h rows before, and follows from errors up to h rows ahead.
    """
    found = np.array(models, dtype=np.float64)  # changed in place: at long horizons it has hundreds of MB
    found -= values
    found[:, np.isnan(found).any(axis=0)] = 0.0
    for errors in found:
        errors[:] = fading(np.cumsum(errors**2, axis=0), _FAILURES_STAY)
    for ahead, failures in enumerate(found.swapaxes(0, 1), start=1):
        best = failures.min(axis=0)
        counts = np.minimum(1, _TOLERATED * best / np.where(failures > best, failures, 1))
        counts[failures <= best] = 1.0
        found[:, ahead - 1, :ahead], found[:, ahead - 1, ahead:] = 1.0, counts[:, :-ahead]
    return found


def fading(values: Floats, stays: float) -> Floats:
    """Return for each row Σ stays^k × the value k rows before, along the last axis."""
    found, reach = values.copy(), 1
    while stays**reach > _NOTHING and reach < found.shape[-1]:
        found[..., reach:] += stays**reach * found[..., :-reach]
        reach *= 2
    return np.asarray(found)
