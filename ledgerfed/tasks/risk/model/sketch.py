"""A member's side of the whitening of a descent; `consensus.newton.whitening` is the exact side.

Rules:
- a member asks for it if a few directions hold nearly all variance, or if some variables are nearly the same.
  A copy has no difference to find, and the counts of one device's values always agree; neither counts;
- it sketches all measured columns in the first case. Otherwise it sketches only those with a near twin, and
  those that lie far from the centre;
- it draws from a factor model of them, not from its rows: the directions with little variance would show a
  single case, and the whitening needs only their size. No outcome is in it, and each sum has new draws.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.consensus.newton.whitening import BITS, PASSES, Whitening
from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import RiskBasis, Shape
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.model.units import levels_in

ALIKE: Final = (0.99, 0.95)
"""The correlations with one other variable, or with two, that must be exceeded by two standard errors."""
COPY: Final = 0.9999
TAIL: Final = 0.15
LEADING: Final = 16
"""The variance is concentrated if LEADING directions, and a quarter of all at most, leave less than TAIL."""
TAIL_OF_LEVELS: Final = 1 / 3
"""The variables' levels must leave less than this: statistics of one variable always resemble each other."""
FAR: Final = 2.0
"""A column lies far from the centre if its root mean square is above this."""
FEWEST_CASES: Final = 20
CASES_A_FACTOR: Final = 10
NOISE: Final = 0.005
"""The noise of a sketch, in the columns' scales: it hides where a member's rows have no variance at all."""


def is_correlated(X: Floats, basis: RiskBasis) -> bool:
    """Return whether a descent on the columns [n, p] as they are would miss their small differences."""
    if len(X) < FEWEST_CASES:
        return False
    is_linear = np.array([column.shape is Shape.LINEAR for column in basis.columns])
    has_factors = _tail(X) < TAIL and _tail(X[:, levels_in(basis)]) < TAIL_OF_LEVELS
    return has_factors or bool((_nearest(X, basis)[is_linear] > _clearly_alike(X)).any())


def sketched_columns(X: Floats, basis: RiskBasis) -> Flags:
    """Return which columns [p] go into a member's sketch."""
    is_measured = np.array([not column.flag for column in basis.columns])
    if len(X) < FEWEST_CASES:
        return np.zeros_like(is_measured)
    has_twin = _nearest(X, basis)[:, 0] > _clearly_alike(X).min()
    is_needed = (_tail(X) < TAIL) | has_twin | (np.mean(X**2, 0) > FAR**2)
    return np.asarray(is_measured & is_needed)


def factors_of(X: Floats, count: int) -> tuple[Floats, Floats]:
    """Return the loadings [p, r] and the own variances [p] of rows [n, p], for a sketch of `count` draws.

    A row that lies further out than the median one is shortened to that, or it would get a factor of its own.
    """
    rank = min(count // 2, len(X) // CASES_A_FACTOR)
    loadings, own = _factors(X, rank)
    lengths = np.sum(X @ np.linalg.inv(loadings @ loadings.T + np.diag(own + NOISE**2)) * X, 1) + NOISE**2
    return _factors(X * np.sqrt(np.minimum(1, np.median(lengths) / lengths))[:, None], rank)


def _factors(X: Floats, rank: int) -> tuple[Floats, Floats]:
    """Return the factor model; the columns are weighted as in the whitening, so a small group counts too."""
    cases, features = X.shape
    moments = X.T @ X / cases + NOISE**2 * np.eye(features)
    if features <= rank:
        return np.asarray(np.linalg.cholesky(moments), np.float64), np.zeros(features)
    own = np.diag(moments)
    for _ in range(PASSES):
        unexplained = 1 / np.diag(np.linalg.inv(moments + np.diag(own))) - own
        own = np.maximum(unexplained, NOISE**2) * (features - rank) / rank
    variances, axes = np.linalg.eigh(moments / np.sqrt(np.outer(own, own)))
    loadings = np.sqrt(own)[:, None] * axes[:, -rank:] * np.sqrt(np.maximum(variances[-rank:], 0))
    return loadings, np.maximum(np.diag(moments) - np.sum(loadings**2, 1), 0) * cases / (cases - rank)


def sketch_of(X: Floats, basis: RiskBasis, count: int, rng: np.random.Generator) -> Floats:
    """Return `count` draws [p, count] from the factor model of the rows [n, p]."""
    chosen, found = sketched_columns(X, basis), np.zeros((X.shape[1], count))
    if chosen.any():
        loadings, own = factors_of(X[:, chosen], count)
        common, apart = (rng.standard_normal((size, count)) for size in loadings.shape[::-1])
        found[chosen] = loadings @ common + np.sqrt(own)[:, None] * apart
    return found


def _tail(X: Floats) -> float:
    """Return the share of the variance beyond the LEADING directions; a column far out counts as one."""
    (cases, features), scaled = X.shape, X / np.sqrt(np.maximum(np.mean(X**2, 0), 1))
    variances = np.linalg.eigvalsh(scaled @ scaled.T if cases < features else scaled.T @ scaled)
    leading = min(LEADING, features // 4, cases // 8)
    return float(variances[:-leading].sum() / variances.sum()) if leading and variances.any() else 1.0


def _clearly_alike(X: Floats) -> Floats:
    return np.asarray(np.tanh(np.arctanh(ALIKE) + 2 / np.sqrt(len(X) - 3)))


def _nearest(X: Floats, basis: RiskBasis) -> Floats:
    """Return each column's two highest correlations [p, 2] with that statistic of the other variables."""
    is_measured = [not column.flag and not column.feature.endswith(".count") for column in basis.columns]
    chosen = np.array(is_measured) & ((np.median(X, 0) != X).mean(0) > 1 / 2)
    found = np.zeros((len(chosen), len(ALIKE)))
    if chosen.sum() > 1:
        group = np.array([column.group for column in basis.columns])[chosen]
        correlation = np.abs(np.corrcoef(X[:, chosen].T)) * (group[:, None] == group)
        found[chosen] = -np.sort(np.where(correlation < COPY, -correlation, 0))[:, : len(ALIKE)]
    return found


def in_whitened(values: Floats, whitening: Whitening | None) -> Floats:
    """Return rows [n, p], or a gradient [p], in the whitened columns."""
    if whitening is None or not len(whitening.axes):
        return values
    found = values * whitening.weights.astype(np.float64) / ONE
    for axis in np.ldexp(whitening.axes.astype(np.float64), -BITS):
        length = np.sqrt(1 + axis @ axis)
        found -= np.multiply.outer(found @ axis, axis / (length * (length + 1)))
    return found
