"""The gates V1 and V2, which open and hidden updates pass alike.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Mapping

from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.protocol.manifest import Reason


def absence(
    given: RoundInput, index: int, leaves: Mapping[int, bytes], twice: frozenset[int]
) -> Reason | None:
    """Return why the node takes no part in the round, whatever it opens (V1, V2); None if it does."""
    is_dispensable = not given.config.size_of(index)  # no sum over a fixed roster can do without a member
    if is_dispensable and index in given.faulted:
        return Reason.FAULT
    if is_dispensable and given.reputations[index].quarantined_until >= given.evidence.round:
        return Reason.QUARANTINED
    if index not in leaves:
        return Reason.ABSENT
    return Reason.EQUIVOCATION if index in twice else None
