"""Tests whether a feature's effect on the outcome differs between operating points."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np
from scipy.sparse import csr_array

from ledgerfed.data.metrics import auroc
from ledgerfed.data.modalities.encoder import Texts
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.risk.model.features.operating_points import FEWEST_CASES
from ledgerfed.tasks.risk.model.likelihood import RiskRows

SOLVED: Final = 0.97
"""No product is sought beside a regression with this AUROC: it would only make up for the ridge."""
_LIMIT: Final = 4
"""Features are cut at so many standard deviations, as the model cuts them at so many scales."""
_COLUMNS_PER_RIDGE: Final = 4
"""The regression's ridge is its number of columns over this."""
_LEAST_DIVISOR: Final = 1e-9
_LEAST_VARIANCE: Final = 1e-6
"""These two floors give a constant feature a score of 0."""
_SINGULAR_CUTOFF: Final = 1e-6
"""The relative size below which a singular value of the points' weights counts as 0."""


@dataclass(frozen=True, slots=True, eq=False)
class ScoreTest:
    """Rao's test of products beside a ridge regression, with sandwich variances by unit.

    Attributes:
        X: the regression's standardised features [n, p].
        residuals: its residuals [n]; all 0 if it reaches the AUROC SOLVED.
        by_unit: the matrix [units, n] that sums the cases of each subject.
    """

    X: Floats
    residuals: Floats
    by_unit: csr_array

    @classmethod
    def of(cls, Z: Floats, y: Floats, units: Texts) -> ScoreTest:
        """Return the test for features [n, p] with NaN where unknown, and outcomes and units [n]."""
        X = np.nan_to_num(Z)
        X = np.clip((X - X.mean(0)) / np.maximum(X.std(0), _LEAST_DIVISOR), -_LIMIT, _LIMIT)
        rows = RiskRows.of(X, y, np.ones(len(y)), 1)
        log_odds = rows.log_odds(rows.fit(rows.width / _COLUMNS_PER_RIDGE))
        residuals = rows.residuals(log_odds)[0][:, 0]

        # Without residuals, no product has a score.
        can_improve = auroc(y, log_odds[:, 0]) < SOLVED
        if not can_improve:
            residuals = np.zeros(len(y))

        _, unit = np.unique(units.astype(str), return_inverse=True)
        by_unit = csr_array((np.ones(len(y)), (unit, np.arange(len(y)))))
        return cls(X, residuals, by_unit)

    @property
    def units(self) -> int:
        """The number of subjects."""
        return int(self.by_unit.shape[0])

    def scores(self, weights: Floats, least: float) -> Floats:
        """Return each feature's largest score [p] of a product with a point; 0 if it is below the `least`.

        `weights` [n, points] say how far each case is at each point.
        """
        # 1. Take out of each feature what the points' intercepts explain.
        within = self.X - weights @ (np.linalg.pinv(weights, _SINGULAR_CUTOFF) @ self.X)
        squares = within**2
        residuals = self.residuals[:, None]

        # 2. Take out of each product [points, p] what the feature's common slope explains.
        mean_weights = weights.T @ squares / np.maximum(squares.sum(0), _LEAST_DIVISOR)
        sums = (weights * residuals).T @ within - mean_weights * (residuals.T @ within)

        # 3. Screen the products as if all cases were independent, which is quick and seldom too strict.
        # The variance is the sum of (residual * within * (weight - mean weight))², multiplied out.
        variances = ((weights * residuals) ** 2).T @ squares
        variances -= 2 * mean_weights * ((weights * residuals**2).T @ squares)
        variances += mean_weights**2 * (residuals.T**2 @ squares)
        is_large = sums**2 > least**2 * np.maximum(variances, _LEAST_VARIANCE)
        has_enough_cases = weights.sum(0) >= FEWEST_CASES
        is_large &= has_enough_cases[:, None]

        # 4. Score the large ones with the sandwich variance, in which each subject counts once.
        scores = np.zeros(within.shape[1])
        for point in np.flatnonzero(is_large.any(1)):
            large = is_large[point]
            by_case = residuals * within[:, large] * (weights[:, [point]] - mean_weights[point, large])
            by_unit = self.by_unit @ by_case
            at_point = np.abs(by_unit.sum(0)) / np.linalg.norm(by_unit, axis=0)
            scores[large] = np.maximum(scores[large], at_point)
        scores[scores < least] = 0
        return scores
