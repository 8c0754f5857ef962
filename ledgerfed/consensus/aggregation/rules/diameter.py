"""Minimum diameter averaging (MDA): the mean of the n - f updates that lie closest together.

Of n updates, f may be hostile. The *diameter* of a subset is the largest distance between two of its updates
(Rousseeuw 1985; El Mhamdi et al. 2018). The search is exact without listing all subsets. Join two updates by
an edge if they are further apart than some diameter. Then n - f updates fit in that diameter if and only if
removing f updates removes all edges: if the graph has a *vertex cover* of size f.

Rules:
1. Take the smallest ball about one update that holds n - f of them. No subset has a smaller diameter than the
   ball's radius R, and the ball's own is at most 2 R. Bisect over the distances that occur between the two.
2. Of several subsets with the smallest diameter, take the first in the order of the `ranks`, which break
   ties. Going through all subsets in that order and keeping the first best one would find the same.
3. A budget of search steps bounds the time. Where it runs out, the smallest subset found until then counts,
   at first that ball, whose diameter is at most twice the smallest.

All distances are squared. In the search, a set of updates is a *mask*: an integer with bit i for update i.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.rules.distances import squared_distances
from ledgerfed.consensus.aggregation.rules.weights import Weights, ball, even

BUDGET = 20_000
"""The most steps of the search, of about 10 microseconds each (rule 3)."""


@dataclass(frozen=True, slots=True)
class Subset:
    """The updates that are averaged.

    Attributes:
        kept: their n - f positions, ascending.
        diameter: their largest squared distance.
        exact: whether rules 1 and 2 are proven to hold for it; if not, the budget ran out.
    """

    kept: tuple[int, ...]
    diameter: int
    exact: bool


def minimum_diameter(gram: Integers, hostile: int, ranks: Sequence[int]) -> Weights:
    """Return weight one for the n - f updates with the smallest diameter, and zero for the others.

    `gram` holds the updates' inner products, int64 [n, n], and `hostile` is f.
    """
    subset = minimum_diameter_subset(squared_distances(gram), hostile, ranks)
    return even(len(gram), subset.kept)


def minimum_diameter_subset(
    distances: Integers, hostile: int, ranks: Sequence[int], budget: int = BUDGET
) -> Subset:
    """Return the n - f updates with the smallest diameter, int64 [n, n] squared distances given."""
    n = len(distances)
    # The search works on the updates in the order of their ranks.
    order = np.argsort(np.array(ranks, np.int64))
    ordered = distances[np.ix_(order, order)]
    kept, exact = _find_smallest_subset(ordered, n - hostile, _Search(budget))
    positions = sorted(int(order[place]) for place in kept)
    return Subset(tuple(positions), _measure_diameter(distances, positions), exact)


def _find_smallest_subset(distances: Integers, count: int, search: _Search) -> tuple[list[int], bool]:
    """Return the first subset of `count` updates with the least diameter, and whether the budget sufficed."""
    best = sorted(ball(distances, count, range(len(distances))))
    radius = int(np.partition(distances, count - 1, axis=1)[:, count - 1].min())
    occurring = np.unique(distances)
    diameters = occurring[(occurring >= radius) & (occurring <= _measure_diameter(distances, best))].tolist()

    # Rule 1. `best` always has the diameter at `high`, and none below `low` is possible.
    low, high = 0, len(diameters) - 1
    try:
        while low < high:
            middle = (low + high) // 2
            subset = _find_subset_within(distances, diameters[middle], count, search)
            if subset is None:
                low = middle + 1
            else:
                best, high = subset, diameters.index(_measure_diameter(distances, subset))
        too_far = _mask_distant_updates(distances, diameters[high])
        return _find_first_subset(too_far, best, count, search), True  # rule 2
    except _BudgetSpentError:
        return best, False


def _measure_diameter(distances: Integers, kept: Sequence[int]) -> int:
    """Return the largest distance between two of the `kept` updates."""
    return int(distances[np.ix_(kept, kept)].max())


def _mask_distant_updates(distances: Integers, diameter: int) -> list[int]:
    """Return for every update the mask of those further away than `diameter`."""
    packed = np.packbits(distances > diameter, axis=1, bitorder="little")
    return [int.from_bytes(row.tobytes(), "little") for row in packed]


def _find_subset_within(distances: Integers, diameter: int, count: int, search: _Search) -> list[int] | None:
    """Return some `count` updates that fit in this diameter, or None if there are not so many."""
    n = len(distances)
    removed = search.cover(_mask_distant_updates(distances, diameter), (1 << n) - 1, n - count)
    return None if removed is None else [i for i in range(n) if not removed >> i & 1][:count]


def _find_first_subset(too_far: list[int], witness: list[int], count: int, search: _Search) -> list[int]:
    """Return the first subset of `count` updates, in lexicographic order, of which no two are too far apart.

    Each update in turn is kept if a subset still exists that holds it and all that were kept before.
    `too_far` has the mask of each update's distant ones. `witness` is always a subset that holds all that are
    kept, so an update in it needs no search.
    """
    n = len(too_far)
    kept: list[int] = []
    undecided, removals_left = (1 << n) - 1, n - count
    for place in range(n):
        bit = 1 << place
        if len(kept) == count or not undecided & bit:
            continue
        undecided &= ~bit
        excluded = too_far[place] & undecided  # keeping this update removes these
        if place not in witness:
            removed = search.cover(too_far, undecided & ~excluded, removals_left - excluded.bit_count())
            if removed is None:
                removals_left -= 1
                continue
            rest = [i for i in range(n) if undecided & ~excluded & ~removed & (1 << i)]
            witness = [*kept, place, *rest][:count]
        undecided, removals_left = undecided & ~excluded, removals_left - excluded.bit_count()
        kept.append(place)
    return kept


class _BudgetSpentError(Exception):
    """The search has used up its steps (rule 3)."""


class _Search:
    """Finds vertex covers by branching, and counts its steps over all calls against one budget."""

    def __init__(self, budget: int) -> None:
        self._steps_left = budget

    def cover(self, neighbours: list[int], alive: int, size: int) -> int | None:
        """Return the mask of at most `size` vertices that touch all edges among the `alive` ones, or None.

        `neighbours` has for each vertex the mask of those to which it has an edge.
        """
        if size < 0:
            return None

        # First take the vertices about which there is no choice.
        chosen = 0
        while True:
            self._steps_left -= 1
            if self._steps_left < 0:
                raise _BudgetSpentError
            alive, degrees = _count_degrees(neighbours, alive)
            if not degrees:
                return chosen
            # Even the `size` vertices with the most edges touch too few; the degrees count each edge twice.
            if sum(degrees.values()) > 2 * sum(sorted(degrees.values(), reverse=True)[:size]):
                return None
            vertex, must_branch = _choose_vertex(degrees, size)
            if must_branch:
                break
            taken = neighbours[vertex] & alive if degrees[vertex] == 1 else 1 << vertex
            alive, chosen, size = alive & ~taken, chosen | taken, size - 1

        # Then branch: a cover holds either this vertex or all its neighbours.
        for taken in (1 << vertex, neighbours[vertex] & alive):
            rest = self.cover(neighbours, alive & ~taken, size - taken.bit_count())
            if rest is not None:
                return chosen | taken | rest
        return None


def _count_degrees(neighbours: list[int], alive: int) -> tuple[int, dict[int, int]]:
    """Return the vertices that still have edges, as a mask and with their degrees."""
    degrees, unvisited, connected = {}, alive, 0
    while unvisited:
        bit = unvisited & -unvisited  # the lowest one that is set
        unvisited ^= bit
        vertex = bit.bit_length() - 1
        degree = (neighbours[vertex] & alive).bit_count()
        if degree:
            degrees[vertex] = degree
            connected |= bit
    return connected, degrees


def _choose_vertex(degrees: dict[int, int], size: int) -> tuple[int, bool]:
    """Return the next vertex, and whether the search must try covers both with and without it.

    There is no choice in three cases. If a vertex has one neighbour, that neighbour covers at least as much.
    A vertex with more than `size` neighbours is in every cover. And if all vertices have two neighbours, the
    graph consists of cycles, and any vertex will do.
    """
    leaf = next((vertex for vertex, degree in degrees.items() if degree == 1), None)
    if leaf is not None:
        return leaf, False
    vertex = max(degrees, key=degrees.__getitem__)
    return vertex, 2 < degrees[vertex] <= size
