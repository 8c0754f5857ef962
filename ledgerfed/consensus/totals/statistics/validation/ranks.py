"""The pooled distribution of a score, from histograms without outcomes, and bins of about equal size.

Sites map a score to a position below POSITIONS, in a way that keeps its order. Rules:
1. the first histogram has 64 cells;
2. a cell is split into 16 while it has more than 1/32 of the rows, or than half of those on one side of it:
   rare events can all lie in a tail. A cell with at most 4 rows, or 1/512 of them, is never split;
3. a cell of width 1 holds tied scores;
4. a bin ends once it has 1/20 of the rows, or before a cell that has so many. Towards either end the
   bins halve, down to 1/200 of the rows, for the variance with rare events. A bin has at least 10 rows.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from ledgerfed.consensus.totals.statistics.figures import (
    pieces,
)
from ledgerfed.consensus.totals.statistics.validation.questions import (
    Computation,
    InconsistentTotalsError,
    Question,
    Step,
)
from ledgerfed.consensus.totals.statistics.validation.strata import (
    Sample,
)
from ledgerfed.protocol.totals import COUNT, Quantity

POSITIONS: Final = 1 << 30
_FIRST_PARTS, _LATER_PARTS = 64, 16
_COARSEST, _FINEST, _NEVER_SPLIT = 32, 512, 4
_BINS, _FINEST_BINS, _SMALLEST_BIN = 20, 200, 10


@dataclass(frozen=True, slots=True, order=True)
class Cell:
    """So many `rows` have a position from `start`, and below `start + width`."""

    start: int
    width: int
    rows: int


def find_distribution(sample: Sample, score: int) -> Computation[list[Cell]]:
    """Return the cells that have rows, in ascending order (rules 1 to 3)."""
    cells = coarse = [Cell(0, POSITIONS, sample.rows)]
    parts = _FIRST_PARTS
    while coarse:
        width = coarse[0].width // parts
        arguments = [score, width, parts], [cell.start for cell in coarse]
        quantity = Quantity(COUNT, parts * len(coarse))
        ((counts,),) = yield [Question(Step.HISTOGRAM, sample.stratum, (quantity,), arguments)]
        cells = [*set(cells).difference(coarse)]
        for cell, histogram in zip(coarse, pieces(counts, parts), strict=True):
            if sum(histogram) != cell.rows:
                raise InconsistentTotalsError("the parts of a cell do not add up to it")
            cells += (Cell(cell.start + at * width, width, rows) for at, rows in enumerate(histogram) if rows)
        cells.sort()
        coarse, parts = _too_coarse(cells, sample.rows), _LATER_PARTS
    return cells


def bin_edges(cells: Sequence[Cell]) -> list[int]:
    """Return the position at which each bin but the first begins (rule 4)."""
    rows = remaining = sum(cell.rows for cell in cells)
    edges, filled = [], 0
    for cell in cells:
        before = rows - remaining - filled
        target = max(rows // _FINEST_BINS, min(rows // _BINS, before, remaining))
        if min(filled, remaining) >= _SMALLEST_BIN and max(filled, cell.rows) >= target:
            edges.append(cell.start)
            filled = 0
        filled += cell.rows
        remaining -= cell.rows
    return edges


def _too_coarse(cells: Sequence[Cell], rows: int) -> list[Cell]:
    coarse, below = [], 0
    for cell in cells:
        above = rows - below - cell.rows
        most = max(_NEVER_SPLIT, rows // _FINEST, min(rows // _COARSEST, below // 2, above // 2))
        if cell.rows > most and cell.width > 1:
            coarse.append(cell)
        below += cell.rows
    return coarse
