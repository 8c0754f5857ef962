"""A certified risk model, and members' Newton steps, in floats."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property, lru_cache
from typing import Final

import numpy as np

from ledgerfed.exchange import dequantise, model_to_precision, model_to_theta
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.series.arrays import Floats

JITTER: Final = 1e-3
"""Added to a diagonal of information, so that it is positive definite with fewer rows than columns."""


@dataclass(frozen=True, eq=False)
class SharedModel:
    """Coefficients [d] with their precision [d, d], which includes the ridge."""

    theta: Floats
    precision: Floats

    @cached_property
    def covariance(self) -> Floats:
        """The inverse of the precision, [d, d]."""
        return np.asarray(np.linalg.inv(self.precision))


@dataclass(frozen=True, slots=True, eq=False)
class Step:
    """A quadratic approximation of a log likelihood: moment'theta - theta' information theta / 2."""

    information: Floats
    moment: Floats

    @classmethod
    def of(cls, update: Update, weight: float = 1.0) -> Step:
        """Return what an update says, times a weight."""
        said = dequantise(update)
        return cls(weight * said.R.T @ said.R, weight * said.z @ said.R)

    def loss(self, theta: Floats) -> float:
        """Return the negative log likelihood of coefficients, up to a constant."""
        return float(theta @ self.information @ theta / 2 - self.moment @ theta)


def solved(matrix: Floats, right: Floats) -> Floats:
    """Return the solution of a linear system."""
    return np.asarray(np.linalg.solve(matrix, right), np.float64)


def total(steps: Sequence[Step]) -> Step:
    """Return the sum of at least one step."""
    return Step(np.sum([s.information for s in steps], 0), np.sum([s.moment for s in steps], 0))


def along(step: Step, theta: Floats, intervals: int) -> tuple[float, float]:
    """Return the calibration slope of a model on a step's rows, with free intercepts, and its precision."""
    directions = np.zeros((len(theta), 1 + intervals))
    directions[:-intervals, 0], directions[-intervals:, 1:] = theta[:-intervals], np.eye(intervals)
    covariance = np.linalg.pinv(directions.T @ step.information @ directions, hermitian=True)
    if covariance[0, 0] <= 0:
        return 1.0, 0.0
    return float(covariance[0] @ (step.moment @ directions)), float(1 / covariance[0, 0])


@lru_cache(maxsize=2)
def in_floats(model: GlobalModel) -> SharedModel:
    """Return a certified model in floats; cached, since every member of a simulation asks."""
    return SharedModel(model_to_theta(model), model_to_precision(model))


def penalty_matrix(basis: RiskBasis, ridge: Floats) -> Floats:
    """Return the diagonal matrix [d, d] with each group's penalty [groups] at its columns."""
    return np.diag(
        [*(ridge[column.group] for column in basis.columns), *[0] * basis.intervals]
    ) + JITTER * np.eye(basis.width)
