"""A member's reputation as the chain certifies it: bounded integers, all members' under one Merkle root.

A member has a record as a trainer, which weighs its updates, and one as a validator, which weighs its scores.
Each is a pair of sums, of good and of bad *evidence*, that fade from round to round; `consensus.reputation`
has the rules. Numbers are Q16 integers, in which ONE, 65536, stands for 1. In hashes, a prefix keeps each
kind apart, and a `word` is a number in 32 bytes.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Annotated

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import rows
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.hashing import EMPTY, keccak, require_range, word
from ledgerfed.protocol.merkle import PositionalTree, build_tree
from ledgerfed.protocol.score import ONE

A_MAX = (ONE + 1) * 16 - 1
"""The most good evidence: a round adds at most 1, and 1/16 fades."""
B_MAX = (16 * ONE + 1) * 32 - 1
"""The most bad evidence: a round adds at most 16, and 1/32 fades."""


@dataclass(frozen=True, slots=True)
class Evidence:
    """A member's record in one role.

    Attributes:
        a: the fading sum of good evidence; a flawless round adds ONE.
        b: the fading sum of bad evidence.
    """

    a: int
    b: int

    def __post_init__(self) -> None:
        require_range("the good evidence a", self.a, 0, A_MAX)
        require_range("the bad evidence b", self.b, 0, B_MAX)

    @property
    def value(self) -> int:
        """The reputation in Q16, 0 < R < ONE: (a + 1) / (a + b + 4), a prior of one good and three bad."""
        return ((self.a + ONE) << 16) // (self.a + self.b + 4 * ONE)


@dataclass(frozen=True, slots=True)
class Reputation(Record):
    """A member's whole reputation.

    Attributes:
        trainer: its record as the author of updates.
        validator: its record as a scorer of others' updates.
        quarantined_until: the last round in which its updates are rejected after a proven fault; else 0.
    """

    trainer: Evidence
    validator: Evidence
    quarantined_until: Annotated[int, 0, (1 << 32) - 1] = 0

    def leaf(self, index: int, result: bytes = EMPTY) -> bytes:
        """Return member `index`'s leaf in the reputation tree; `result` is its update's `result_hash`."""
        return keccak(b"\x00LF1R" + b"".join(map(word, (index, *self.document()))) + result)

    def document(self) -> list[int]:
        """Return the JSON list: the trainer's a and b, the validator's a and b, and `quarantined_until`."""
        return [
            self.trainer.a,
            self.trainer.b,
            self.validator.a,
            self.validator.b,
            self.quarantined_until,
        ]

    @staticmethod
    def from_document(document: object) -> Reputation:
        """Read the form in documents; InvalidValueError: a number is out of range."""
        numbers = rows("a reputation", document)
        if len(numbers) != 5:
            raise InvalidValueError(f"a reputation is five integers, got {numbers}")
        a, b, va, vb, until = numbers
        return Reputation(Evidence(a, b), Evidence(va, vb), until)


NEWCOMER = Reputation(Evidence(0, 0), Evidence(0, 0))
"""The first reputation of a member that joins after genesis."""


def result_hash(score: int | None, heard: Sequence[int]) -> bytes:
    """Return the hash of a score and the scores of which it is the lower median; EMPTY without a score.

    With it anybody can prove to the contract that a certified median is wrong.
    """
    if score is None:
        return EMPTY
    return keccak(b"\x02LF1M" + int256(score) + heard_row(heard))


def heard_row(heard: Sequence[int]) -> bytes:
    """Return scores in the contract's encoding: int32 big-endian."""
    return b"".join(value.to_bytes(4, "big", signed=True) for value in heard)


def int256(value: int) -> bytes:
    """Return a signed 32-byte word."""
    return value.to_bytes(32, "big", signed=True)


def reputation_tree(
    reputations: Sequence[Reputation], depth: int, results: Sequence[bytes] | None = None
) -> PositionalTree:
    """Return the positional tree of all reputations in registry order.

    `results` are the result hashes of the round that certifies them; None at genesis, where all are EMPTY.
    """
    if results is None:
        results = (EMPTY,) * len(reputations)
    leaves = {}
    for index, (reputation, result) in enumerate(zip(reputations, results, strict=True)):
        leaves[index] = reputation.leaf(index, result)
    return build_tree(leaves, depth)
