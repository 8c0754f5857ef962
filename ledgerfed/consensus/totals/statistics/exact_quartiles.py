"""Exact quartiles under rules 8, of the columns of Table 1 that hold whole numbers, halves or tenths.

Rules:
- they are of type 7 of Hyndman and Fan, as R and pandas have them;
- one more sum counts each possible value in those bins that hold a quartile and have several values;
- a column for which that would take more than `MOST_VALUES` counts a group keeps its estimates.
"""

from __future__ import annotations

from collections.abc import Generator, Mapping, Sequence
from dataclasses import dataclass
from itertools import accumulate, pairwise
from math import isqrt
from typing import Final

from ledgerfed.consensus.totals.statistics.figures import Table, figure, pieces
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.statistics.analysis_plan import MILLION, Variable
from ledgerfed.protocol.totals import COUNT, Ask, Quantity

GRIDS: Final = (MILLION, MILLION // 2, MILLION // 10)
"""The steps, in millionths, whose multiples a column may hold."""
MOST_VALUES: Final = 36

_Counts = Sequence[Sequence[int]]


@dataclass(frozen=True, slots=True)
class Score:
    """The column at `place`: the `counts` of its bins by group, and the `values` of those with a quartile."""

    place: int
    counts: _Counts
    values: Mapping[int, range]

    @classmethod
    def of(cls, place: int, variable: Variable, counts: _Counts, off_grids: Sequence[int]) -> Score | None:
        """Return a numeric column, if it gets exact quartiles; `off_grids` are its rows off each grid."""
        if 0 not in off_grids:
            return None
        step, edges = GRIDS[off_grids.index(0)], [*variable.edges[:-1], variable.edges[-1] + 1]
        spans = [(-(-start // step), -(-end // step)) for start, end in pairwise(edges)]
        needed = sorted({_position(own, rank) for own in counts for rank in ranks_of_quartiles(sum(own))})
        sizes = [spans[at][1] - spans[at][0] for at in needed]
        if 0 in sizes or sum(size for size in sizes if size > 1) > MOST_VALUES:
            return None
        return cls(
            place, counts, {at: range(spans[at][0] * step, spans[at][1] * step, step) for at in needed}
        )

    @property
    def asked(self) -> list[int]:
        """The values whose rows are still to be counted."""
        return [value for values in self.values.values() if len(values) > 1 for value in values]

    def quartiles(self, counted: Mapping[int, Sequence[int]]) -> list[list[str] | None] | None:
        """Return each group's, from its rows with each asked value; None if these contradict the bins."""
        found: list[list[str] | None] = []
        for group, counts in enumerate(self.counts):
            within = {
                at: [counted[value][group] for value in values] if len(values) > 1 else [counts[at]]
                for at, values in self.values.items()
            }
            if any(min(own) < 0 or sum(own) != counts[at] for at, own in within.items()):
                return None
            ordered = []
            for rank in ranks_of_quartiles(rows := sum(counts)):
                at = _position(counts, rank)
                ordered.append(self.values[at][_position(within[at], rank - sum(counts[:at]))])
            found.append(between_ranks(ordered, rows))
        return found


def exact_quartiles(
    scores: Sequence[Score], index: int, groups: int
) -> Generator[Ask, Reply, dict[int, Table] | None]:
    """Return the keys that the columns gain, by place; None if the counts contradict each other."""
    asked = [(score.place, value) for score in scores for value in score.asked]
    totals: Sequence[int] = ()
    if asked:
        quantity = Quantity(COUNT, len(asked) * groups, isqrt(len(scores)) + 1)
        reply = yield Ask(index, "values", (quantity,), tuple(str(one) for pair in asked for one in pair))
        (totals,) = reply.values
    counted = {pair: [*own, sum(own)] for pair, own in zip(asked, pieces(totals, groups), strict=True)}
    found = {
        score.place: score.quartiles({value: counted[score.place, value] for value in score.asked})
        for score in scores
    }
    if None in found.values():
        return None
    return {place: {"quartiles": own, "is_exact": True} for place, own in found.items()}


def between_ranks(values: Sequence[int], rows: int) -> list[str] | None:
    """Return the quartiles of so many rows, from the millionths at their `ranks_of_quartiles`."""
    pairs = zip(pieces(values, 2), ((rows - 1) * quarters % 4 for quarters in (1, 2, 3)), strict=False)
    return [figure(4 * low + share * (high - low), 4 * MILLION) for (low, high), share in pairs] or None


def ranks_of_quartiles(rows: int) -> list[int]:
    """Return the two ranks, from 0, between which each quartile lies."""
    return [((rows - 1) * quarters + up) // 4 for quarters in (1, 2, 3) for up in (0, 3) if rows]


def _position(counts: Sequence[int], rank: int) -> int:
    return sum(reached <= rank for reached in accumulate(counts))
