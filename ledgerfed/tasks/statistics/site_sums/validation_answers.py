"""A site's answer to each question of a validation (`consensus.totals.statistics.validation`)."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from math import ceil
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.figures import pieces
from ledgerfed.consensus.totals.statistics.named_sites import SITES
from ledgerfed.consensus.totals.statistics.validation.heterogeneity import MOMENT_BOUND
from ledgerfed.consensus.totals.statistics.validation.questions import Step, unpack
from ledgerfed.consensus.totals.statistics.validation.ranks import POSITIONS
from ledgerfed.consensus.totals.statistics.validation.strata import COUNTS, is_robust, strata_of
from ledgerfed.data.modalities.patients.patient_counts import count_patients
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.protocol.totals import Ask
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.counts import Sums, upper_triangle
from ledgerfed.tasks.statistics.site_sums.fit_answers import read_reals
from ledgerfed.tasks.statistics.site_sums.named_answers import fill_slots, validation_estimates
from ledgerfed.tasks.statistics.site_sums.site_performance import Estimate, site_performance, sum_pairs
from ledgerfed.tasks.statistics.site_sums.validation_cases import SMALLEST_RISK, StratumRows, ValidationCases
from ledgerfed.tasks.statistics.site_sums.validation_weights import HEAVY_WEIGHT

_LARGEST_COUNT: Final = 1 << 30
"""A count must stay below 2^31, which the squares of extreme weights could pass."""

_Arguments = Sequence[Sequence[int]]
_LISTS_OF_SCORE: Final = 3
"""Placements take so many arguments for each score: its cells, its bins' edges, and the outcomes' shares."""
_CELL_FIELDS: Final = 3
"""Each of those cells has its start, its width and its pooled rows."""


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
        # A question of weights changes the cases of its stratum for the later questions of this ask.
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
            loss, scores, information = cases.derivatives(read_reals(arguments[0]))
            derivatives = [loss, *scores.sum(axis=1), *upper_triangle(information)]
            if self._is_robust:
                return [derivatives, upper_triangle(scores @ scores.T)]
            return [derivatives]
        if step == Step.PAIRED_SITES:
            return [[int(cases.count_patients(0) > 0 and cases.count_patients(1) > 0)]]
        if step == Step.PAIRS:
            return sum_pairs(cases, pooled_rows=arguments[0][0])
        if step in _ANSWERS_FROM_CASES:
            return _ANSWERS_FROM_CASES[step](cases, arguments)
        return self._answer_heterogeneity(step, arguments)

    def _answer_heterogeneity(self, step: Step, arguments: _Arguments) -> Sums:
        measure = arguments[0][0]
        unit = read_reals(arguments[1])[0]
        value, precision = self._scale_estimate(measure, unit)
        if step == Step.ESTIMATING:
            return [[int(precision > 0)]]
        if step == Step.MOMENTS:
            return [_list_moments(value, precision)]
        (tau2,) = read_reals(arguments[2])
        weight = precision * (1 + tau2) / (1 + precision * tau2)
        return [[weight, weight * value]]

    def _scale_estimate(self, measure: int, unit: float) -> tuple[float, float]:
        """Return the site's estimate and its precision in that unit; both are 0 if it has no usable one."""
        estimate = self.own_estimates[measure]
        if estimate is None:
            return 0.0, 0.0
        value = estimate[0] / unit
        precision = unit * unit / estimate[1]
        # An estimate whose moments would exceed the site's bound counts as none.
        bound = MOMENT_BOUND * len(self._strata[0].own_cases)
        if np.linalg.norm([1, value, *_list_moments(value, precision)]) > bound:
            return 0.0, 0.0
        return value, precision


def _list_moments(value: float, precision: float) -> list[float]:
    return [precision, precision**2, precision * value, precision * value**2]


def _answer_totals(cases: ValidationCases, _: _Arguments) -> Sums:
    weights, risk, logits = cases.weights, cases.risk, cases.logits
    squared_weights = float((cases.sum_by_patient(np.ones(len(cases))) ** 2).sum())
    counts = {
        "rows": len(cases),
        "patients": count_patients(cases.patient),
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


def _answer_histogram(cases: ValidationCases, arguments: _Arguments) -> Sums:
    (score, width, parts), starts = arguments
    edges = np.add.outer(starts, width * np.arange(parts + 1))
    rows_below = np.searchsorted(np.sort(cases.positions[score]), edges)
    return [np.diff(rows_below).ravel().tolist()]


def _answer_bins(cases: ValidationCases, arguments: _Arguments) -> Sums:
    (score,), edges = arguments
    place = np.searchsorted(edges, cases.positions[score], side="right")
    sums = _count_outcomes(cases, place, len(edges) + 1)
    if score == 0:  # only the risk gives expected events
        sums.append(np.bincount(place, cases.risk, len(edges) + 1).tolist())
    return sums


def _count_outcomes(cases: ValidationCases, place: NDArray[np.intp], cells: int) -> Sums:
    """Return by cell the rows and the patients with and without an event, and then their weights."""
    counts = np.bincount(place, minlength=cells).tolist()
    weights: list[float] = []
    for outcome in (1, 0):
        counts += [cases.count_patients(outcome, place == cell) for cell in range(cells)]
        weights += np.bincount(place, cases.weights * (cases.y == outcome), cells).tolist()
    return [counts, weights]


def _answer_placements(cases: ValidationCases, arguments: _Arguments) -> Sums:
    """Return for each score the total placement of the events, and that of the non-events."""
    by_score = zip(cases.positions, pieces(arguments, _LISTS_OF_SCORE), strict=False)
    placements = np.array([_compute_placements(cases, positions, bins) for positions, bins in by_score])
    outcomes = np.column_stack([cases.y, 1 - cases.y])
    return [((placements * cases.weights) @ outcomes).ravel().tolist()]


def _answer_squares(cases: ValidationCases, arguments: _Arguments) -> Sums:
    """Return the sums of squares behind the variances of the observed risk, Brier score and AUROCs."""
    observed, brier, *means = read_reals(arguments[0])
    by_score = zip(cases.positions, pieces(arguments[1:], _LISTS_OF_SCORE), pieces(means, 2), strict=True)
    deviations = []
    for positions, bins, (of_events, of_non_events) in by_score:
        mean_placement = np.where(cases.y == 1, of_events, of_non_events)
        deviations.append(_compute_placements(cases, positions, bins) - mean_placement)
    if len(deviations) > 1:  # for the gain of the risk over the existing score
        deviations.append(deviations[0] - deviations[1])

    # DeLong's variance divides each outcome's squares by m (m - 1), for its m rows. One sum holds both
    # outcomes, and is divided as if all its squares were of the rarer one.
    cells = arguments[1]
    pooled_rows = sum(cells[_CELL_FIELDS - 1 :: _CELL_FIELDS])
    same_outcome = pooled_rows * np.where(cases.y == 1, observed, 1 - observed)
    rarer_outcome = pooled_rows * min(observed, 1 - observed)
    scale = np.sqrt(rarer_outcome * (rarer_outcome - 1) / (same_outcome * (same_outcome - 1)))

    influences = [cases.y - observed, (cases.y - cases.risk) ** 2 - brier]
    influences += [deviation * scale for deviation in deviations]
    return [[float((cases.sum_by_patient(influence) ** 2).sum()) for influence in influences]]


def _compute_placements(
    cases: ValidationCases, positions: NDArray[np.int64], arguments: _Arguments
) -> Floats:
    """Return each case's placement [n] among the pooled rows of the other outcome."""
    cells, edges, shares = arguments

    # 1. A case's pooled rank is interpolated within its cell.
    start, width, rows = np.reshape(cells, (-1, _CELL_FIELDS)).T
    knots = np.column_stack([start, start + width]).ravel()
    ranks_at_knots = np.column_stack([rows.cumsum() - rows, rows.cumsum()]).ravel()
    ranks = np.interp(_centre_ties(positions, start, width), knots, ranks_at_knots)

    # 2. Outcomes are opened only by bin, so their shares below that rank are interpolated within its bin.
    ranks_at_edges = np.interp([0, *edges, POSITIONS], knots, ranks_at_knots)
    event_shares, non_event_shares = read_reals(shares).reshape(2, -1)
    events_below = np.interp(ranks, ranks_at_edges, [0, *event_shares.cumsum()])
    non_events_below = np.interp(ranks, ranks_at_edges, [0, *non_event_shares.cumsum()])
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


_ANSWERS_FROM_CASES: Final = {
    Step.TOTALS: _answer_totals,
    Step.HISTOGRAM: _answer_histogram,
    Step.BINS: _answer_bins,
    Step.PLACEMENTS: _answer_placements,
    Step.SQUARES: _answer_squares,
}
