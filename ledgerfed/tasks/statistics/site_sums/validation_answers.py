"""A site's answer to each question of a validation (`consensus.totals.statistics.validation`).

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property, partial
from math import ceil
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.quantities import UNIT_BITS
from ledgerfed.consensus.totals.statistics.figures import pieces
from ledgerfed.consensus.totals.statistics.named_sites import SITES
from ledgerfed.consensus.totals.statistics.validation.heterogeneity import MOMENT_BOUND
from ledgerfed.consensus.totals.statistics.validation.questions import Step, unpack
from ledgerfed.consensus.totals.statistics.validation.ranks import POSITIONS
from ledgerfed.consensus.totals.statistics.validation.strata import (
    COUNTS,
    is_robust,
    strata_of,
)
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.protocol.totals import Ask
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.counts import Sums, triangle
from ledgerfed.tasks.statistics.site_sums.named_answers import fill_slots, validation_estimates
from ledgerfed.tasks.statistics.site_sums.site_performance import Estimate, site_performance
from ledgerfed.tasks.statistics.site_sums.validation_cases import SMALLEST_RISK, StratumRows, ValidationCases
from ledgerfed.tasks.statistics.site_sums.validation_weights import HEAVY_WEIGHT

_LARGEST_COUNT: Final = 1 << 30
"""A count must stay below 2^31, which the squares of extreme weights could pass."""

_Arguments = Sequence[Sequence[int]]


class ValidationAnswers:
    """Holds a site's cases in each stratum; its `rows` have passed the filters."""

    def __init__(self, plan: AnalysisPlan, analysis: Validation, rows: Rows) -> None:
        self._strata = [StratumRows(plan, analysis, stratum, rows) for stratum in strata_of(plan, analysis)]
        self._thresholds = np.array(analysis.thresholds) / MILLION
        self._is_robust = is_robust(plan, analysis)
        self._min_cell = plan.min_cell

    @cached_property
    def own_estimates(self) -> list[Estimate | None]:
        """The site's estimate of each measure of heterogeneity, always with its own weights."""
        return site_performance(self._strata[0].own_cases, robust=self._is_robust)

    def answer(self, ask: Ask) -> Sums:
        """Return the sums for each quantity of an ask."""
        if ask.step == SITES:
            asked = [self.own_estimates[int(measure)] for measure in ask.numbers]
            estimates = validation_estimates(asked, self._strata[0].own_cases, self._min_cell)
            return fill_slots(estimates, ask.quantities)
        sums: Sums = []
        cases = [stratum.own_cases for stratum in self._strata]
        for step, stratum, arguments in unpack(ask):
            if step == Step.FOLLOW_UP:
                sums.append(self._strata[stratum].outcomes.follow_up_counts())
            elif step == Step.LIFE_TABLE:
                sums.append(self._strata[stratum].outcomes.life_table())
            elif step == Step.WEIGHTS:
                cases[stratum] = self._strata[stratum].pooled_cases(arguments[0])
            else:
                sums += self._answer_question(step, cases[stratum], arguments)
        return sums

    def _answer_question(self, step: Step, cases: ValidationCases, arguments: _Arguments) -> Sums:
        if step == Step.BANDS:
            ((score,),) = arguments
            band = np.searchsorted(self._thresholds, cases.scores[score], side="right")
            return _count_outcomes(cases, band, len(self._thresholds) + 1)
        if step == Step.DERIVATIVES:
            loss, scores, information = cases.derivatives(_reals(arguments[0]))
            derivatives = [loss, *scores.sum(axis=1), *triangle(information)]
            return [derivatives, triangle(scores @ scores.T)] if self._is_robust else [derivatives]
        if step in _OF_CASES:
            return _OF_CASES[step](cases, arguments)
        return self._compare(step, arguments)

    def _compare(self, step: Step, arguments: _Arguments) -> Sums:
        value, precision = self._scaled_estimate(arguments[0][0], _reals(arguments[1])[0])
        if step == Step.ESTIMATING:
            return [[int(precision > 0)]]
        if step == Step.MOMENTS:
            return [_moments(value, precision)]
        (tau2,) = _reals(arguments[2])
        weight = precision * (1 + tau2) / (1 + precision * tau2)
        return [[weight, weight * value]]

    def _scaled_estimate(self, measure: int, unit: float) -> tuple[float, float]:
        """Return the site's estimate and its precision in that unit; both are 0 if it has no usable one."""
        if (estimate := self.own_estimates[measure]) is None:
            return 0.0, 0.0
        value, precision = estimate[0] / unit, unit * unit / estimate[1]
        if np.linalg.norm([1, value, *_moments(value, precision)]) > MOMENT_BOUND * len(
            self._strata[0].own_cases
        ):
            return 0.0, 0.0
        return value, precision


def _moments(value: float, precision: float) -> list[float]:
    return [precision, precision**2, precision * value, precision * value**2]


def _totals(cases: ValidationCases, _: _Arguments) -> Sums:
    weights, risk, logits = cases.weights, cases.risk, cases.logits
    squared_weights = float((cases.sum_by_patient(np.ones(len(cases))) ** 2).sum())
    counts = {
        "rows": len(cases),
        "patients": len(np.unique(cases.patient)),
        "members": int(len(cases) > 0),
        "events": cases.count_patients(1),
        "non_events": cases.count_patients(0),
        "censored": int((weights == 0).sum()),
        "unfollowed": cases.unfollowed,
        "heavy": int((weights > HEAVY_WEIGHT).sum()),
        "clipped": int((np.minimum(risk, 1 - risk) < SMALLEST_RISK).sum()),
        "left_out": cases.left_out,
        "weight_bound": min(ceil(squared_weights / max(1, len(cases))), _LARGEST_COUNT),
    }
    return [
        [counts[name] for name in COUNTS],
        [float(weights @ cases.y), float(risk.sum()), float(weights @ (cases.y - risk) ** 2)],
        [float(weights @ logits), float(weights @ logits**2)],
    ]


def _histogram(cases: ValidationCases, arguments: _Arguments) -> Sums:
    (score, width, parts), starts = arguments
    edges = np.add.outer(starts, width * np.arange(parts + 1))
    return [np.diff(np.searchsorted(np.sort(cases.positions[score]), edges)).ravel().tolist()]


def _bins(cases: ValidationCases, arguments: _Arguments) -> Sums:
    (score,), edges = arguments
    place = np.searchsorted(edges, cases.positions[score], side="right")
    sums = _count_outcomes(cases, place, len(edges) + 1)
    if score == 0:
        sums.append(np.bincount(place, cases.risk, len(edges) + 1).tolist())
    return sums


def _count_outcomes(cases: ValidationCases, place: NDArray[np.intp], cells: int) -> Sums:
    """Return by cell the rows and the patients with and without an event, and then their weights."""
    counts, weights = np.bincount(place, minlength=cells).tolist(), []
    for outcome in (1, 0):
        counts += [cases.count_patients(outcome, place == cell) for cell in range(cells)]
        weights += np.bincount(place, cases.weights * (cases.y == outcome), cells).tolist()
    return [counts, weights]


def _placement_totals(cases: ValidationCases, arguments: _Arguments) -> Sums:
    """Return for each score the total placement of the events, and that of the non-events."""
    placements = np.array([*map(partial(_placements, cases), cases.positions, pieces(arguments, 3))])
    return [((placements * cases.weights) @ np.column_stack([cases.y, 1 - cases.y])).ravel().tolist()]


def _squares(cases: ValidationCases, arguments: _Arguments) -> Sums:
    """Return the sums of squares behind the variances."""
    observed, brier, *means = _reals(arguments[0])
    by_score = zip(cases.positions, pieces(arguments[1:], 3), pieces(means, 2), strict=True)
    deviations = [
        _placements(cases, positions, bins) - np.where(cases.y == 1, of_events, of_non_events)
        for positions, bins, (of_events, of_non_events) in by_score
    ]
    rows = sum(arguments[1][2::3])
    size, rarer = rows * np.where(cases.y == 1, observed, 1 - observed), rows * min(observed, 1 - observed)
    if len(deviations) > 1:
        deviations.append(deviations[0] - deviations[1])
    scale = np.sqrt(rarer * (rarer - 1) / (size * (size - 1)))
    influences = [cases.y - observed, (cases.y - cases.risk) ** 2 - brier]
    influences += (deviation * scale for deviation in deviations)
    return [[float((cases.sum_by_patient(influence) ** 2).sum()) for influence in influences]]


def _placements(cases: ValidationCases, positions: NDArray[np.int64], arguments: _Arguments) -> Floats:
    """Return each case's share of the other outcome's pooled rows that it is rightly ordered against."""
    cells, edges, shares = arguments
    start, width, rows = np.reshape(cells, (-1, 3)).T
    knots = np.column_stack([start, start + width]).ravel()
    ranks_at_knots = np.column_stack([rows.cumsum() - rows, rows.cumsum()]).ravel()
    ranks = np.interp(_centre_ties(positions, start, width), knots, ranks_at_knots)
    ranks_at_edges = np.interp([0, *edges, POSITIONS], knots, ranks_at_knots)
    events_below, non_events_below = (
        np.interp(ranks, ranks_at_edges, [0, *own.cumsum()]) for own in _reals(shares).reshape(2, -1)
    )
    placements: Floats = np.where(cases.y == 1, non_events_below, 1 - events_below)
    return placements


def _centre_ties(positions: NDArray[np.int64], start: NDArray[np.int64], width: NDArray[np.int64]) -> Floats:
    """Return the positions, or the cell's middle where the site has several cases in it and all are tied.

    Such a cell holds one value of a discrete score, which has the middle rank wherever in the cell it lies.
    """
    values, value_of_case, cases = np.unique(positions, return_inverse=True, return_counts=True)
    cell = np.searchsorted(start[1:], values, side="right")
    fills_cell = (cases > 1) & (np.bincount(cell)[cell] == 1)
    centred: Floats = np.where(fills_cell, (start + width / 2)[cell], values + 0.5)[value_of_case]
    return centred


def _reals(numbers: Sequence[int]) -> Floats:
    return np.array([number / (1 << UNIT_BITS) for number in numbers])


_OF_CASES: Final = {
    Step.TOTALS: _totals,
    Step.HISTOGRAM: _histogram,
    Step.BINS: _bins,
    Step.PLACEMENTS: _placement_totals,
    Step.SQUARES: _squares,
}
