"""Judges a chain's endpoints by the blocks that they show. Fewer than a third of them may lie.

Rules:
1. The *reference* is the head of median height, so a minority can neither raise nor lower it. It takes a
   majority to draw a node away from its own validator.
2. An endpoint is behind if its head is more than LAG_BLOCKS lower, and more than LAG_SECONDS older.
3. If a quorum is near the reference and has one hash at an earlier block, the chain is theirs. An endpoint
   that is far ahead of them, or has another hash there, differs. Without such a quorum nobody does: the one
   that is ahead may be the only one that has not been away.
4. The validators are those that most of the sound endpoints name.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

import rlp

from ledgerfed.protocol.quorum import at_least, quorum_among
from ledgerfed.store.validator_sight import Health

LAG_BLOCKS, LAG_SECONDS = 3, 5
_ADDRESS_BYTES: Final = 20
_VANITY_BYTES, _SEAL_BYTES = 32, 65
"""Around the signers in the `extraData` of Clique's first block (EIP-225)."""


@dataclass(frozen=True, slots=True)
class Head:
    """What an endpoint shows.

    Attributes:
        number: of its newest block.
        timestamp: of that block.
        earlier_hash: of the earlier block that all endpoints were asked for; None if it lacks that.
        validators: the addresses of the chain's validators; empty if its blocks do not list them.
        sealer: the address of the endpoint's own validator; None if it has none.
    """

    number: int
    timestamp: int
    earlier_hash: str | None = None
    validators: frozenset[bytes] = frozenset()
    sealer: bytes | None = None


def reference_of(heads: Mapping[bytes, Head]) -> Head:
    """Return the head of median height, the lower of two (rule 1); there is at least one."""
    return sorted(heads.values(), key=lambda head: head.number)[(len(heads) - 1) // 2]


def judge(heads: Mapping[bytes, Head], seats: int) -> dict[bytes, Health]:
    """Return how the endpoints that have answered stand, by member; the chain has so many validators."""
    if not heads:
        return {}
    reference = reference_of(heads)
    behind = {member for member, head in heads.items() if _is_far_before(head, reference)}
    ahead = {member for member, head in heads.items() if _is_far_before(reference, head)}
    near = heads.keys() - behind - ahead
    hashes = ((member, head.earlier_hash) for member, head in heads.items())
    agreed = at_least(quorum_among(max(seats, len(heads))), near).agreed(hashes)

    verdicts = {}
    for member, head in heads.items():
        if member in behind:
            verdicts[member] = Health.BEHIND
        elif agreed and (member in ahead or head.earlier_hash not in agreed):
            verdicts[member] = Health.DIFFERS
        else:
            verdicts[member] = Health.SOUND
    return verdicts


def validators_of(sound: Mapping[bytes, Head]) -> frozenset[bytes]:
    """Return the validators that most of these endpoints name (rule 4); the first one decides a tie."""
    named = Counter(head.validators for head in sound.values())
    return named.most_common(1)[0][0] if named else frozenset()


def listed_validators(newest: bytes, first: bytes) -> frozenset[bytes]:
    """Return the validators in the `extraData` of QBFT's newest block, or of Clique's first; else none."""
    try:
        _, addresses, *_ = rlp.decode(newest)
    except rlp.DecodingError, ValueError, RecursionError:
        addresses = None
    if isinstance(addresses, list):
        is_address = [isinstance(entry, bytes) and len(entry) == _ADDRESS_BYTES for entry in addresses]
        return frozenset(addresses) if all(is_address) else frozenset()
    signers = first[_VANITY_BYTES:-_SEAL_BYTES]
    if len(signers) % _ADDRESS_BYTES:
        return frozenset()
    return frozenset(signers[at : at + _ADDRESS_BYTES] for at in range(0, len(signers), _ADDRESS_BYTES))


def _is_far_before(head: Head, other: Head) -> bool:
    return head.number + LAG_BLOCKS < other.number and head.timestamp + LAG_SECONDS < other.timestamp
