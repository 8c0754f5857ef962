"""Keeps the running statistics of a network's updates apart from their weights.

Their differences can be thousands of times as long as those of the weights, and would decide every norm and
distance. So with `step_memory`, gates and rules see the weights alone. An update is also clipped so that its
statistics are at most LONGEST times as long as usual.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from math import isqrt
from typing import Final

from ledgerfed.consensus.aggregation.information import ratio_cap
from ledgerfed.consensus.aggregation.samples import statistics_products
from ledgerfed.consensus.round_input import Candidate, RoundInput
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.protocol.network.basis import read_network_basis
from ledgerfed.protocol.score import ONE, weighted_median

LONGEST: Final = 4


@dataclass(frozen=True, slots=True)
class Statistics:
    """The products of the updates' running statistics with each other, by their two indices, lower first."""

    products: Mapping[tuple[int, int], int] = field(default_factory=dict)

    @classmethod
    def of(cls, given: RoundInput, passed: Sequence[Candidate]) -> Statistics:
        """Return them for the updates that passed the gates V1-V6."""
        basis = read_network_basis(given.config.basis)
        if not (given.config.gates.step_memory and basis.statistics):
            return cls()
        found = statistics_products(basis, [vector_of(c) for c in passed], given.shard)
        places = {c.index: at for at, c in enumerate(passed)}
        return cls({(i, j): int(found[places[i], places[j]]) for i in places for j in places if i <= j})

    def product(self, first: int, second: int) -> int:
        """Return the product of two updates' statistics."""
        return self.products.get((min(first, second), max(first, second)), 0)

    def left_out(self, candidate: Candidate) -> Candidate:
        """Return the candidate with the squared norm of its weights alone."""
        return replace(candidate, square=candidate.square - self.product(candidate.index, candidate.index))

    def clipping(self, index: int, influence: Mapping[int, int], room: int) -> int:
        """Return the Q16 factor that cuts an update's statistics to the longest norm that counts."""
        norms = {other: isqrt(self.product(other, other)) for other in influence}
        usual = weighted_median([*norms.values()], [*influence.values()])
        return ratio_cap(norms[index], LONGEST * room, usual) if self.products else ONE
