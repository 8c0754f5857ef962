"""Finds the likeliest variances of a structural model by Newton's method on their ratios.

Rules:
- their common scale has a closed form, so only the other standard deviations over the largest are searched
  (Harvey, Forecasting, Structural Time Series Models and the Kalman Filter, 1989, 3.4);
- slope and curvature are finite differences, of likelihoods that are computed all at once;
- where the likelihood is not concave, a step goes uphill by the size of the curvature. So the search leaves a
  variance of 0 unless that is a maximum.
"""

from __future__ import annotations

import math
from functools import cache
from itertools import combinations
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.families.state_space import Maximum
from ledgerfed.tasks.forecast.families.structural_likelihood import Contrasts

_TRIES: Final = 40
_SMALL: Final = 0.03
"""Steps are in units of each ratio, which counts as at least this."""
_STEP: Final = 3e-4
"""The step of the differences."""
_NEAR: Final = 1e-7
"""The search ends with a step that promises less log-likelihood than this."""
_LONGEST: Final = 1.5
_ESCAPE: Final = 0.1
"""Twice the log-likelihood that a step away from a minimum is to gain at least."""
_FLAT: Final = 1e-6


def likeliest(model: Contrasts, starts: Floats) -> Maximum | None:
    """Return the maximum that is reached from the likeliest of the deviations `starts` [m, k], or None.

    None is reached where the likelihood's own rounding errors drown its curvature.
    """
    start = starts[model.concentrated(starts**2)[0].argmax()]
    offsets, differences = _stencil(len(start) - 1)
    place, height, step = start, -math.inf, np.zeros(len(start))
    for _ in range(_TRIES):
        tried = np.abs(place + step)
        largest = int(tried.argmax())
        tried /= tried[largest]
        units = _without(len(start), largest) * np.maximum(tried, _SMALL)
        heights, _ = model.concentrated((tried + offsets.dot(units)) ** 2)
        if not heights[0] > height:
            step = step / 2
            continue
        place, height = tried, float(heights[0])
        found = differences.dot(heights - height)
        move, promised = _newton(found[0], found[1:])
        step = move.dot(units)
        if promised < _NEAR:
            heights, scales = model.concentrated((place + step)[None] ** 2)
            deviations = (place + step) * math.sqrt(scales[0])
            return Maximum(deviations, deviations**2, float(heights[0]))
    return None


def _newton(slope: Floats, curvature: Floats) -> tuple[Floats, float]:
    """Return a step uphill, and the gain that it promises; infinite where the place is no maximum."""
    from scipy.linalg.lapack import dsyev

    bends, directions, _ = dsyev(-curvature)
    along, sizes = slope.dot(directions), np.abs(bends) + _FLAT
    lengths, promised = along / sizes, math.inf
    if bends[0] < 0:
        lengths = np.copysign(np.maximum(np.abs(lengths), np.sqrt(_ESCAPE / sizes) * (bends < 0)), along)
    else:
        promised = float(along.dot(lengths)) / 2
    return directions.dot(lengths) / max(1.0, math.hypot(*lengths.tolist()) / _LONGEST), promised


@cache
def _without(size: int, place: int) -> Floats:
    """Return the matrix [size - 1, size] that picks all entries but one."""
    return np.delete(np.eye(size), place, axis=0)


@cache
def _stencil(size: int) -> tuple[Floats, Floats]:
    """Return offsets [points, size], 0 first, and weights [1 + size, size, points] of the values there.

    The first of the weighted sums is the slope, and the others are the rows of the curvature.
    """
    unit, pairs = np.eye(size), [*combinations(range(size), 2)]
    offsets = np.vstack([np.zeros(size), unit, -unit, *(unit[i] + unit[j] for i, j in pairs)])
    at = np.eye(len(offsets))
    here, above, below = at[0], at[1 : 1 + size], at[1 + size : 1 + 2 * size]
    curvature = unit[:, :, None] * (above + below - 2 * here)
    for corner, (i, j) in zip(at[1 + 2 * size :], pairs, strict=True):
        curvature[i, j] = curvature[j, i] = corner - above[i] - above[j] + here
    return _STEP * offsets, np.concatenate([(above - below)[None] / (2 * _STEP), curvature / _STEP**2])
