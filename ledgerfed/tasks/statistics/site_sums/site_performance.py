"""A site's AUROC, calibration intercept and slope from its own cases alone, for their heterogeneity.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Final

import numpy as np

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


def _estimate_logit_auroc(cases: ValidationCases) -> Estimate | None:
    """Return the logit of the AUROC with DeLong's variance, by the delta method."""
    _, rank = np.unique(cases.risk, return_inverse=True)
    is_event = cases.y == 1
    # These four have an entry for each distinct risk. Ties count half.
    events = np.bincount(rank, cases.weights * cases.y)
    non_events = np.bincount(rank, cases.weights * (1 - cases.y))
    non_events_below = (non_events.cumsum() - non_events / 2) / non_events.sum()
    events_above = 1 - (events.cumsum() - events / 2) / events.sum()
    area = float(events @ non_events_below / events.sum())

    placements = np.where(is_event, non_events_below[rank], events_above[rank])
    outcome_weight = np.where(is_event, events.sum(), non_events.sum())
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
