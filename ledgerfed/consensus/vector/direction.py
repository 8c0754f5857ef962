"""Gate V7 of the scheme `vector`: an update must not point against where all the others go.

`aggregation.signs` gives each update's share of agreement with the model's progress and with the lead. The
usual share is the median of the other updates' shares, weighted by influence. An update is **reversed** if,
for the progress or for the lead:
- the usual share exceeds that direction's floor. Near convergence honest members pull against each other,
  and nothing is usual;
- its own share is below minus a third of the usual one;
- the two differ by more than DEVIATIONS / sqrt(compared values), which chance does not give.

An author with a BAD_NAME gets less benefit of the doubt: for the progress, the floor is LOW_FLOOR and any
share below zero will do. Otherwise it would earn its influence back as the model converges, and undo it.

Members that distil send their distances from a consensus, which add up to zero; the gate is off for them.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from ledgerfed.consensus.aggregation.signs import Tally, tallies
from ledgerfed.consensus.round_input import Candidate, RoundInput
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.protocol.network.basis import read_network_basis
from ledgerfed.protocol.score import ONE, weighted_median

PROGRESS_FLOOR: Final = ONE // 8
LEAD_FLOOR: Final = ONE // 4
LOW_FLOOR: Final = ONE // 64
BAD_NAME: Final = 8 * ONE
"""The bad evidence of about four recent refusals."""
DEVIATIONS: Final = 4
VOTES: Final = 16
"""The votes of an update with full influence; those of others are rounded up."""


@dataclass(frozen=True, slots=True)
class Direction:
    """An update's Q16 shares of agreement with the `progress` and with the `lead`, and the gate's finding.

    A reversed update `is_backwards` if it is also long, and undoes the progress (`vector.measures`).
    """

    progress: int = 0
    lead: int = 0
    is_reversed: bool = False
    is_backwards: bool = False


def directions(
    given: RoundInput, passed: Sequence[Candidate], influence: Mapping[int, int]
) -> Mapping[int, Direction]:
    """Return the direction of each update that passed the gates V1-V6, by index."""
    basis = read_network_basis(given.config.basis)
    heard = [influence[c.index] for c in passed]
    if basis.public is not None:
        return {c.index: Direction() for c in passed}
    updates = [vector_of(c) for c in passed]
    votes = [-(-VOTES * value // ONE) for value in heard]
    progress, lead = tallies(basis, given.config.genesis_model(), given.base, updates, votes, given.shard)
    found = {}
    for at, candidate in enumerate(passed):
        share = progress[at].share
        usual = _usual_if_apart(progress, at, heard)
        is_reversed = (
            (has_bad_name(given, candidate.index) and usual > LOW_FLOOR)
            or PROGRESS_FLOOR < usual < -3 * share
            or LEAD_FLOOR < _usual_if_apart(lead, at, heard) < -3 * lead[at].share
        )
        found[candidate.index] = Direction(share, lead[at].share, is_reversed)
    return found


def has_bad_name(given: RoundInput, index: int) -> bool:
    """Return whether much of a member's recent evidence as a trainer is bad."""
    return given.reputations[index].trainer.b >= BAD_NAME


def _usual_if_apart(found: Sequence[Tally], at: int, influences: Sequence[int]) -> int:
    """Return the others' usual share if the one `at` is negative and apart from it beyond chance; else 0."""
    judged = found[at]
    others = [0 if place == at else value for place, value in enumerate(influences)]
    if judged.share >= 0 or not any(others):
        return 0
    usual = weighted_median([tally.share for tally in found], others)
    return usual if (usual - judged.share) ** 2 * judged.compared > (DEVIATIONS * ONE) ** 2 else 0
