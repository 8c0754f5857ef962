"""How well the global model does on a member's own units, as if they had not been trained on."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.censoring import concordance
from ledgerfed.data.metrics import auroc, brier, log_loss
from ledgerfed.data.modalities.patients.patient_counts import count_patients
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import MAX_BINS, MAX_DESIGN_EFFECT, RiskBin, Validation
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.likelihood import RiskRows, risk_of
from ledgerfed.tasks.risk.model.measures.measuring import MeasuredCases, measured_cases
from ledgerfed.tasks.risk.model.newton import open_gap, site_intercept
from ledgerfed.tasks.risk.model.personalisation.local import LocalFit
from ledgerfed.tasks.risk.model.privacy.minimum import Minimum
from ledgerfed.tasks.risk.model.shared_model import SharedModel

TERMS: Final = 4
_LEAST_WEIGHT: Final = 1e-12
_LEAST_VARIANCE: Final = 1e-300
"""These two keep divisions finite."""


def held_out(cohort: Cohort, rows: RiskRows, basis: RiskBasis, shared: SharedModel, weight: float) -> Floats:
    """Return each case's log odds [n, K] under the global model without its fold.

    The fold is taken out by one Newton step, with the `weight` that the member had in the model; the inverse
    is the first TERMS of its Neumann series.
    """
    log_odds = rows.log_odds(shared.theta)
    if not weight:  # the model has none of these cases
        return log_odds
    gap = open_gap(cohort.rules)
    site_offset, site_variance = site_intercept(rows, basis, shared.theta, cohort.units, gap, cohort.rules)
    for fold in np.unique(cohort.fold):
        in_fold = cohort.fold == fold
        fold_rows = rows[in_fold]
        residuals, weights = fold_rows.residuals(log_odds[in_fold] + site_offset)
        covariance = shared.covariance_with(in_fold, weight)
        move = np.zeros_like(residuals)
        for _ in range(TERMS):
            pull = residuals + weights * move
            if site_variance:  # the fold's event rate went into the site intercept, not into the global model
                pull -= weights * pull.sum() / (weights.sum() + _LEAST_WEIGHT)
            move = fold_rows.log_odds(weight * covariance @ fold_rows.summed(pull))
        log_odds[in_fold] -= move
    return log_odds


def design_effect(cohort: Cohort, rows: RiskRows, basis: RiskBasis, shared: SharedModel) -> int:
    """Return by how much the gradient varies more between units than between independent cases, Q16."""
    if cohort.error_groups == len(cohort):
        return ONE
    theta, metric = shared.theta, shared.covariance
    if basis.site_intercepts and cohort.rules.frees_site_intercepts:
        # The member fits its own intercept, so only what the gradient tells beside that counts. Otherwise the
        # common intercept, which is then hardly known, would outweigh all slopes.
        theta = theta.copy()
        theta[-1] += site_intercept(rows, basis, theta, cohort.units, rules=cohort.rules)[0]
        _, weights = rows.residuals(rows.log_odds(theta))
        centring = np.eye(rows.width)
        centring[:, -1] -= rows.summed(weights) / (weights.sum() + _LEAST_WEIGHT)
        metric = centring.T @ metric @ centring
    effect = design_effect_in(cohort, rows, theta, metric)
    return int(np.clip(ONE * effect, ONE, MAX_DESIGN_EFFECT))


def design_effect_in(cohort: Cohort, rows: RiskRows, theta: Floats, metric: Floats) -> float:
    """Return the variance of the gradient at `theta` between units over that between cases, in a metric."""
    residuals, _ = rows.residuals(rows.log_odds(theta))
    by_case = rows.by_case(residuals)
    order = np.argsort(cohort.error_group, kind="stable")
    by_unit = np.add.reduceat(by_case[order], np.flatnonzero(np.diff(cohort.error_group[order], prepend=-1)))
    between_units = np.vdot(by_unit.T @ by_unit, metric)
    between_cases = np.vdot(by_case.T @ by_case, metric)
    return float(between_units / max(between_cases, _LEAST_VARIANCE))


def validation(cohort: Cohort, basis: RiskBasis, federated: Floats, local: LocalFit) -> Validation | None:
    """Return what a member publishes of held-out log odds; None if too few outcomes are known, or of a log.

    A bin holds at least twice `min_events` subjects. The figures are weighted for censoring if the basis has
    knots; other members of an earlier federation could not read the keys that say so.
    """
    if cohort.log_alarm is not None:
        return None
    is_measured = measured_cases(basis, cohort)
    cohort = cohort[is_measured]
    federated_risk = risk_of(federated[is_measured])
    local_risk = risk_of(local.held_out[is_measured])

    known = cohort.known
    weights = None
    if basis.knots:
        measured = MeasuredCases.of(cohort, weighted=True)
        known = measured.known
        if measured.weights is not None:
            weights = measured.weights[known]

    # No figure is published that rests on the events, or the non-events, of too few subjects.
    y = cohort.y[known]
    minimum = Minimum.of(basis, cohort.subject[known], basis.min_events)
    if not (minimum.is_met(y == 1) and minimum.is_met(y == 0)):
        return None

    bin_weights = np.ones(len(y)) if weights is None else weights
    figures = Validation(
        auroc=round(ONE * auroc(y, federated_risk[known], weights)),
        log_loss=round(ONE * log_loss(y, federated_risk[known], weights)),
        local_auroc=round(ONE * auroc(y, local_risk[known], weights)),
        local_log_loss=round(ONE * log_loss(y, local_risk[known], weights)),
        bins=_make_bins(
            y, federated_risk[known], bin_weights, Minimum.of(basis, minimum.subject, 2 * basis.min_events)
        ),
    )
    if weights is None:
        return figures
    return replace(
        figures,
        brier=round(ONE * brier(y, federated_risk[known], weights)),
        local_brier=round(ONE * brier(y, local_risk[known], weights)),
        concordance=round(ONE * concordance(cohort.y, cohort.followed, federated_risk)),
        local_concordance=round(ONE * concordance(cohort.y, cohort.followed, local_risk)),
    )


def _make_bins(y: Floats, risk: Floats, weights: Floats, minimum: Minimum) -> tuple[RiskBin, ...]:
    """Return the calibration bins, by ascending risk, with weighted counts."""
    # Take as many bins as still meet the minimum each.
    by_risk = np.argsort(risk, kind="stable")
    most_bins = min(MAX_BINS, len(y) // minimum.cases)
    for bin_count in range(max(1, most_bins), 0, -1):
        cases_by_bin = np.array_split(by_risk, bin_count)
        if all(count_patients(minimum.subject, cases) >= minimum.subjects for cases in cases_by_bin):
            break

    # The weights are scaled to claim no more events or non-events than there are.
    non_event = 1 - y
    scaled = weights * min(y.sum() / (weights @ y), non_event.sum() / (weights @ non_event))

    def count_by_bin(outcome: Floats) -> Floats:
        # The running totals are rounded, so that the errors of rounding do not add up.
        counts = [scaled[cases] @ outcome[cases] for cases in cases_by_bin]
        return np.asarray(np.diff(np.rint(np.cumsum([0, *counts]))))

    bins = []
    for cases, events, non_events in zip(cases_by_bin, count_by_bin(y), count_by_bin(non_event), strict=True):
        if events + non_events:
            mean_risk = np.average(risk[cases], weights=weights[cases])
            bins.append(
                RiskBin(cases=int(events + non_events), events=int(events), risk=round(ONE * mean_risk))
            )
    return tuple(bins)
