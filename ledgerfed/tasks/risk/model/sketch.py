"""A member's side of the whitening of a descent; `consensus.newton.whitening` is the exact side.

Rules:
- a member asks for it if a few directions hold nearly all variance, or if some variables are nearly the same.
  A copy has no difference to find, and the counts of one device's values always agree; neither counts;
- its sketch has no outcome in it, and new random combinations and noise in each sum.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.consensus.newton.whitening import BITS, Whitening
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk_basis import RiskBasis, Shape
from ledgerfed.protocol.score import ONE

ALIKE: Final = (0.99, 0.95)
"""The correlations with one other variable, or with two, that must be exceeded by two standard errors."""
COPY: Final = 0.9999
TAIL: Final = 0.15
LEADING: Final = 16
"""The variance is concentrated if LEADING directions, and a quarter of all at most, leave less than TAIL."""
FEWEST_CASES: Final = 20
NOISE: Final = 0.005
"""The noise of a sketch, in the columns' scales: it hides where a member's rows have no variance at all."""


def is_correlated(X: Floats, basis: RiskBasis) -> bool:
    """Return whether a descent on the columns [n, p] as they are would miss their small differences."""
    cases, features = X.shape
    if cases < FEWEST_CASES or features < 2:
        return False
    variances = np.linalg.eigvalsh(X @ X.T if cases < features else X.T @ X)
    leading = max(1, min(LEADING, features // 4, cases // 8))
    return bool(variances[:-leading].sum() < TAIL * variances.sum()) or _has_twins(X, basis)


def _has_twins(X: Floats, basis: RiskBasis) -> bool:
    """Return whether one statistic is nearly the same in several variables that most cases have."""
    is_measured = [
        c.shape is Shape.LINEAR and not c.flag and not c.feature.endswith(".count") for c in basis.columns
    ]
    chosen = np.array(is_measured) & ((np.median(X, 0) != X).mean(0) > 1 / 2)
    if chosen.sum() < 2:
        return False
    group = np.array([column.group for column in basis.columns])[chosen]
    correlation = np.abs(np.corrcoef(X[:, chosen].T)) * (group[:, None] == group)
    nearest = -np.sort(np.where(correlation < COPY, -correlation, 0))[:, : len(ALIKE)]
    return bool((nearest > np.tanh(np.arctanh(ALIKE) + 2 / np.sqrt(len(X) - 3))).any())


def sketch_of(X: Floats, count: int, size: float, rng: np.random.Generator) -> Floats:
    """Return `count` combinations [p, count] of the rows [n, p] of a member of `size` times the usual one."""
    noise = NOISE * rng.standard_normal((X.shape[1], count))
    return np.asarray((X.T @ rng.standard_normal((len(X), count)) / np.sqrt(len(X)) + noise) * np.sqrt(size))


def in_whitened(values: Floats, whitening: Whitening | None) -> Floats:
    """Return rows [n, p], or a gradient [p], in the whitened columns."""
    if whitening is None or not len(whitening.axes):
        return values
    found = values * whitening.weights.astype(np.float64) / ONE
    for axis in np.ldexp(whitening.axes.astype(np.float64), -BITS):
        length = np.sqrt(1 + axis @ axis)
        found -= np.multiply.outer(found @ axis, axis / (length * (length + 1)))
    return found
