"""Gate V7 of the network task: an update must not point against where all the others go.

`aggregation.signs` gives each update's share of agreement with the model's progress and with the lead. The
usual share is the median of the other updates' shares, weighted by influence. An update is **reversed** if,
for the progress or for the lead:
- the usual share exceeds that direction's floor. Near convergence honest members pull against each other,
  and nothing is usual;
- its own share is below minus a third of the usual one;
- the two differ by more than DEVIATIONS / sqrt(compared values), which chance does not give.

Members that distil send their distances from a consensus, which add up to zero; the gate is off for them.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from ledgerfed.aggregation.signs import Tally, tallies
from ledgerfed.consensus.network_gates import vector_of
from ledgerfed.consensus.round_input import Candidate, RoundInput
from ledgerfed.protocol.network_basis import read_network_basis
from ledgerfed.protocol.score import ONE, weighted_median

PROGRESS_FLOOR: Final = ONE // 8
LEAD_FLOOR: Final = ONE // 4
DEVIATIONS: Final = 4
VOTES: Final = 16
"""The votes of an update with full influence; those of others are rounded up."""


@dataclass(frozen=True, slots=True)
class Direction:
    """An update's Q16 shares of agreement with the `progress` and with the `lead`, and the gate's finding."""

    progress: int = 0
    lead: int = 0
    is_reversed: bool = False


def directions(
    given: RoundInput, passed: Sequence[Candidate], influence: Mapping[int, int]
) -> Mapping[int, Direction]:
    """Return the direction of each update that passed the gates V1-V6, by index."""
    basis, heard = read_network_basis(given.config.basis), [influence[c.index] for c in passed]
    if basis.public is not None:
        return {c.index: Direction() for c in passed}
    updates, votes = [vector_of(c) for c in passed], [-(-VOTES * value // ONE) for value in heard]
    progress, lead = tallies(basis, given.config.genesis_model(), given.base, updates, votes, given.shard)
    return {
        c.index: Direction(
            progress[at].share,
            lead[at].share,
            _is_reversed(progress, at, heard, PROGRESS_FLOOR) or _is_reversed(lead, at, heard, LEAD_FLOOR),
        )
        for at, c in enumerate(passed)
    }


def _is_reversed(found: Sequence[Tally], at: int, influences: Sequence[int], floor: int) -> bool:
    own, others = found[at], [0 if place == at else value for place, value in enumerate(influences)]
    if own.share >= 0 or not any(others):
        return False
    usual = weighted_median([tally.share for tally in found], others)
    is_no_chance = (usual - own.share) ** 2 * own.compared > (DEVIATIONS * ONE) ** 2
    return usual > floor and 3 * own.share < -usual and is_no_chance
