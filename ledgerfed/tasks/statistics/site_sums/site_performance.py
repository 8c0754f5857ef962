"""A site's AUROC, calibration intercept and slope for their heterogeneity, and its pairs within the site."""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.statistics.site_sums.counts import Sums
from ledgerfed.tasks.statistics.site_sums.validation_cases import ValidationCases

FEWEST_PATIENTS: Final = 5
"""With fewer events or non-events, the variance of a site's estimate is too rough to weight it."""
_MOST_STEPS: Final = 100
_LONGEST_STEP: Final = 4.0
"""A step's length is the root mean square of what it adds to the log odds."""
_LAST_STEP: Final = 1e-8
_ROUNDING: Final = 1e-12
"""A standard error, or a loss or an information for each case, counts as 0 below this."""

Estimate = tuple[float, float]
"""A value and its variance."""


def site_performance(cases: ValidationCases, *, robust: bool) -> list[Estimate | None]:
    """Return the logit of the AUROC, the intercept and the slope; None for one that is not finite."""
    if min(cases.count_patients(0), cases.count_patients(1)) < FEWEST_PATIENTS:
        return [None, None, None]
    return [
        _estimate_logit_auroc(cases),
        _fit_calibration(cases, free=1, robust=robust),
        _fit_calibration(cases, free=2, robust=robust),
    ]


def sum_pairs(cases: ValidationCases, pooled_rows: int) -> Sums:
    """Return a site's part of the AUROC within sites; all is 0 unless it has both outcomes.

    That is its patients with and without an event; its pairs, and those that each score orders rightly; and
    the variances of the latter, and of their difference. Pairs are weighted, and divided by `pooled_rows`.
    """
    events, non_events = cases.count_patients(1), cases.count_patients(0)
    if not (events and non_events):
        return [[0, 0], [0.0] * (1 + len(cases.scores)), [0.0] * (2 * len(cases.scores) - 1)]
    is_event = cases.y == 1
    of_events, of_non_events = float(cases.weights @ cases.y), float(cases.weights @ (1 - cases.y))
    pairs = of_events * of_non_events / max(pooled_rows, of_events + of_non_events)
    ranked = [_rank_cases(cases, score) for score in cases.scores]
    # Each estimate, what chance would give, and its placements.
    estimates = [(area, 0.5, placements) for area, placements in ranked]
    if len(ranked) > 1:
        estimates.append((ranked[0][0] - ranked[1][0], 0.0, ranked[0][1] - ranked[1][1]))

    if min(events, non_events) == 1:  # DeLong's needs two; the squared distance from chance errs upwards
        variances = [(value - chance) ** 2 for value, chance, _ in estimates]
    else:
        patients = np.where(is_event, events, non_events)
        scale = np.sqrt(patients / (patients - 1)) / np.where(is_event, of_events, of_non_events)
        influences = (cases.sum_by_patient((own - value) * scale) for value, _, own in estimates)
        variances = [float(influence @ influence) for influence in influences]
    in_order = [pairs * area for area, _ in ranked]
    return [[events, non_events], [pairs, *in_order], [pairs**2 * variance for variance in variances]]


def _rank_cases(cases: ValidationCases, score: Floats) -> tuple[float, Floats]:
    """Return a score's AUROC, and each case's placement [n] among the site's cases of the other outcome."""
    _, rank = np.unique(score, return_inverse=True)
    # These four have an entry for each distinct score. Ties count half.
    events = np.bincount(rank, cases.weights * cases.y)
    non_events = np.bincount(rank, cases.weights * (1 - cases.y))
    non_events_below = (non_events.cumsum() - non_events / 2) / non_events.sum()
    events_above = 1 - (events.cumsum() - events / 2) / events.sum()
    area = float(events @ non_events_below / events.sum())
    return area, np.where(cases.y == 1, non_events_below[rank], events_above[rank])


def _estimate_logit_auroc(cases: ValidationCases) -> Estimate | None:
    """Return the logit of the AUROC with DeLong's variance, by the delta method."""
    area, placements = _rank_cases(cases, cases.risk)
    events, non_events = float(cases.weights @ cases.y), float(cases.weights @ (1 - cases.y))
    outcome_weight = np.where(cases.y == 1, events, non_events)
    deviations = (placements - area) / np.sqrt(outcome_weight * (outcome_weight - 1))
    error = float(np.linalg.norm(cases.sum_by_patient(deviations)))
    if error < _ROUNDING:  # as with an AUROC of 0 or 1, which has no finite logit
        return None
    return float(np.log(area / (1 - area))), (error / (area * (1 - area))) ** 2


def _fit_calibration(cases: ValidationCases, *, free: int, robust: bool) -> Estimate | None:
    """Return the last of so many `free` coefficients, by Newton's method with halved steps.

    The coefficients are the intercept and the slope, which stays 1 unless it is free.
    """
    best = np.array([0.0, 1.0])
    step = np.zeros(2)
    least_loss = np.inf
    rounding = _ROUNDING * len(cases)
    for _ in range(_MOST_STEPS):
        loss, scores, information = cases.derivatives(best + step)
        if loss > least_loss + rounding:  # the step went too far
            step /= 2
            continue
        if np.linalg.eigvalsh(information[:free, :free])[0] < rounding:  # the cases do not determine them
            return None
        best = best + step
        least_loss = loss
        inverse = np.linalg.inv(information[:free, :free])
        influence = inverse @ scores[:free]
        step[:free] = influence.sum(axis=1)
        length = np.sqrt(np.mean((step[0] + step[1] * cases.logits) ** 2))
        if length < _LAST_STEP:
            variance = float(influence[-1] @ influence[-1] if robust else inverse[-1, -1])
            return (float(best[free - 1]), variance) if variance > 0 else None
        step /= max(1, length / _LONGEST_STEP)
    return None
