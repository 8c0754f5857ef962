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
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.imputation import completed
from ledgerfed.tasks.risk.model.likelihood import INTERCEPT_RIDGE, RiskRows, risk_of
from ledgerfed.tasks.risk.model.measures.certified_risks import certified_log_odds
from ledgerfed.tasks.risk.model.measures.measuring import MeasuredCases, measured_cases
from ledgerfed.tasks.risk.model.measures.time_alone import has_recurring_cases, own_time_alone
from ledgerfed.tasks.risk.model.measures.validation import held_out
from ledgerfed.tasks.risk.model.newton import EARLIER_VARIANCE
from ledgerfed.tasks.risk.model.personalisation.local import LocalFit, own_model
from ledgerfed.tasks.risk.model.personalisation.model_kinds import CERTIFIED, FEDERATED, KIND, LOCAL, kind_of
from ledgerfed.tasks.risk.model.personalisation.own_information import assumed_fit, with_estimated_precision
from ledgerfed.tasks.risk.model.predictions.overlap import Overlap
from ledgerfed.tasks.risk.model.shared_model import SharedModel, in_floats

if TYPE_CHECKING:
    import pandas as pd

SHARES: Final = np.linspace(0, 1, 11)
PRIOR: Final = (1.1 - SHARES[1:]) ** 4
"""The prior weights of the shares above zero. Held-out cases are of the same period as the others, so they
cannot show that the global model, which has seen more, stands a drift better."""
ENOUGH_EVENTS: Final = 45.0
"""With n events, the prior odds of blending at all are exp(-(ENOUGH_EVENTS / n)²): on a few events, an
overconfident own model wins a cross-validation by luck, and then costs far more than it could gain."""
EARLIER_EVENTS: Final = 150.0
FEWEST_UNITS: Final = 10
"""Under earlier rules those odds are exp(-EARLIER_EVENTS / n), and zero below FEWEST_UNITS."""
DOUBT: Final = 2.0
"""An intercept within this many variances of zero is dropped, and a larger one shrunk (James and Stein)."""
_NO_OVERLAP: Final = Overlap()
_LEAST_DIVISOR: Final = 1e-300
_LEAST_SQUARED_OFFSET: Final = 1e-12
"""These two keep divisions finite."""


@dataclass(frozen=True, slots=True, eq=False)
class Blend:
    """How a member combines the global model with its own.

    Attributes:
        share: the own model's share in the log odds, from 0 to 1.
        offset: the intercept that is added to the global model.
        variance: the variance of that intercept.
        held_out: the combined log odds [n, K] of each case, without its fold.
    """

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
    overlap: Overlap = _NO_OVERLAP,
) -> Blend:
    """Return how a member, which had this `weight` in the global model, combines it with its own."""
    X = completed(cohort.design, basis, shared.cross_products)
    if overlap.apart:
        X = X * overlap.factors(basis, cohort.design)
    rows = cohort.rows(basis, X)
    federated = held_out(cohort, rows, basis, shared, weight)
    is_kept_whole = basis.site_intercepts and not cohort.rules.frees_site_intercepts
    offset, variance = own_offset(
        cohort, rows, federated, design_effect, always=is_kept_whole, may_differ=basis.site_intercepts
    )

    def mix_log_odds(share: float) -> Floats:
        return (1 - share) * (federated + offset) + share * local.held_out

    losses = np.array([rows.losses(mix_log_odds(share)) for share in SHARES])
    share = _estimate_share(cohort, losses, design_effect)
    return Blend(share, offset, variance, mix_log_odds(share))


def _estimate_share(cohort: Cohort, losses: Floats, design_effect: float) -> float:
    """Return the posterior mean of the own model's share, from the held-out `losses` [SHARES, n]."""
    events = max(1, min(cohort.events, len(cohort) - cohort.events))  # those of the rarer outcome
    if cohort.rules.fits_unlike_sites:
        fewest_units = 2
        log_odds_against = (ENOUGH_EVENTS / events) ** 2
        prior = PRIOR
        gains_of_own_model = losses[0] - losses[-1]
        design_effect = _estimate_design_effect(cohort, gains_of_own_model, design_effect)
    else:
        fewest_units = FEWEST_UNITS
        log_odds_against = EARLIER_EVENTS / events
        prior = np.ones(len(PRIOR))
    if cohort.error_groups < fewest_units:
        return 0.0

    # Costs are negative log probabilities, relative to the prior of the share 0.
    prior_costs = np.r_[0, log_odds_against + np.log(prior.sum() / prior)]
    costs = losses.sum(1) / design_effect + prior_costs
    posterior = np.exp(costs.min() - costs)
    return float(posterior @ SHARES / posterior.sum())


def _estimate_design_effect(cohort: Cohort, gains: Floats, shared: float) -> float:
    """Return the design effect of a member's `gains` [n]: the geometric mean of its own and the `shared` one.

    A few units estimate their own poorly. The shared one is too large where members differ, since all cases
    of a member then err alike under the global model.
    """
    if not 1 < cohort.error_groups < len(cohort):
        return shared
    centred = gains - gains.mean()
    between_units = (
        float(np.sum(np.bincount(cohort.error_group, centred) ** 2))
        * cohort.error_groups
        / (cohort.error_groups - 1)
    )
    between_cases = max(float(centred @ centred), _LEAST_DIVISOR)
    own_effect = max(1.0, between_units / between_cases)
    return float(np.sqrt(shared * own_effect))


def own_comparison(
    cohort: Cohort,
    basis: RiskBasis,
    model: GlobalModel,
    weight: float,
    fit: Fit | None = None,
    *,
    certified: bool = False,
) -> pd.DataFrame:
    """Return rows for the local, the personal and, if asked, the `certified` model, cross-validated by unit.

    Give the `fit` of a model without a precision; else all its members are taken to be of this one's size.
    """
    import pandas as pd

    local = own_model(cohort, basis)
    if fit is None:
        fit = assumed_fit(basis, model, cohort, weight)
    if fit is None:
        shared = in_floats(model)
        overlap = _NO_OVERLAP
    else:
        shared = with_estimated_precision(basis, model, fit, cohort)
        overlap = Overlap.of(fit)
    personal = blend(cohort, basis, shared, local, weight=weight, design_effect=1.0, overlap=overlap)

    risks = {LOCAL: risk_of(local.held_out), FEDERATED: risk_of(personal.held_out)}
    if certified:
        everybody = np.ones(len(cohort), np.bool_)
        log_odds = certified_log_odds(cohort, basis, model, fit, weight=weight, trained=everybody)
        risks[CERTIFIED] = risk_of(log_odds)

    is_measured = measured_cases(basis, cohort)
    risks = {name: risk[is_measured] for name, risk in risks.items()}
    time_alone = own_time_alone(basis, cohort) if has_recurring_cases(basis, [cohort]) else None
    measured = MeasuredCases.of(cohort[is_measured], weighted=bool(basis.horizon))
    rows = measured.compared(risks, LOCAL, time_alone)
    return pd.DataFrame(row | {KIND: kind_of(row["model"])} for row in rows)


def own_offset(
    cohort: Cohort,
    rows: RiskRows,
    log_odds: Floats,
    design_effect: float,
    *,
    always: bool,
    may_differ: bool = False,
) -> tuple[float, float]:
    """Return the intercept that a member's cases support beside `log_odds` [n, K], and its variance.

    It is shrunk unless it is `always` taken. Where sites `may_differ`, shrinking makes it no more certain.
    """
    ridge = 1 / EARLIER_VARIANCE if always else INTERCEPT_RIDGE
    offset, precision = rows.offset(log_odds, ridge)

    # In a member without events the precision vanishes at the estimate, so it is taken on the way there.
    gain = float((rows.losses(log_odds) - rows.losses(log_odds + offset)).sum())
    precision = max(precision, 2 * gain / max(offset**2, _LEAST_SQUARED_OFFSET))
    variance = design_effect / precision

    # Cases of one unit err alike, and few units cannot show how much.
    residuals, _ = rows.residuals(log_odds + offset)
    unit_residuals = np.bincount(cohort.error_group, residuals.sum(1))
    units = len(unit_residuals)
    if units < len(cohort):
        sandwich_variance = float(unit_residuals @ unit_residuals) / precision**2
        variance = max(variance, sandwich_variance, 1 / units)

    if always:
        return offset, variance
    shrinkage = max(0.0, 1 - DOUBT * variance / max(offset**2, _LEAST_DIVISOR))
    return shrinkage * offset, variance if may_differ else shrinkage * variance
