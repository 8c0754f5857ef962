"""Tests whether a series has a pattern at the season of its frequency.

A series without one, or one that was seasonally adjusted, would only lose by seasonal terms. Two tests on
the residuals of a short autoregression decide: an F test of seasonal dummies finds a pattern that stays, and
a peak of the autocorrelation at the season one that drifts.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Final

import numpy as np

from ledgerfed.data.regression.design import Design
from ledgerfed.data.series.arrays import Floats, Integers

LONGEST: Final = 24
"""The longest season that gets states of its own: a filter's work grows with the cube of their number."""
LEVEL: Final = 0.01
"""How often an F test finds terms that are not there."""
_PEAK: Final = 3.0
"""By how many standard errors the autocorrelation at the season must exceed that of its neighbours."""
_LAGS: Final = 3
_ROWS: Final = 2_000
_SPARE: Final = 8


def season_shown(design: Design) -> int:
    """Return the season of the frequency in rows if the newest values show it, else 0."""
    return _shown(np.asarray(design.y, np.float64).tobytes(), design.basis.frequency.season)


@lru_cache(maxsize=4)
def _shown(values: bytes, season: int) -> int:
    """Return `season_shown` of float64 values; cached, since each family asks it of the same rows."""
    y = np.frombuffer(values)
    places = np.flatnonzero(~np.isnan(y))[-max(_ROWS, 4 * season) :]
    phases = places[_LAGS:] % season
    dummies = len(np.unique(phases)) - 1
    if dummies < 1 or len(phases) < 2 * dummies + _SPARE:
        return 0
    lagged = np.lib.stride_tricks.sliding_window_view(y[places], _LAGS + 1)
    columns = np.column_stack([places[_LAGS:] / len(y), lagged])
    plain, seasonal = _residuals(columns, np.zeros_like(phases)), _residuals(columns, phases)
    stays = significant(plain, seasonal, dummies, dummies + _LAGS + 2)
    return season if stays or _peaks(plain, places[_LAGS:], season) else 0


def season_modelled(design: Design) -> int:
    """Return `season_shown` if it is at most LONGEST, else 0."""
    return season_shown(design) if design.basis.frequency.season <= LONGEST else 0


def season_too_long(design: Design) -> bool:
    """Return whether the series shows a season that is longer than LONGEST."""
    return design.basis.frequency.season > LONGEST and season_shown(design) > 0


def significant(without: Floats, within: Floats, added: int, coefficients: int) -> bool:
    """Return whether `added` of a regression's `coefficients` lower its residuals [n] by more than chance."""
    from scipy.special import fdtri

    free, left = len(within) - coefficients, float(within @ within)
    gained = float(without @ without) - left
    return free > 0 and bool(gained * free > fdtri(added, free, 1 - LEVEL) * added * max(left, 1e-18))


def _residuals(columns: Floats, groups: Integers) -> Floats:
    """Return what the other columns and a mean for each group leave of the last column, float64 [n]."""
    counts = np.maximum(np.bincount(groups), 1)
    centred = np.column_stack([c - (np.bincount(groups, c) / counts)[groups] for c in columns.T])
    X, y = centred[:, :-1], centred[:, -1]
    return np.asarray(y - X @ np.linalg.lstsq(X, y, rcond=None)[0])


def _peaks(residuals: Floats, places: Integers, season: int) -> bool:
    spread = np.zeros(places[-1] - places[0] + 1)
    spread[places - places[0]] = residuals
    before, at, after = (float(spread[lag:] @ spread[:-lag]) for lag in (season - 1, season, season + 1))
    error = float(residuals @ residuals) * np.sqrt(1.5 / len(residuals))
    return bool(min(at, at - (before + after) / 2) > _PEAK * error)
