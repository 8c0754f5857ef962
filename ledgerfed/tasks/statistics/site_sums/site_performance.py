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
_LONGEST_STEP, _LAST_STEP = 4.0, 1e-8
"""As the root mean square of what a step adds to the log odds."""
_ROUNDING: Final = 1e-12

Estimate = tuple[float, float]
"""A value and its variance."""


def site_performance(cases: ValidationCases, *, robust: bool) -> list[Estimate | None]:
    """Return the logit of the AUROC, the intercept and the slope; None for one that is not finite."""
    if min(cases.count_patients(0), cases.count_patients(1)) < FEWEST_PATIENTS:
        return [None, None, None]
    return [_logit_auroc(cases), *(_calibration(cases, free, robust=robust) for free in (1, 2))]


def _logit_auroc(cases: ValidationCases) -> Estimate | None:
    """Return it with DeLong's variance, by the delta method."""
    rank, is_event = np.unique(cases.risk, return_inverse=True)[1], cases.y == 1
    events, non_events = (np.bincount(rank, cases.weights * own) for own in (cases.y, 1 - cases.y))
    below = (non_events.cumsum() - non_events / 2) / non_events.sum()
    above = 1 - (events.cumsum() - events / 2) / events.sum()
    area = float(events @ below / events.sum())
    size = np.where(is_event, events.sum(), non_events.sum())
    deviations = (np.where(is_event, below[rank], above[rank]) - area) / np.sqrt(size * (size - 1))
    error = float(np.linalg.norm(cases.sum_by_patient(deviations)))
    if error < _ROUNDING:
        return None
    return float(np.log(area / (1 - area))), (error / (area * (1 - area))) ** 2


def _calibration(cases: ValidationCases, free: int, *, robust: bool) -> Estimate | None:
    """Return the last of so many `free` coefficients, by Newton's method with halved steps."""
    best, step, least_loss = np.array([0.0, 1.0]), np.zeros(2), np.inf
    rounding = _ROUNDING * len(cases)
    for _ in range(_MOST_STEPS):
        loss, scores, information = cases.derivatives(best + step)
        if loss > least_loss + rounding:
            step /= 2
            continue
        if np.linalg.eigvalsh(information[:free, :free])[0] < rounding:
            return None
        best, least_loss = best + step, loss
        inverse = np.linalg.inv(information[:free, :free])
        influence = inverse @ scores[:free]
        step[:free] = influence.sum(axis=1)
        length = np.sqrt(np.mean((step[0] + step[1] * cases.logits) ** 2))
        if length < _LAST_STEP:
            variance = float(influence[-1] @ influence[-1] if robust else inverse[-1, -1])
            return (float(best[free - 1]), variance) if variance > 0 else None
        step /= max(1, length / _LONGEST_STEP)
    return None
