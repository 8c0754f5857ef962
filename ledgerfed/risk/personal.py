"""A member's personal model: the global one, with its own intercept and its own model blended in.

Both are added only as far as the member's held-out units support them: with few events, an intercept or a
weight that is estimated freely costs more than it gains.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.risk.cohort import Cohort
from ledgerfed.risk.imputation import completed
from ledgerfed.risk.likelihood import RiskRows
from ledgerfed.risk.local import LocalFit
from ledgerfed.risk.newton import SITE_RIDGE
from ledgerfed.risk.shared_model import SharedModel
from ledgerfed.risk.validation import held_out
from ledgerfed.series.arrays import Floats

FEWEST_UNITS: Final = 5
"""The own model is blended in only with so many units in each class."""
SHARES: Final = np.linspace(0, 1, 11)
PRIOR: Final = 3.0
"""The log prior odds of the global model alone against the own model alone."""
DOUBT: Final = 2.0
"""An intercept within this many variances of zero is dropped, and a larger one shrunk (James and Stein)."""


def blend(
    cohort: Cohort,
    basis: RiskBasis,
    shared: SharedModel,
    local: LocalFit,
    weight: float,
    design_effect: float,
) -> tuple[float, float, float]:
    """Return the share of the own model, the offset on the global model's log odds, and its variance."""
    rows = cohort.rows(basis, completed(cohort.design, basis, shared.precision))
    federated = held_out(cohort, rows, shared, weight)
    offset, variance = _offset(cohort, rows, federated, design_effect, always=basis.site_intercepts)
    if min(len({*cohort.unit[cohort.y == value]}) for value in (0, 1)) < FEWEST_UNITS:
        return 0.0, offset, variance
    mixed = ((1 - share) * (federated + offset) + share * local.held_out for share in SHARES)
    losses = np.array([rows.losses(log_odds).sum() for log_odds in mixed]) / design_effect
    posterior = np.exp(losses.min() - losses - PRIOR * SHARES)
    return float(posterior @ SHARES / posterior.sum()), offset, variance


def _offset(
    cohort: Cohort, rows: RiskRows, log_odds: Floats, design_effect: float, *, always: bool
) -> tuple[float, float]:
    found, precision = rows.offset(log_odds, SITE_RIDGE)
    by_unit = np.bincount(cohort.unit, rows.residuals(log_odds + found)[0].sum(1))
    variance = design_effect / precision
    if len(by_unit) < len(cohort):  # cases of one unit err alike, and few units cannot show how much
        variance = max(variance, by_unit @ by_unit / precision**2, 1 / len(by_unit))
    kept = 1.0 if always else max(0.0, 1 - DOUBT * variance / max(found**2, 1e-300))
    return kept * found, kept * variance
