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
from ledgerfed.tasks.risk.model.certified_risks import certified_log_odds
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.imputation import completed
from ledgerfed.tasks.risk.model.likelihood import INTERCEPT_RIDGE, RiskRows, risk_of
from ledgerfed.tasks.risk.model.local import LocalFit, own_model
from ledgerfed.tasks.risk.model.measuring import Measured, measured_cases
from ledgerfed.tasks.risk.model.model_kinds import CERTIFIED, FEDERATED, KIND, LOCAL, kind_of
from ledgerfed.tasks.risk.model.newton import SITE_VARIANCE
from ledgerfed.tasks.risk.model.overlap import Overlap
from ledgerfed.tasks.risk.model.own_information import as_member_sees, assumed_fit
from ledgerfed.tasks.risk.model.shared_model import SharedModel, in_floats
from ledgerfed.tasks.risk.model.time_alone import has_recurring_cases, own_time_alone
from ledgerfed.tasks.risk.model.validation import held_out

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
    overlap: Overlap = _NO_OVERLAP,
) -> Blend:
    """Return how a member, which had this `weight` in the global model, combines it with its own."""
    X = completed(cohort.design, basis, shared.cross_products)
    rows = cohort.rows(basis, X * overlap.factors(basis, cohort.design) if overlap.apart else X)
    federated = held_out(cohort, rows, basis, shared, weight)
    offset, variance = own_offset(cohort, rows, federated, design_effect, always=basis.site_intercepts)

    def mixed(share: float) -> Floats:
        return (1 - share) * (federated + offset) + share * local.held_out

    losses = np.array([rows.losses(mixed(share)) for share in SHARES])
    share = _share(cohort, losses, design_effect)
    return Blend(share, offset, variance, mixed(share))


def _share(cohort: Cohort, losses: Floats, design_effect: float) -> float:
    """Return the posterior mean of the own model's share, from the held-out `losses` [SHARES, n]."""
    events = max(1, min(cohort.events, len(cohort) - cohort.events))
    if cohort.rules.fits_unlike_sites:
        fewest, against, prior = 2, (ENOUGH_EVENTS / events) ** 2, PRIOR
        design_effect = _design_effect(cohort, losses[0] - losses[-1], design_effect)
    else:
        fewest, against, prior = FEWEST_UNITS, EARLIER_EVENTS / events, np.ones(len(PRIOR))
    if cohort.units < fewest:
        return 0.0
    totals = losses.sum(1) / design_effect + np.r_[0, against + np.log(prior.sum() / prior)]
    posterior = np.exp(totals.min() - totals)
    return float(posterior @ SHARES / posterior.sum())


def _design_effect(cohort: Cohort, gains: Floats, shared: float) -> float:
    """Return the design effect of a member's `gains` [n]: the geometric mean of its own and the `shared` one.

    A few units estimate their own poorly. The shared one is too large where members differ, since all cases
    of a member then err alike under the global model.
    """
    if not 1 < cohort.units < len(cohort):
        return shared
    centred = gains - gains.mean()
    between = float(np.sum(np.bincount(cohort.unit, centred) ** 2)) * cohort.units / (cohort.units - 1)
    return float(np.sqrt(shared * max(1.0, between / max(float(centred @ centred), 1e-300))))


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
    fit = fit or assumed_fit(basis, model, cohort, weight)
    shared = in_floats(model) if fit is None else as_member_sees(basis, model, fit, cohort)
    federated = blend(
        cohort, basis, shared, local, weight, 1.0, Overlap.of(fit) if fit else _NO_OVERLAP
    ).held_out
    risks = {LOCAL: risk_of(local.held_out), FEDERATED: risk_of(federated)}
    if certified:
        everybody = np.ones(len(cohort), np.bool_)
        risks[CERTIFIED] = risk_of(
            certified_log_odds(cohort, basis, model, fit, weight=weight, trained=everybody)
        )
    chosen = measured_cases(basis, cohort)
    risks = {name: risk[chosen] for name, risk in risks.items()}
    time_alone = own_time_alone(basis, cohort) if has_recurring_cases(basis) else None
    rows = Measured.of(cohort[chosen], weighted=bool(basis.horizon)).compared(risks, LOCAL, time_alone)
    return pd.DataFrame(row | {KIND: kind_of(row["model"])} for row in rows)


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
