"""The gates V1 (eligibility) and V2 (one commitment): the first two checks of a member in a round.

They look at the member and its leaf (`protocol.leaf`), and not at the update itself. So they are the same for
open updates and under secure aggregation.
"""

from __future__ import annotations

from collections.abc import Mapping

from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.protocol.manifest import Reason


def absence(
    given: RoundInput, index: int, leaves: Mapping[int, bytes], twice: frozenset[int]
) -> Reason | None:
    """Return why member `index` takes no part in the round, whatever it reveals; None if it takes part.

    Args:
        given: the round's input. Its `faulted` are the members against whom a breach of the protocol was
            proven since the last certified round. Some rounds of quarantine follow such a fault.
        index: the member's place in the contract's registry.
        leaves: the leaf of each member that has committed, by index.
        twice: the members that have committed to two different updates.
    """
    # V1. A sum over a fixed list of members, a roster, needs every one of them, so V1 rejects none of those.
    # The roster is the members with a declared size; a federation without one has no such sizes.
    is_on_roster = given.config.size_of(index) != 0
    if not is_on_roster:
        if index in given.faulted:
            return Reason.FAULT
        if given.reputations[index].quarantined_until >= given.evidence.round:
            return Reason.QUARANTINED

    # V2.
    if index not in leaves:
        return Reason.ABSENT
    if index in twice:
        return Reason.EQUIVOCATION
    return None
