"""Finds the quartiles of Table 1 by splitting the bins that hold them, from rules 9 on.

Rules:
- they are of type 7 of Hyndman and Fan, as R and pandas have them;
- a cell is split at round numbers, and the rows at its very start are counted apart. So a value that many
  rows have, or one with few digits, is found exactly;
- a cell is narrow enough at a 2,000th of its values, and at a 200th of the column's SD.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Mapping, Sequence
from itertools import count, islice, pairwise
from math import isqrt
from typing import Final, NamedTuple

from ledgerfed.consensus.totals.statistics.exact_quartiles import between_ranks, ranks_of_quartiles
from ledgerfed.consensus.totals.statistics.figures import Table
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.analysis_plan import Variable
from ledgerfed.protocol.totals import COUNT, Ask, Quantity

MOST_CELLS: Final = 256
"""So many cells are split in one sum."""
MOST_PARTS: Final = 11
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


class _Place(NamedTuple):
    """Where a rank is: it is the `rank`-th of the `rows` in a `cell`."""

    cell: Cell
    rows: int
    rank: int


def searched_quartiles(
    variables: Mapping[int, Variable], columns: Sequence[Table], index: int
) -> Generator[Ask, Reply, dict[int, Table] | None]:
    """Return the keys that the numeric columns gain, by position; None if counts contradict each other."""
    places = {
        (at, group, rank): _place(at, group, [*one.edges[:-1], one.edges[-1] + 1], counts, rank)
        for at, one in variables.items()
        for group, counts in enumerate(_distinct(columns[at]["counts"]))
        for rank in ranks_of_quartiles(sum(counts))
    }
    spreads = {at: _sd(columns[at]["variance"][-1]) for at in variables}
    while wide := sorted({one.cell for one in places.values() if _is_wide(one.cell, spreads)})[:MOST_CELLS]:
        size = sum(len(cell.cuts) - 1 for cell in wide)
        numbers = tuple(str(number) for cell in wide for number in cell)
        reply = yield Ask(index, "parts", (Quantity(COUNT, size, isqrt(2 * len(variables)) + 1),), numbers)
        totals = iter(reply.values[0])
        parts = {cell: [*islice(totals, len(cell.cuts) - 1)] for cell in wide}
        for key, (cell, rows, rank) in places.items():
            if (counts := parts.get(cell)) is not None:
                if min(counts) < 0 or sum(counts) != rows:
                    return None
                places[key] = _place(cell.column, cell.group, cell.cuts, counts, rank)
    return {
        at: {"quartiles": [*_quartiles(at, columns[at]["counts"], places)], "is_exact": True}
        for at in variables
    }


def _distinct(by_group: Sequence[Sequence[int]]) -> Sequence[Sequence[int]]:
    """Return the groups and their sum, unless that is the only group again."""
    return by_group[:1] if len(by_group) == 2 else by_group


def _place(column: int, group: int, cuts: Sequence[int], counts: Sequence[int], rank: int) -> _Place:
    for (start, end), rows in zip(pairwise(cuts), counts, strict=True):
        if rank < rows:
            return _Place(Cell(column, group, start, end), rows, rank)
        rank -= rows
    raise AssertionError("a rank is below the number of rows")


def _sd(variance: str | None) -> int:
    """Return the root of a figure in millionths."""
    digits, exponent = map(int, (variance or "0e0").split("e"))
    return isqrt(digits * 10 ** max(0, exponent + 12) // 10 ** max(0, -exponent - 12))


def _is_wide(cell: Cell, spreads: Mapping[int, int]) -> bool:
    scale = min(abs(cell.start), abs(cell.end), 10 * spreads[cell.column])
    return cell.end - cell.start > max(1, scale // _NARROW)


def _quartiles(
    column: int, by_group: Sequence[Sequence[int]], places: Mapping[tuple[int, int, int], _Place]
) -> Iterator[list[str] | None]:
    for at, counts in enumerate(by_group):
        group, rows = min(at, len(_distinct(by_group)) - 1), sum(counts)
        yield between_ranks(
            [places[column, group, rank].cell.start for rank in ranks_of_quartiles(rows)], rows
        )
