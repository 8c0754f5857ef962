"""A sequential test for a change in a risk model's calibration: the Shiryaev-Roberts statistic.

Rules:
- without drift, one calibration intercept (for each interval of a horizon) and one slope fit all periods.
  They are unknown and integrated out, so a model that was always miscalibrated has not drifted, and a small
  baseline gives little evidence;
- the evidence is a weighted sum of likelihood ratios, over the kinds of `Change` and the periods at which
  one may have begun. Each ratio is in the normal approximation of the efficient score;
- the weights of a year of weekly periods sum to 1. By Ville's inequality, the evidence of that year then
  exceeds x with a probability of about 1/x at most, however often one looks;
- the changes have fixed sizes. One of less than half that size loses evidence with more cases, so a large
  site is not warned of a trifle.
"""

from __future__ import annotations

from dataclasses import replace
from enum import StrEnum
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import Codes
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.likelihood import RiskRows

ODDS_FACTOR: Final = 1.7
SLOPE_LOSS: Final = 0.6
FIRST_WEIGHT: Final = 0.7
"""The weight of a change right after the fit, where a model leaves the data that it was made on."""
LATER_WEIGHT: Final = (1 - FIRST_WEIGHT) / 51
INTERCEPT_PRECISION: Final = 0.25
SLOPE_PRECISION: Final = 2.0
"""Weak normal priors about perfect calibration, which keep a fit on few events finite."""
FARTHEST: Final = 4.0
"""Log odds are cut at this distance from their mean, so that no single case decides on the slope."""
MOST_STEPS: Final = 50


class Change(StrEnum):
    """How later outcomes differ from earlier ones."""

    MORE_EVENTS = "events have become more frequent at the same predicted risk"
    FEWER_EVENTS = "events have become rarer at the same predicted risk"
    FLATTER = "its risks tell events from non-events less well than before"


def log_evidence(cohort: Cohort, log_odds: Floats, periods: Codes) -> dict[Change, Floats]:
    """Return the logarithm of each change's part of the evidence, for a start at each period from 1.

    `log_odds` [n, K] are the model's, and `periods` [n] ascend with time from the baseline's 0.
    """
    score = log_odds.mean(1)
    rows = RiskRows.of(score[:, None], cohort.y, cohort.followed, log_odds.shape[1])
    weights = rows.residuals(log_odds)[1].sum(1) + np.finfo(float).eps
    rows = replace(rows, X=np.clip(rows.X - np.average(score, weights=weights), -FARTHEST, FARTHEST))
    prior = np.diag([SLOPE_PRECISION, *[INTERCEPT_PRECISION] * (rows.width - 1)])
    correction = _recalibrate(rows, log_odds, prior)
    residuals, weights = rows.residuals(log_odds + rows.log_odds(correction))
    covariance = np.linalg.inv(rows.information(weights) + prior)
    effect = _design_effect(cohort, residuals.sum(1))

    slope, *_, intercept = np.eye(rows.width)
    centre = np.average(rows.X[:, 0], weights=weights.sum(1) + np.finfo(float).eps)
    shifts = {
        Change.MORE_EVENTS: np.log(ODDS_FACTOR) * intercept,
        Change.FEWER_EVENTS: -np.log(ODDS_FACTOR) * intercept,
        Change.FLATTER: -SLOPE_LOSS * max(1.0, 1 + correction[0]) * (slope - centre * intercept),
    }
    start_weights = np.r_[FIRST_WEIGHT, np.full(periods.max() - 1, LATER_WEIGHT)] / len(Change)

    def from_each_start(values: Floats) -> Floats:
        return np.cumsum(np.bincount(periods, values)[:0:-1], dtype=np.float64)[::-1]

    evidence = {}
    for change, shift in shifts.items():
        move = rows.log_odds(shift)
        scores = from_each_start((residuals * move).sum(1))
        information = from_each_start((weights * move**2).sum(1))
        cross = np.column_stack([*map(from_each_start, rows.by_case(weights * move).T)])
        variances = information - np.sum(cross @ covariance * cross, 1)
        log_ratios = (scores - variances / 2) / effect
        evidence[change] = np.log(start_weights) + log_ratios
    return evidence


def _recalibrate(rows: RiskRows, log_odds: Floats, prior: Floats) -> Floats:
    """Return the coefficients that fit the rows beside the `log_odds`, by damped Newton steps."""

    def loss(theta: Floats) -> float:
        return float(rows.losses(log_odds + rows.log_odds(theta)).sum() + theta @ prior @ theta / 2)

    theta = np.zeros(rows.width)
    for _ in range(MOST_STEPS):
        residuals, weights = rows.residuals(log_odds + rows.log_odds(theta))
        step = np.linalg.solve(rows.information(weights) + prior, rows.summed(residuals) - prior @ theta)
        before = loss(theta)
        while loss(theta + step) > before + 1e-6:
            step /= 2
        theta += step
        if np.abs(step).max() < 1e-5:
            break
    return theta


def _design_effect(cohort: Cohort, residuals: Floats) -> float:
    """Return how many cases count as one, since those of a unit err alike.

    A few units cannot show that in their `residuals` [n]. So it is at least the mean length of a unit's runs
    of events: in an event log, so many overlapping cases share one event.
    """
    if cohort.error_groups == len(cohort):
        return 1.0
    by_unit = np.bincount(cohort.error_group, residuals)
    order = np.lexsort((cohort.cases.times, cohort.unit))
    is_event, unit = cohort.y[order] == 1, cohort.unit[order]
    runs = cohort.events - int(np.sum(is_event[1:] & is_event[:-1] & (unit[1:] == unit[:-1])))
    between = float(by_unit @ by_unit) / max(float(residuals @ residuals), float(np.finfo(float).tiny))
    return max(1.0, between, cohort.events / max(runs, 1))
