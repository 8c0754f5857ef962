"""Tests whether a feature's effect on the outcome differs between operating points.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np
from scipy.sparse import csr_array

from ledgerfed.data.metrics import auroc
from ledgerfed.data.modalities.encoder import Texts
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.operating_points import FEWEST_CASES

SOLVED: Final = 0.97
"""No product is sought beside a regression with this AUROC: it would only make up for the ridge."""


@dataclass(frozen=True, slots=True, eq=False)
class ScoreTest:
    """Rao's test of products beside a ridge regression on `X` [n, p], with sandwich variances by unit."""

    X: Floats
    residuals: Floats
    by_unit: csr_array

    @classmethod
    def of(cls, Z: Floats, y: Floats, units: Texts) -> ScoreTest:
        """Return the test for features [n, p] with NaN where unknown, and outcomes and units [n]."""
        X = np.nan_to_num(Z)
        X = np.clip((X - X.mean(0)) / np.maximum(X.std(0), 1e-9), -4, 4)
        rows = RiskRows.of(X, y, np.ones(len(y)), 1)
        log_odds = rows.log_odds(rows.fit(rows.width / 4))
        residuals = rows.residuals(log_odds)[0][:, 0] * (auroc(y, log_odds[:, 0]) < SOLVED)
        unit = np.unique(units.astype(str), return_inverse=True)[1]
        return cls(X, residuals, csr_array((np.ones(len(y)), (unit, np.arange(len(y))))))

    @property
    def units(self) -> int:
        """The number of patients or machines."""
        return int(self.by_unit.shape[0])

    def scores(self, weights: Floats, least: float) -> Floats:
        """Return each feature's largest score [p] of a product with a point; 0 if it is below the `least`."""
        left = self.X - weights @ (np.linalg.pinv(weights, 1e-6) @ self.X)
        squares, r, found = left**2, self.residuals[:, None], np.zeros(left.shape[1])
        means = weights.T @ squares / np.maximum(squares.sum(0), 1e-9)
        # as if all cases were independent, which is quick and seldom too small
        sums = (weights * r).T @ left - means * (r.T @ left)
        variances = ((weights * r) ** 2).T @ squares - 2 * means * ((weights * r**2).T @ squares)
        variances += means**2 * (r.T**2 @ squares)
        is_large = (sums**2 > least**2 * np.maximum(variances, 1e-6)) & (weights.sum(0) >= FEWEST_CASES)[
            :, None
        ]
        for k in np.flatnonzero(is_large.any(1)):
            large = is_large[k]
            parts = self.by_unit @ (r * left[:, large] * (weights[:, [k]] - means[k, large]))
            found[large] = np.maximum(found[large], np.abs(parts.sum(0)) / np.linalg.norm(parts, axis=0))
        return found * (found >= least)
