"""Score vectors and the commitments that hide them until all are anchored (threat V1).

A score is the relative improvement of the validator's hold-out loss, in Q16, clipped to [-ONE, ONE]. Two
special values lie outside that range: NOT_HELD (the opening never reached this validator) and GATED (refused
by a deterministic gate, so not scored). A vector therefore also shows which updates its author has.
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
GATED = NOT_HELD + 1


@dataclass(frozen=True, slots=True)
class ScoreVector(Record):
    """One validator's scores by registry position (length 2^depth), with the salt that hides them."""

    round: RoundNumber
    index: MemberIndex
    scores: tuple[Annotated[int, NOT_HELD, ONE], ...]
    salt: Hash

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        given = [0 if score in (NOT_HELD, GATED) else score for score in self.scores]
        require_ranges("position {} of the scores", given, -ONE, ONE)

    def to_bytes(self) -> bytes:
        """Return the scores as little-endian int32."""
        return struct.pack(f"<{len(self.scores)}i", *self.scores)

    def commitment(self, federation: Federation) -> bytes:
        """Return the hash that is anchored before any score is revealed."""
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
    """Return the score vector of a validator that holds these updates and scores none."""
    return tuple(GATED if index in held else NOT_HELD for index in range(capacity))


def lower_median(values: Sequence[int]) -> int:
    """Return the lower median: the element at position (m - 1) // 2 of the sorted values.

    With m >= 2f + 1 values of which at most f lie, it lies within the range of the honest ones.

    Raises:
        InvalidValueError: there are no values.
    """
    if not values:
        raise InvalidValueError("the median of no values does not exist")
    return sorted(values)[(len(values) - 1) // 2]
