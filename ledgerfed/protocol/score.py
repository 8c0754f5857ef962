"""A validator's scores of a round's updates, the hash by which it commits to them, and medians.

Validators use commit-reveal, so that none can copy another's scores: each first publishes a salted hash, its
*commitment*. Its *reveal* shows the scores, by the index of each update's author, once the root of all
commitments is on the chain.

A *score* runs from -1 to 1; for a forecast, it is the share by which the update improves the validator's
hold-out loss. It is a Q16 integer, in which ONE, 65536, stands for 1. Two values outside that range, NOT_HELD
and GATED, stand for no score. So a validator's scores also show which updates it has received: it *holds* an
update unless it has NOT_HELD at that position.
"""

from __future__ import annotations

import struct
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Annotated

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import Hash, MemberIndex, RoundNumber, keccak, require_ranges, word

ONE = 1 << 16
"""1.0 in Q16."""
NOT_HELD = -(1 << 31)
"""In place of a score: the update has not reached this validator. It is the smallest int32."""
GATED = NOT_HELD + 1
"""In place of a score: the validator holds the update, but has not scored it, as after a failed check."""


@dataclass(frozen=True, slots=True)
class ScoreVector(Record):
    """One validator's scores in a round, as it reveals them.

    Attributes:
        round: the round's number.
        index: the validator's place in the contract's registry.
        scores: one for each place that the registry can have, by the index of the update's author.
        salt: 32 bytes that stay secret until the reveal, so that nobody can test a guess of the scores.
    """

    round: RoundNumber
    index: MemberIndex
    scores: tuple[Annotated[int, NOT_HELD, ONE], ...]
    salt: Hash

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        real_scores = [0 if score in (NOT_HELD, GATED) else score for score in self.scores]
        require_ranges("position {} of the scores", real_scores, -ONE, ONE)

    def to_bytes(self) -> bytes:
        """Return the scores as little-endian int32."""
        return struct.pack(f"<{len(self.scores)}i", *self.scores)

    def commitment(self, federation: Federation) -> bytes:
        """Return the hash that the validator publishes before any score is revealed.

        It covers chain, contract, round and validator, so nobody else can open a copy of it. The prefix keeps
        it apart from the protocol's other hashes, and a `word` is a number in 32 bytes.
        """
        return keccak(
            b"\x02LF1S"
            + federation.words()
            + word(self.round)
            + word(self.index)
            + keccak(self.to_bytes())
            + self.salt
        )


def clip_score(value: int) -> int:
    """Return `value` clipped to [-ONE, ONE]."""
    return max(-ONE, min(ONE, value))


def weighted_median(values: Sequence[int], weights: Sequence[int]) -> int:
    """Return the smallest value that, together with all below it, has half of the weight.

    With equal weights it is the lower median.

    Raises:
        InvalidValueError: all weights are zero.
    """
    total, below = sum(weights), 0
    for value, weight in sorted(zip(values, weights, strict=True)):
        below += weight
        if weight and 2 * below >= total:
            return value
    raise InvalidValueError("the median of values without weight does not exist")


def abstention(capacity: int, held: Collection[int]) -> tuple[int, ...]:
    """Return the `capacity` scores of a validator that holds the updates of these members and scores none."""
    return tuple(GATED if index in held else NOT_HELD for index in range(capacity))


def lower_median(values: Sequence[int]) -> int:
    """Return the lower median: the element at position (m - 1) // 2 of the sorted values.

    With m >= 2f + 1 values of which at most f are false, it lies within the range of the honest ones.

    Raises:
        InvalidValueError: there are no values.
    """
    if not values:
        raise InvalidValueError("the median of no values does not exist")
    return sorted(values)[(len(values) - 1) // 2]
