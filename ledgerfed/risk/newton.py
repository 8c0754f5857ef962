"""A member's Newton step: the quadratic approximation of its log likelihood about the base model."""

from __future__ import annotations

from typing import Final

import numpy as np
from scipy.linalg import solve_triangular

from ledgerfed.exchange import Information
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.risk.likelihood import RiskRows
from ledgerfed.risk.shared_model import JITTER, Step
from ledgerfed.series.arrays import Floats

SITE_RIDGE: Final = 1.0
"""Site intercepts have a standard normal prior."""
FARTHEST: Final = 20.0
"""Under a ridge, no row asks for a move of more log odds than this. A badly predicted row has next to no
weight and a huge working response, on which plain Newton steps overshoot. The solution stays the same."""


def newton_step(rows: RiskRows, basis: RiskBasis, theta: Floats | None) -> Step:
    """Return the step about `theta`; with site intercepts, the member's own is fitted and eliminated.

    In the first round `theta` is None. The step is then about the member's event rate, with the weight of
    Jaakkola and Jordan's bound (2000), which cannot overshoot.
    """
    about = np.zeros(rows.width) if theta is None else theta.copy()
    own = rows.offset(rows.log_odds(about), SITE_RIDGE)[0] if basis.site_intercepts or theta is None else 0.0
    residuals, weights = rows.residuals(rows.log_odds(about) + own)
    if theta is None:
        weights = rows.at_risk * (np.tanh(own / 2) / (2 * own) if own else 0.25)
    elif basis.is_penalised:
        weights = np.maximum(weights, np.abs(residuals) / FARTHEST)
    information, gradient = rows.information(weights), rows.summed(residuals)
    if basis.site_intercepts:
        information -= np.outer(information[-1], information[-1]) / (information[-1, -1] + SITE_RIDGE)
    else:
        about[-1] += own
    information += JITTER * np.eye(rows.width)
    return Step(information, information @ about + gradient)


def square_root(step: Step, cases: int) -> Information:
    """Return a step as a payload carries it: R'R is its information and R'z its moment."""
    lower = np.linalg.cholesky(step.information)
    return Information(cases, 1.0, lower.T, solve_triangular(lower, step.moment, lower=True), 0.0)
