"""Finds the quartiles of Table 1 by splitting the bins that hold them, from rules 9 on.

Rules:
- they are of type 7 of Hyndman and Fan, as R and pandas have them;
- a cell is split at round numbers, and the rows at its very start are counted apart. So a value that many
  rows have, or one with few digits, is found exactly;
- a cell is narrow enough at a 2,000th of its values, and at a 200th of the column's SD;
- from rules 10 on, all of a group's cells are split while at most three have rows. So a release knows,
  whatever the range, whether the mean and the SD give their counts away.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Iterable, Mapping, Sequence
from itertools import accumulate, count, islice, pairwise
from math import isqrt
from typing import Final, NamedTuple

from ledgerfed.consensus.totals.statistics.exact_quartiles import between_ranks, ranks_of_quartiles
from ledgerfed.consensus.totals.statistics.figures import Table
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.statistics.analysis_plan import Variable
from ledgerfed.protocol.totals import COUNT, Ask, Quantity
from ledgerfed.protocol.versions import Rules

MOST_CELLS: Final = 256
"""So many cells are split in one sum."""
MOST_PARTS: Final = 11
FEW_VALUES: Final = 3
"""A size, a mean and an SD are three equations, and so give the counts of three values."""
_NARROW: Final = 2000


class Cell(NamedTuple):
    """A `column`'s values from `start` up to `end`, in millionths. The group after the last is all."""

    column: int
    group: int
    start: int
    end: int

    @property
    def cuts(self) -> list[int]:
        """The ends of its parts."""
        steps = (digit * 10**power for power in count() for digit in (1, 2, 5))
        step = next(step for step in steps if (self.end - 1) // step - self.start // step < MOST_PARTS - 1)
        inner = range((self.start // step + 1) * step, self.end, step)
        return sorted({self.start, self.start + 1, *inner, self.end})


_Tally = dict[Cell, int]
"""The rows in each cell of a column and group that has any, in ascending order."""


def searched_quartiles(
    variables: Mapping[int, Variable], columns: Sequence[Table], index: int, rules: Rules
) -> Generator[Ask, Reply, dict[int, Table] | None]:
    """Return the keys that the numeric columns gain, by position; None if counts contradict each other."""
    tallies = {
        (at, group): _tally(at, group, [*variable.edges[:-1], variable.edges[-1] + 1], counts)
        for at, variable in variables.items()
        for group, counts in enumerate(_distinct(columns[at]["counts"]))
    }
    spreads = {at: _sd(columns[at]["variance"][-1]) for at in variables}
    while wide := _cells_to_split(tallies.values(), spreads, rules):
        size = sum(len(cell.cuts) - 1 for cell in wide)
        numbers = tuple(str(number) for cell in wide for number in cell)
        reply = yield Ask(index, "parts", (Quantity(COUNT, size, isqrt(2 * len(variables)) + 1),), numbers)
        totals = iter(reply.values[0])
        for cell in wide:
            tally, counts = tallies[cell.column, cell.group], [*islice(totals, len(cell.cuts) - 1)]
            if min(counts) < 0 or sum(counts) != tally.pop(cell):
                return None
            tally |= _tally(cell.column, cell.group, cell.cuts, counts)
            tallies[cell.column, cell.group] = dict(sorted(tally.items()))
    gained: dict[int, Table] = {}
    for at in variables:
        by_group = [tallies.get((at, group), tallies[at, 0]) for group in range(len(columns[at]["counts"]))]
        gained[at] = {"quartiles": [*map(_quartiles, by_group)], "is_exact": True}
        if rules.counts_distinct_values:
            gained[at]["fine_counts"] = [[*tally.values()] for tally in by_group]
    return gained


def _cells_to_split(tallies: Iterable[_Tally], spreads: Mapping[int, int], rules: Rules) -> list[Cell]:
    cells: set[Cell] = set()
    for tally in tallies:
        has_few_values = rules.counts_distinct_values and len(tally) <= FEW_VALUES
        cells.update(tally if has_few_values else _cells_of_quartiles(tally))
    return sorted(cell for cell in cells if _is_wide(cell, spreads))[:MOST_CELLS]


def _distinct(by_group: Sequence[Sequence[int]]) -> Sequence[Sequence[int]]:
    """Return the groups and their sum, unless that is the only group again."""
    return by_group[:1] if len(by_group) == 2 else by_group


def _tally(column: int, group: int, cuts: Sequence[int], counts: Sequence[int]) -> _Tally:
    tally = Counter[Cell]()  # the bins of a very short range can coincide
    for (start, end), rows in zip(pairwise(cuts), counts, strict=True):
        tally[Cell(column, group, start, end)] += rows
    return dict(+tally)


def _cells_of_quartiles(tally: _Tally) -> list[Cell]:
    cells, reached = [*tally], [*accumulate(tally.values())]
    ranks = ranks_of_quartiles(sum(tally.values()))
    return [cells[sum(rows <= rank for rows in reached)] for rank in ranks]


def _sd(variance: str | None) -> int:
    """Return the root of a figure in millionths."""
    digits, exponent = map(int, (variance or "0e0").split("e"))
    return isqrt(digits * 10 ** max(0, exponent + 12) // 10 ** max(0, -exponent - 12))


def _is_wide(cell: Cell, spreads: Mapping[int, int]) -> bool:
    scale = min(abs(cell.start), abs(cell.end), 10 * spreads[cell.column])
    return cell.end - cell.start > max(1, scale // _NARROW)


def _quartiles(tally: _Tally) -> list[str] | None:
    return between_ranks([cell.start for cell in _cells_of_quartiles(tally)], sum(tally.values()))
