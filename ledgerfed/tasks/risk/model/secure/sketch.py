"""A member's side of the whitening of a descent; `consensus.newton.whitening` is the exact side.

Rules:
- a member asks for it if a few directions hold nearly all variance, or if some variables are nearly the same.
  A copy has no difference to find, and the counts of one device's values always agree; neither counts;
- it sketches all measured columns in the first case. Otherwise it sketches only those with a near twin, and
  those that lie far from the centre;
- it draws from a factor model of them, not from its rows: the directions with little variance would show a
  single case, and the whitening needs only their size. No outcome is in it, and each sum has new draws.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.consensus.newton.whitening import BITS, PASSES, Whitening
from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import RiskBasis, Shape
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.model.cases.units import first_statistic_columns

ALIKE: Final = (0.99, 0.95)
"""The correlations with one other variable, or with two, that must be exceeded by two standard errors."""
COPY: Final = 0.9999
"""From this correlation on, a column is a copy of another."""
TAIL: Final = 0.15
LEADING: Final = 16
"""The variance is concentrated if LEADING directions, and a quarter of all at most, leave less than TAIL."""
TAIL_OF_LEVELS: Final = 1 / 3
"""The variables' levels must leave less than this: statistics of one variable always resemble each other."""
FAR: Final = 2.0
"""A column lies far from the centre if its root mean square is above this."""
FEWEST_CASES: Final = 20
CASES_A_FACTOR: Final = 10
"""The factor model has one factor at most for so many cases."""
_COLUMNS_A_DIRECTION: Final = 4
_CASES_A_DIRECTION: Final = 8
"""Each leading direction needs so many columns and cases: few of either always look concentrated."""
NOISE: Final = 0.005
"""The noise of a sketch, in the columns' scales: it hides where a member's rows have no variance at all."""


def is_correlated(X: Floats, basis: RiskBasis) -> bool:
    """Return whether a descent on the columns [n, p] as they are would miss their small differences."""
    if len(X) < FEWEST_CASES:
        return False
    if _measure_tail(X) < TAIL and _measure_tail(X[:, first_statistic_columns(basis)]) < TAIL_OF_LEVELS:
        return True
    is_linear = np.array([column.shape is Shape.LINEAR for column in basis.columns])
    correlations = _find_highest_correlations(X, basis)[is_linear]
    return bool((correlations > _compute_alike_thresholds(X)).any())


def sketched_columns(X: Floats, basis: RiskBasis) -> Flags:
    """Return which columns [p] go into a member's sketch."""
    is_measured = np.array([not column.flag for column in basis.columns])
    if len(X) < FEWEST_CASES:
        return np.zeros_like(is_measured)
    if _measure_tail(X) < TAIL:  # a few directions hold nearly all variance
        return is_measured
    has_twin = _find_highest_correlations(X, basis)[:, 0] > _compute_alike_thresholds(X).min()
    is_far = np.mean(X**2, 0) > FAR**2
    return np.asarray(is_measured & (has_twin | is_far))


def factors_of(X: Floats, count: int) -> tuple[Floats, Floats]:
    """Return the loadings [p, r] and unique variances [p] of rows [n, p], for a sketch of `count` draws.

    A row that lies further out than the median one is shortened to that, or it would get a factor of its own.
    """
    rank = min(count // 2, len(X) // CASES_A_FACTOR)
    loadings, unique_variances = _fit_factors(X, rank)
    # Each row's squared Mahalanobis length under that first model.
    precision = np.linalg.inv(loadings @ loadings.T + np.diag(unique_variances + NOISE**2))
    squared_lengths = np.sum(X @ precision * X, 1) + NOISE**2
    shortening = np.sqrt(np.minimum(1, np.median(squared_lengths) / squared_lengths))
    return _fit_factors(X * shortening[:, None], rank)


def _fit_factors(X: Floats, rank: int) -> tuple[Floats, Floats]:
    """Return the factor model; the columns are weighted as in the whitening, so a small group counts too."""
    cases, features = X.shape
    moments = X.T @ X / cases + NOISE**2 * np.eye(features)
    if features <= rank:  # the factors explain everything
        return np.asarray(np.linalg.cholesky(moments), np.float64), np.zeros(features)

    # Each column is weighted by the variance that the other columns leave unexplained.
    scales = np.diag(moments)
    for _ in range(PASSES):
        unexplained = 1 / np.diag(np.linalg.inv(moments + np.diag(scales))) - scales
        scales = np.maximum(unexplained, NOISE**2) * (features - rank) / rank

    # The factors are the leading principal components of the weighted columns.
    variances, axes = np.linalg.eigh(moments / np.sqrt(np.outer(scales, scales)))
    loadings = np.sqrt(scales)[:, None] * axes[:, -rank:] * np.sqrt(np.maximum(variances[-rank:], 0))
    left_over = np.maximum(np.diag(moments) - np.sum(loadings**2, 1), 0)
    return loadings, left_over * cases / (cases - rank)


def sketch_of(X: Floats, basis: RiskBasis, count: int, rng: np.random.Generator) -> Floats:
    """Return `count` draws [p, count] from the factor model of the rows [n, p]."""
    is_sketched = sketched_columns(X, basis)
    sketch = np.zeros((X.shape[1], count))
    if is_sketched.any():
        loadings, unique_variances = factors_of(X[:, is_sketched], count)
        columns, factors = loadings.shape
        common_draws = rng.standard_normal((factors, count))
        unique_draws = rng.standard_normal((columns, count))
        sketch[is_sketched] = loadings @ common_draws + np.sqrt(unique_variances)[:, None] * unique_draws
    return sketch


def _measure_tail(X: Floats) -> float:
    """Return the share of the variance beyond the LEADING directions; a column far out counts as one."""
    cases, features = X.shape
    scaled = X / np.sqrt(np.maximum(np.mean(X**2, 0), 1))
    # Both products have the same eigenvalues but for zeros, so the smaller one serves.
    gram = scaled @ scaled.T if cases < features else scaled.T @ scaled
    variances = np.linalg.eigvalsh(gram)
    leading = min(LEADING, features // _COLUMNS_A_DIRECTION, cases // _CASES_A_DIRECTION)
    if not leading or not variances.any():
        return 1.0
    return float(variances[:-leading].sum() / variances.sum())


def _compute_alike_thresholds(X: Floats) -> Floats:
    """Return the correlations that lie two standard errors above ALIKE, by Fisher's z-transformation."""
    return np.asarray(np.tanh(np.arctanh(ALIKE) + 2 / np.sqrt(len(X) - 3)))


def _find_highest_correlations(X: Floats, basis: RiskBasis) -> Floats:
    """Return each column's two highest correlations [p, 2] with that statistic of the other variables."""
    # The counts of one device's values always agree.
    is_measured = [not column.flag and not column.feature.endswith(".count") for column in basis.columns]
    varies_in_most_cases = (np.median(X, 0) != X).mean(0) > 1 / 2
    is_compared = np.array(is_measured) & varies_in_most_cases
    highest = np.zeros((len(is_compared), len(ALIKE)))
    if is_compared.sum() > 1:
        group = np.array([column.group for column in basis.columns])[is_compared]
        is_same_statistic = group[:, None] == group
        correlation = np.abs(np.corrcoef(X[:, is_compared].T)) * is_same_statistic
        # A copy has no difference to find. That leaves out each column's correlation with itself, too.
        descending = -np.sort(np.where(correlation < COPY, -correlation, 0))
        highest[is_compared] = descending[:, : len(ALIKE)]
    return highest


def in_whitened(values: Floats, whitening: Whitening | None) -> Floats:
    """Return rows [n, p], or a gradient [p], in the whitened columns."""
    if whitening is None or not len(whitening.axes):
        return values
    whitened = values * whitening.weights.astype(np.float64) / ONE
    for axis in np.ldexp(whitening.axes.astype(np.float64), -BITS):
        # This multiplies by the inverse square root of I + axis axis'.
        length = np.sqrt(1 + axis @ axis)
        whitened -= np.multiply.outer(whitened @ axis, axis / (length * (length + 1)))
    return np.asarray(whitened)
