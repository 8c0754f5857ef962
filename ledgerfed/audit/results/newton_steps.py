"""Members' Newton steps in floats.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, TypeAlias

import numpy as np
import numpy.typing as npt

from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.risk_basis import RiskBasis

Floats: TypeAlias = npt.NDArray[np.float64]
JITTER: Final = 1e-3
"""Added to a diagonal of information, so that it is positive definite with fewer rows than columns."""


@dataclass(frozen=True, slots=True, eq=False)
class Step:
    """A quadratic approximation of a log likelihood: moment'theta - theta' information theta / 2."""

    information: Floats
    moment: Floats

    @classmethod
    def of(cls, update: Update, weight: float = 1.0) -> Step:
        """Return what an update says, times a weight."""
        exponents, R = -np.array(update.exponents), np.zeros((update.width, update.width))
        R[np.triu_indices(update.width)] = update.upper
        R, z = np.ldexp(R, exponents[:, None]), np.ldexp(np.array(update.z, np.float64), exponents)
        return cls(weight * R.T @ R, weight * z @ R)

    def loss(self, theta: Floats) -> float:
        """Return the negative log likelihood of coefficients, up to a constant."""
        return float(theta @ self.information @ theta / 2 - self.moment @ theta)


def along(step: Step, theta: Floats, intervals: int) -> tuple[float, float]:
    """Return the calibration slope of a model on a step's rows, with free intercepts, and its precision."""
    directions = np.zeros((len(theta), 1 + intervals))
    directions[:-intervals, 0], directions[-intervals:, 1:] = theta[:-intervals], np.eye(intervals)
    covariance = np.linalg.pinv(directions.T @ step.information @ directions, hermitian=True)
    if covariance[0, 0] <= 0:
        return 1.0, 0.0
    return float(covariance[0] @ (step.moment @ directions)), float(1 / covariance[0, 0])


def penalty_matrix(basis: RiskBasis, ridge: Floats) -> Floats:
    """Return the diagonal matrix [d, d] with each group's penalty [groups] at its columns."""
    return np.diag(
        [*(ridge[column.group] for column in basis.columns), *[0] * basis.intervals]
    ) + JITTER * np.eye(basis.width)
