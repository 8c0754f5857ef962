"""Finds the odds ratios of a risk model that differences between sites explain.

Each member's Newton step (`newton_steps`) has the common intercept last. Eliminating it from each step before
they are added gives one step towards the model with an intercept for each member, under the same ridge.
`results.site_confounding` compares that with the sum of the steps as they are.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import sqrt

import numpy as np

from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.newton_steps import Floats, Step, penalty_matrix
from ledgerfed.results.risk.odds_ratios import choose_change, to_natural_units
from ledgerfed.results.site_confounding import differs_within_sites


@dataclass(frozen=True, slots=True)
class ConfoundedColumn:
    """The column at a `position`, its approximate log odds ratio `within` sites, and that one's `error`."""

    position: int
    within: float
    error: float


def find_confounded_columns(basis: RiskBasis, fit: Fit, steps: Sequence[Step]) -> list[ConfoundedColumn]:
    """Return the columns whose odds ratios differ within sites, from the members' weighted steps."""
    pooled, pooled_errors = _estimate(basis, fit, steps)
    within, within_errors = _estimate(basis, fit, [_with_own_intercept(step) for step in steps])
    return [
        ConfoundedColumn(position, float(within[position]), float(within_errors[position]))
        for position in range(len(basis.columns))
        if differs_within_sites(
            pooled[position], pooled_errors[position], within[position], within_errors[position]
        )
    ]


def _with_own_intercept(step: Step) -> Step:
    """Return the step once its last coefficient is fitted freely: the Schur complement."""
    intercept_row = step.information[-1]
    means = intercept_row / intercept_row[-1]
    return Step(step.information - np.outer(means, intercept_row), step.moment - means * step.moment[-1])


def _estimate(basis: RiskBasis, fit: Fit, steps: Sequence[Step]) -> tuple[Floats, Floats]:
    """Return the columns' log odds ratios [p] that the steps give together, and their standard errors."""
    columns = len(basis.columns)
    precision = sum(step.information for step in steps) + penalty_matrix(basis, np.array(fit.ridge) / ONE)
    covariance = np.linalg.inv(precision)
    theta = covariance @ sum(step.moment for step in steps)
    changes = np.array([choose_change(column) for column in basis.columns])
    to_shown = changes[:, None] * to_natural_units(basis)[:columns]
    variances = np.einsum("ij,ij->i", to_shown @ covariance, to_shown)
    return to_shown @ theta, np.sqrt(abs(variances)) * sqrt(fit.design_effect / ONE)
