"""How well the global model does on a member's own units, as if they had not been trained on."""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.censoring import concordance
from ledgerfed.data.metrics import auroc, brier, log_loss
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import MAX_BINS, MAX_DESIGN_EFFECT, RiskBin, Validation
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.likelihood import RiskRows, risk_of
from ledgerfed.tasks.risk.model.local import LocalFit
from ledgerfed.tasks.risk.model.measuring import Measured, measured_cases
from ledgerfed.tasks.risk.model.newton import open_gap, site_intercept
from ledgerfed.tasks.risk.model.shared_model import SharedModel

TERMS: Final = 4


def held_out(cohort: Cohort, rows: RiskRows, basis: RiskBasis, shared: SharedModel, weight: float) -> Floats:
    """Return each case's log odds [n, K] under the global model without its fold.

    The fold is taken out by one Newton step, with the `weight` that the member had in the model; the inverse
    is the first TERMS of its Neumann series.
    """
    found = rows.log_odds(shared.theta)
    site, variance = site_intercept(rows, basis, shared.theta, cohort.units, open_gap(cohort.rules))
    for k in np.unique(cohort.fold) if weight else ():
        fold = cohort.fold == k
        own = rows[fold]
        residuals, weights = own.residuals(found[fold] + site)
        move, covariance = np.zeros_like(residuals), shared.covariance_with(fold, weight)
        for _ in range(TERMS):
            pull = residuals + weights * move
            if variance:  # the fold's event rate went into the site intercept, not into the global model
                pull -= weights * pull.sum() / (weights.sum() + 1e-12)
            move = own.log_odds(weight * covariance @ own.summed(pull))
        found[fold] -= move
    return found


def design_effect(cohort: Cohort, rows: RiskRows, shared: SharedModel) -> int:
    """Return by how much the gradient varies more between units than between independent cases, Q16."""
    if cohort.units == len(cohort):
        return ONE
    effect = design_effect_in(cohort, rows, shared.theta, shared.covariance)
    return int(np.clip(ONE * effect, ONE, MAX_DESIGN_EFFECT))


def design_effect_in(cohort: Cohort, rows: RiskRows, theta: Floats, metric: Floats) -> float:
    """Return the variance of the gradient at `theta` between units over that between cases, in a metric."""
    by_case = rows.by_case(rows.residuals(rows.log_odds(theta))[0])
    by_unit = np.zeros((cohort.units, rows.width))
    np.add.at(by_unit, cohort.unit, by_case)
    between, within = (np.sum(parts @ metric * parts) for parts in (by_unit, by_case))
    return float(between / max(within, 1e-300))


def validation(cohort: Cohort, basis: RiskBasis, federated: Floats, local: LocalFit) -> Validation | None:
    """Return what a member publishes of held-out log odds; None if too few outcomes are known.

    A bin holds at least twice `min_events` cases. The figures are weighted for censoring if the basis has
    knots; other members of an earlier federation could not read the keys that say so.
    """
    chosen = measured_cases(basis, cohort)
    cohort, risks = cohort[chosen], (risk_of(federated[chosen]), risk_of(local.held_out[chosen]))
    measured = Measured.of(cohort, weighted=bool(basis.knots))
    known = measured.known if basis.knots else cohort.known
    weights = measured.weights[known] if basis.knots and measured.weights is not None else None
    y = cohort.y[known]
    if min(y.sum(), (1 - y).sum()) < basis.min_events:
        return None
    area, loss, local_area, local_loss = (
        round(ONE * measure(y, risk[known], weights)) for risk in risks for measure in (auroc, log_loss)
    )
    bins = _bins(y, risks[0][known], np.ones(len(y)) if weights is None else weights, basis.min_events)
    if weights is None:
        return Validation(area, loss, local_area, local_loss, bins)
    squares = [brier(y, risk[known], weights) for risk in risks]
    pairs = [concordance(cohort.y, cohort.followed, risk) for risk in risks]
    return Validation(area, loss, local_area, local_loss, bins, *(round(ONE * f) for f in (*squares, *pairs)))


def _bins(y: Floats, risk: Floats, weights: Floats, min_events: int) -> tuple[RiskBin, ...]:
    """Return bins of weighted counts, scaled to claim no more events or non-events than there are."""
    parts = np.array_split(np.argsort(risk, kind="stable"), min(MAX_BINS, len(y) // (2 * min_events)))
    scaled = weights * min(one.sum() / (weights @ one) for one in (y, 1 - y))
    events, others = (
        np.diff(np.rint(np.cumsum([0, *(scaled[part] @ one[part] for part in parts)]))) for one in (y, 1 - y)
    )
    return tuple(
        RiskBin(int(ones + zeros), int(ones), round(ONE * np.average(risk[part], weights=weights[part])))
        for part, ones, zeros in zip(parts, events, others, strict=True)
        if ones + zeros
    )
