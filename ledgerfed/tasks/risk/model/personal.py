"""A member's personal model: the global one, with its own intercept and its own model blended in.

Both are added only as far as the member's held-out units support them: with few events, an intercept or a
weight that is estimated freely costs more than it gains.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.newton import Fit
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.imputation import completed
from ledgerfed.tasks.risk.model.likelihood import INTERCEPT_RIDGE, RiskRows, risk_of
from ledgerfed.tasks.risk.model.local import LocalFit, fit_alone
from ledgerfed.tasks.risk.model.measuring import Measured
from ledgerfed.tasks.risk.model.newton import SITE_VARIANCE
from ledgerfed.tasks.risk.model.own_information import as_member_sees, assumed_fit
from ledgerfed.tasks.risk.model.shared_model import SharedModel, in_floats
from ledgerfed.tasks.risk.model.validation import held_out

if TYPE_CHECKING:
    import pandas as pd

FEWEST_UNITS: Final = 10
"""The own model is blended in only with so many units to hold out."""
SHARES: Final = np.linspace(0, 1, 11)
ENOUGH_EVENTS: Final = 150.0
"""With n events, the prior odds of blending at all are exp(-ENOUGH_EVENTS / n): on a few events, an
overconfident own model wins a cross-validation by luck, and then costs far more than it could gain."""
DOUBT: Final = 2.0
"""An intercept within this many variances of zero is dropped, and a larger one shrunk (James and Stein)."""


@dataclass(frozen=True, slots=True, eq=False)
class Blend:
    """The `share` of the own model, the `offset` on the global one with its `variance`, and the log odds
    [n, K] that they give each case when its fold is `held_out`."""

    share: float
    offset: float
    variance: float
    held_out: Floats


def blend(
    cohort: Cohort,
    basis: RiskBasis,
    shared: SharedModel,
    local: LocalFit,
    weight: float,
    design_effect: float,
) -> Blend:
    """Return how a member, which had this `weight` in the global model, combines it with its own."""
    rows = cohort.rows(basis, completed(cohort.design, basis, shared.cross_products))
    federated = held_out(cohort, rows, basis, shared, weight)
    offset, variance = own_offset(cohort, rows, federated, design_effect, always=basis.site_intercepts)

    def mixed(share: float) -> Floats:
        return (1 - share) * (federated + offset) + share * local.held_out

    losses = np.array([rows.losses(mixed(share)).sum() for share in SHARES]) / design_effect
    events = max(1, min(cohort.events, len(cohort) - cohort.events))
    losses[1:] += ENOUGH_EVENTS / events + np.log(len(SHARES) - 1)
    posterior = np.exp(losses.min() - losses)
    share = float(posterior @ SHARES / posterior.sum()) if cohort.units >= FEWEST_UNITS else 0.0
    return Blend(share, offset, variance, mixed(share))


def own_comparison(
    cohort: Cohort, basis: RiskBasis, model: GlobalModel, weight: float, fit: Fit | None = None
) -> pd.DataFrame:
    """Return a row each for the member's `local` and `federated` model, cross-validated by unit.

    Give the `fit` of a model without a precision; else all its members are taken to be of this one's size.
    """
    import pandas as pd

    local = fit_alone(cohort, basis)
    fit = fit or assumed_fit(basis, model, cohort, weight)
    shared = in_floats(model) if fit is None else as_member_sees(basis, model, fit, cohort)
    federated = blend(cohort, basis, shared, local, weight, 1.0).held_out
    risks = {"local": risk_of(local.held_out), "federated": risk_of(federated)}
    return pd.DataFrame(Measured.of(cohort, weighted=bool(basis.horizon)).compared(risks, "local"))


def own_offset(
    cohort: Cohort, rows: RiskRows, log_odds: Floats, design_effect: float, *, always: bool
) -> tuple[float, float]:
    """Return the intercept that a member's cases support beside `log_odds` [n, K], and its variance."""
    found, precision = rows.offset(log_odds, 1 / SITE_VARIANCE if always else INTERCEPT_RIDGE)
    by_unit = np.bincount(cohort.unit, rows.residuals(log_odds + found)[0].sum(1))
    # in a member without events the precision vanishes at the estimate, so it is taken on the way there
    gain = float((rows.losses(log_odds) - rows.losses(log_odds + found)).sum())
    precision = max(precision, 2 * gain / max(found**2, 1e-12))
    variance = design_effect / precision
    if len(by_unit) < len(cohort):  # cases of one unit err alike, and few units cannot show how much
        variance = max(variance, float(by_unit @ by_unit) / precision**2, 1 / len(by_unit))
    kept = 1.0 if always else max(0.0, 1 - DOUBT * variance / max(found**2, 1e-300))
    return kept * found, kept * variance
