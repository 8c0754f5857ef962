"""The AUROC and the Brier score with their variances, and the outcomes by bin and by threshold.

Outcomes are opened only by bin. A row's *placement* is the share of the other outcome's rows that it is
rightly ordered against, interpolated within its bin by its pooled rank. Within a bin, the Mann-Whitney
statistic is 1/2 plus the difference of the two outcomes' mean ranks. So the AUROC is the sum of their mean
placements less the AUROC of the bins, and it is as exact as the ranks are. The placements' squares give its
variance (DeLong, DeLong and Clarke-Pearson 1988).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import accumulate
from typing import Final

from ledgerfed.consensus.totals.statistics.figures import (
    Table,
    figure,
    pieces,
)
from ledgerfed.consensus.totals.statistics.linear import ONE, Vector, inner, over, times
from ledgerfed.consensus.totals.statistics.validation.questions import (
    Computation,
    InconsistentTotalsError,
    Question,
    Step,
    real_argument,
    run_together,
)
from ledgerfed.consensus.totals.statistics.validation.ranks import Cell, bin_edges, find_distribution
from ledgerfed.consensus.totals.statistics.validation.strata import (
    Sample,
    estimate_of,
)
from ledgerfed.protocol.totals import COUNT, REAL, Quantity

_COMMONEST: Final = 5
"""A table has the rows of so many of a score's fullest cells, which show whether it has few values."""
SQUARES_BOUND: Final = 16
"""Bounds a row's five squared deviations; that of a difference of placements can reach 4."""


@dataclass(frozen=True, slots=True)
class _BinnedScore:
    """A score's distribution, its bins, and the share of the events and of the non-events in each bin."""

    cells: Sequence[Cell]
    edges: Vector
    bins: list[Table]
    events: Vector
    non_events: Vector

    @property
    def auroc(self) -> int:
        """The AUROC if all rows of a bin were tied."""
        up_to = zip(accumulate(self.non_events), self.non_events, strict=True)
        return inner(self.events, [total - share // 2 for total, share in up_to])

    def arguments(self) -> list[Vector]:
        """Return what a site needs to place its rows."""
        cells = [number for cell in self.cells for number in (cell.start, cell.width, cell.rows)]
        return [cells, self.edges, real_argument(*self.events, *self.non_events)]


def measure_performance(sample: Sample, scores: int) -> Computation[Table]:
    """Return a stratum's observed share, Brier score and AUROCs, and each score's bins and fullest cells."""
    binned: list[_BinnedScore] = yield from run_together(
        *(_bin_score(sample, score) for score in range(scores))
    )
    arguments = [argument for score in binned for argument in score.arguments()]
    ((totals,),) = yield [
        Question(Step.PLACEMENTS, sample.stratum, (Quantity(REAL, 2 * scores, 2),), arguments)
    ]
    events, non_events = sample.rows * sample.observed, sample.rows * (ONE - sample.observed)
    means: list[int] = []
    areas = []
    for score, (of_events, of_non_events) in zip(binned, pieces(totals, 2), strict=True):
        own_means = within_unit(over(of_events, events)), within_unit(over(of_non_events, non_events))
        means += own_means
        areas.append(within_unit(sum(own_means) - score.auroc))

    # Deviations of the outcome, of the squared error, of each score's placement, and of their difference.
    squares = Quantity(REAL, 2 * scores + 1, SQUARES_BOUND * sample.weight_bound)
    centres = real_argument(sample.observed, within_unit(sample.brier), *means)
    question = Question(Step.SQUARES, sample.stratum, (squares,), [centres, *arguments])
    (((of_outcome, of_error, *of_placements),),) = yield [question]
    rarer = min(
        events, non_events
    )  # sites multiply DeLong's terms by rarer * (rarer - 1), to keep their digits
    variances = [over(total, times(rarer, rarer - ONE)) for total in of_placements]
    pairs = sample.rows * (sample.rows - 1)
    return {
        "observed": estimate_of(sample.observed, of_outcome // pairs),
        "brier": estimate_of(sample.brier, of_error // pairs),
        "auroc": estimate_of(areas[0], variances[0]),
        "against": estimate_of(areas[1], variances[1]) if scores > 1 else None,
        "gain": estimate_of(areas[0] - areas[1], variances[2]) if scores > 1 else None,
        "bins": binned[0].bins,
        "against_bins": binned[1].bins if scores > 1 else None,
        "commonest": [
            sorted((cell.rows for cell in score.cells), reverse=True)[:_COMMONEST] for score in binned
        ],
    }


def count_bands(sample: Sample, risks: int, thresholds: int) -> Computation[Table]:
    """Return a stratum's key `bands`: for so many risks, the outcomes between the thresholds."""
    quantities = _outcome_quantities(thresholds + 1)
    answers = yield [Question(Step.BANDS, sample.stratum, quantities, [[score]]) for score in range(risks)]
    return {"bands": [_outcome_cells(sample, counts, weights) for counts, weights in answers]}


def _bin_score(sample: Sample, score: int) -> Computation[_BinnedScore]:
    cells = yield from find_distribution(sample, score)
    edges = bin_edges(cells)
    quantities = _outcome_quantities(len(edges) + 1)
    if score == 0:
        quantities += (Quantity(REAL, len(edges) + 1),)
    ((counts, weights, *risks),) = yield [Question(Step.BINS, sample.stratum, quantities, [[score], edges])]
    bins = _outcome_cells(sample, counts, weights)
    if risks:
        bins = [cell | {"expected": figure(total, ONE)} for cell, total in zip(bins, risks[0], strict=True)]
    events, non_events = ([over(weight, sum(own)) for weight in own] for own in pieces(weights, len(bins)))
    return _BinnedScore(cells, edges, bins, events, non_events)


def within_unit(share: int) -> int:
    return min(max(share, 0), ONE)


def _outcome_quantities(cells: int) -> tuple[Quantity, ...]:
    return Quantity(COUNT, 3 * cells, 2), Quantity(REAL, 2 * cells, 2)


def _outcome_cells(sample: Sample, counts: Vector, weights: Vector) -> list[Table]:
    size = len(counts) // 3
    rows, events, non_events = pieces(counts, size)
    of_events, of_non_events = pieces(weights, size)
    if sum(rows) != sample.rows or min(weights) < 0 or not (any(of_events) and any(of_non_events)):
        raise InconsistentTotalsError("the outcomes by risk do not add up to the stratum's")
    return [
        {
            "rows": rows[at],
            "events": events[at],
            "non_events": non_events[at],
            "event_weight": figure(of_events[at], ONE),
            "non_event_weight": figure(of_non_events[at], ONE),
        }
        for at in range(size)
    ]
