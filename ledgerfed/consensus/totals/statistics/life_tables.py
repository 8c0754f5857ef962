"""A life table of all members' rows, whose cells are split until the order within them hardly matters.

Rules:
- the first sum counts in the plan's bins and at time 0. Rows at a cell's very end are counted apart;
- each further sum splits the cells in most doubt at round times, so that whole days become ends of cells;
- if a split does not separate the rows within a cell, they are taken to be tied.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Sequence
from dataclasses import dataclass
from itertools import count, islice, pairwise
from math import isqrt
from typing import Final, NamedTuple

from ledgerfed.consensus.totals.statistics.figures import pieces
from ledgerfed.consensus.totals.statistics.linear import ONE
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.totals import COUNT, Ask, Quantity

SPLITS: Final = 4
"""The most sums after the first."""
MOST_PARTS: Final = 80
"""The most cells in one such sum."""
BASELINE_BINS: Final = 16
_EVENTS_IN_A_BIN: Final = 5
_MOST_SPLIT: Final = 20
_NEGLIGIBLE: Final = ONE >> 11
_FEW: Final = 10
_DOUBT_DIVISOR: Final = 64
"""Scales the doubts about a test and a median to that about a curve, so that one `_NEGLIGIBLE` serves all:
a cell near a median is split while it is wider than 1/32 of its end. It decides which sums are asked, so
the replay of stored studies depends on it."""


class LifeTableCounts(NamedTuple):
    """One group's events, censored rows and entries within a cell, and those at its end."""

    events: int
    censored: int
    last_events: int
    last_censored: int
    entries: int = 0
    last_entries: int = 0

    @property
    def totals(self) -> tuple[int, int, int]:
        """All its events, censored rows and entries."""
        return (
            self.events + self.last_events,
            self.censored + self.last_censored,
            self.entries + self.last_entries,
        )


@dataclass(frozen=True, slots=True)
class Cell:
    """The times after `start` and up to `end`, in millionths, with the fates of each group."""

    start: int
    end: int
    groups: tuple[LifeTableCounts, ...]
    is_tied: bool = False

    @property
    def within(self) -> int:
        """The rows that end before the cell does."""
        return sum(fates.events + fates.censored for fates in self.groups)


@dataclass(frozen=True, slots=True)
class Counting:
    """Asks for the life table of the analysis `index`."""

    index: int
    groups: int
    has_entries: bool = False

    @property
    def fates(self) -> int:
        """How many counts a group has in a cell."""
        return 6 if self.has_entries else 4

    def ask(self, step: str, spans: Sequence[tuple[int, int]], *more: Quantity) -> Ask:
        """Return the ask for the cells with these starts and ends."""
        counts = Quantity(COUNT, len(spans) * self.groups * self.fates, 1 + self.has_entries)
        return Ask(self.index, step, (counts, *more), tuple(str(end) for span in spans for end in span))

    def cells_in(self, reply: Reply, spans: Sequence[tuple[int, int]]) -> list[Cell]:
        """Return the cells of the reply to such an ask."""
        fates = [LifeTableCounts(*counts) for counts in pieces(reply.values[0], self.fates)]
        return [Cell(*span, tuple(own)) for span, own in zip(spans, pieces(fates, self.groups), strict=True)]

    def refined(self, cells: list[Cell]) -> Generator[Ask, Reply, list[Cell] | None]:
        """Return the cells after all splits; None if a count is negative, or parts contradict their cell."""
        for _ in range(SPLITS):
            if _has_negative(cells) or not (splits := _splits(cells)):
                break
            spans = [span for own in splits.values() for span in own]
            found = iter(self.cells_in((yield self.ask("split", spans)), spans))
            parts = {at: [*islice(found, len(own))] for at, own in splits.items()}
            if not all(_add_up(cells[at], own) for at, own in parts.items()):
                return None
            cells = [
                part
                for at, cell in enumerate(cells)
                for part in (_marked(cell, parts[at]) if at in parts else [cell])
            ]
        return None if _has_negative(cells) else cells


def first_spans(edges: Sequence[int]) -> list[tuple[int, int]]:
    """Return the cell of time 0, and one for each bin."""
    return [*pairwise((-1, *edges))]


def at_risk(cells: Sequence[Cell], group: int) -> list[int]:
    """Return a group's rows at risk at the start of each cell."""
    found = [0]
    for cell in reversed(cells):
        events, censored, entries = cell.groups[group].totals
        found.append(found[-1] + events + censored - entries)
    return found[:0:-1]


def baseline_bins(cells: Sequence[Cell], *, is_weighted: bool) -> list[list[int]]:
    """Return for each group the first cell of each bin of a baseline hazard; bins have similar events.

    Weighted rows get twice as many bins, since the means of the risk set jump where a heavy row leaves.
    """
    most, found = max(4, BASELINE_BINS * (1 + is_weighted) // len(cells[0].groups)), []
    for own in zip(*(cell.groups for cell in cells), strict=True):
        events = [fates.totals[0] for fates in own]
        bins = max(1, min(sum(events) // _EVENTS_IN_A_BIN, most))
        firsts: dict[int, int] = {}
        for at, died in enumerate(events):
            if died:
                firsts.setdefault(sum(events[:at]) * bins // sum(events), at)
        found.append([*firsts.values()])
    return found


def blocks_with_events(cells: Sequence[Cell]) -> int:
    """Return how many insides and ends of cells have events, counted for each group."""
    return sum((own.events > 0) + (own.last_events > 0) for cell in cells for own in cell.groups)


def cells_as_numbers(cells: Sequence[Cell]) -> tuple[int, ...]:
    """Return the number of cells, and for each its end, whether it is tied, and six counts for each group."""
    rows = ((cell.end, int(cell.is_tied), *(n for own in cell.groups for n in own)) for cell in cells)
    return (len(cells), *(number for row in rows for number in row))


def cells_from_numbers(numbers: Iterator[int], groups: int) -> list[Cell]:
    """Take the cells that `cells_as_numbers` gave."""
    cells: list[Cell] = []
    for _ in range(next(numbers)):
        end, is_tied = islice(numbers, 2)
        fates = tuple(LifeTableCounts(*islice(numbers, len(LifeTableCounts._fields))) for _ in range(groups))
        cells.append(Cell(cells[-1].end if cells else -1, end, fates, bool(is_tied)))
    return cells


def _has_negative(cells: Sequence[Cell]) -> bool:
    return any(min(fates) < 0 for cell in cells for fates in cell.groups)


def _add_up(cell: Cell, parts: Sequence[Cell]) -> bool:
    return all(
        whole.totals == tuple(map(sum, zip(*(part.groups[group].totals for part in parts), strict=True)))
        for group, whole in enumerate(cell.groups)
    )


def _marked(cell: Cell, parts: Sequence[Cell]) -> list[Cell]:
    return [Cell(one.start, one.end, one.groups, one.within == cell.within > 1) for one in parts]


def _splits(cells: Sequence[Cell]) -> dict[int, list[tuple[int, int]]]:
    """Return the parts of each cell that is split, by its position."""
    doubts = _doubts(cells)
    doubtful = [at for at, cell in enumerate(cells) if doubts[at] > _NEGLIGIBLE and cell.end - cell.start > 1]
    chosen = sorted(sorted(doubtful, key=lambda at: -doubts[at])[:_MOST_SPLIT])
    return {at: _parts(cells[at], min(MOST_PARTS // len(chosen), 12)) for at in chosen}


def _parts(cell: Cell, most: int) -> list[tuple[int, int]]:
    steps = (digit * 10**power for power in count() for digit in (1, 2, 5))
    step = next(step for step in steps if (cell.end - 1) // step - cell.start // step < most)
    return [*pairwise((cell.start, *range((cell.start // step + 1) * step, cell.end, step), cell.end))]


def _doubts(cells: Sequence[Cell]) -> list[int]:
    """Return for each cell how far the order of its rows can move a curve, a test and a median."""
    risk_sets = zip(*(at_risk(cells, group) for group in range(len(cells[0].groups))), strict=True)
    all_events = sum(fates.totals[0] for cell in cells for fates in cell.groups)
    survival, doubts = [ONE] * len(cells[0].groups), []
    for cell, rows in zip(cells, risk_sets, strict=True):
        of_curves = of_medians = 0
        for group, (own, n) in enumerate(zip(cell.groups, rows, strict=True)):
            before, exposed = survival[group], max(1, n + own.entries, own.totals[0])
            survival[group] = before * (exposed - own.totals[0]) // exposed
            of_curves += (
                before * own.events * (own.censored + own.entries) // max(_FEW, n - own.censored) ** 2
            )
            if own.events and 4 * before > ONE and 4 * survival[group] < 3 * ONE:
                of_medians = ONE * (cell.end - cell.start) // (_DOUBT_DIVISOR * max(1, cell.end))
        events = sum(own.events for own in cell.groups)
        others = cell.within - 1 + sum(own.entries for own in cell.groups)
        test_scale = max(_FEW, sum(rows)) * max(1, isqrt(all_events))
        of_tests = ONE * events * others // (_DOUBT_DIVISOR * test_scale)
        doubts.append(of_curves + of_tests + of_medians)
    return doubts
