"""The *evidence* of a round: the signed messages from which anybody can compute its outcome again.

A round has two commit-reveal phases, and the evidence holds both halves of each:
- the members' leaves, whose Merkle root the seal writes to the chain, and the openings that they then reveal,
  which name the updates' bytes by hash (`protocol.leaf`);
- the validators' commitments to their scores, whose root goes to the chain too, and their reveals
  (`protocol.score`).

The evidence also has the transcript before the seal and the transitions after it (`protocol.transition`),
which tie it to the chain. Its own hash is part of the certified outcome, so the committee's signatures cover
every byte.

This file checks only the form; `consensus.authenticate` checks signatures and roots. A `Record` is a
dataclass that checks its fields' types and is written as a JSON object; a `Document` also has a hash.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from itertools import pairwise
from typing import Any

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import rows
from ledgerfed.protocol.document import Document, Record, unset, without_unset
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import (
    EMPTY,
    Hash,
    MemberIndex,
    RoundNumber,
    Signature,
    from_hex,
    require_range,
    to_hex,
)
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.opened_sum import OpenedSum
from ledgerfed.protocol.score import ScoreVector
from ledgerfed.protocol.transition import Dispute, Force, Transition, parse_tail, tail_of


@dataclass(frozen=True, slots=True)
class SignedLeaf(Record):
    """A member's commitment to its update, as it signed it for the validator that writes the seal.

    Attributes:
        index: the member's place in the contract's registry.
        leaf: the hash that binds its update.
        deadline: the last block in which the leaf may be sealed.
        signature: the member's, over these three, the federation, the round and the transcript.
    """

    index: MemberIndex
    leaf: Hash
    deadline: int
    signature: Signature

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        _require_not_empty("a leaf", self.leaf)


@dataclass(frozen=True, slots=True)
class SignedScoreCommitment(Record):
    """A validator's commitment to its scores.

    Attributes:
        index: the validator's place in the contract's registry.
        commitment: the salted hash of its scores.
        signature: the validator's, over these two, the federation, the round and the transcript that fixes
            the leaves.
    """

    index: MemberIndex
    commitment: Hash
    signature: Signature

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        _require_not_empty("a score commitment", self.commitment)


@dataclass(frozen=True, slots=True)
class RoundEvidence(Document):
    """The evidence of one round. Each list but `history` is in ascending order of the members' indices.

    Attributes:
        federation: the chain and the contract.
        round: the round's number.
        opened_at: the transcript before the seal.
        leaves: the commitments to updates that the seal covers.
        history: the transitions after the seal, in the chain's order, up to the transcript that the outcome
            extends: leaves that members put on the chain themselves, the root of the score commitments,
            disputes, and certificates that a dispute has overturned.
        openings: the revealed preimages of the leaves.
        commitments: the validators' commitments to their scores.
        reveals: their scores. Under secure aggregation they are receipts for the shares that each holds.
        opened: the total of the hidden updates under secure aggregation; otherwise None.
    """

    federation: Federation
    round: RoundNumber
    opened_at: Hash
    leaves: tuple[SignedLeaf, ...]
    history: tuple[Transition, ...]
    openings: tuple[Opening, ...]
    commitments: tuple[SignedScoreCommitment, ...]
    reveals: tuple[ScoreVector, ...]
    opened: OpenedSum | None = None

    def __post_init__(self) -> None:
        Document.__post_init__(self)
        for name in ("leaves", "openings", "commitments", "reveals"):
            _require_ascending(name, [item.index for item in getattr(self, name)])
        for item in self.forced:
            _require_index(item.index)
            _require_not_empty("a forced leaf", item.leaf)
        if len({item.index for item in self.forced}) != len(self.forced):
            raise InvalidValueError(f"a node forced twice in round {self.round}")

    @property
    def forced(self) -> tuple[Force, ...]:
        """The leaves that members put on the chain themselves after the seal, in the chain's order."""
        return tuple(step for step in self.history if isinstance(step, Force))

    @property
    def disputes(self) -> tuple[Dispute, ...]:
        """The disputes since the seal, in the order of the chain."""
        return tuple(step for step in self.history if isinstance(step, Dispute))

    def document(self) -> dict[str, Any]:
        """Return the JSON object, in which openings and reveals do not repeat the round."""
        packed_history = tail_of(self.history)  # the transitions as bytes, one after the other
        fields: dict[str, Any] = Document.document(self) | {"history": to_hex(packed_history)}
        for item in (*fields["openings"], *fields["reveals"]):
            del item["round"]
        return without_unset(fields, ("opened",))  # the key is left out if its value is None

    @classmethod
    def from_document(cls, document: object) -> RoundEvidence:
        """Read the JSON object; InvalidValueError: it is malformed."""
        number = document.get("round") if isinstance(document, dict) else None

        # `completed` builds a record from its JSON, and takes the fields that the JSON lacks as keywords. An
        # opening or a reveal lacks the round, so it gets that of the evidence.
        def read_with_round(kind: type[Opening | ScoreVector], items: object) -> tuple[Any, ...]:
            return tuple(kind.completed(item, round=number) for item in rows(f"{kind.__name__}s", items))

        readers: dict[str, Any] = {
            "openings": partial(read_with_round, Opening),
            "reveals": partial(read_with_round, ScoreVector),
            "history": _read_history,
        }
        absent_fields = unset(document, ("opened",))  # {"opened": None} if the JSON has no sum
        return cls.completed(document, readers, **absent_fields)


def _read_history(text: object) -> tuple[Transition, ...]:
    """Return the transitions from their packed bytes, written as 0x and hex digits."""
    if not isinstance(text, str) or len(text) % 2:
        raise InvalidValueError(f"the history must be hex, got {text!r}")
    return parse_tail(from_hex("the history", text, len(text) // 2 - 1))


def _require_index(index: int) -> None:
    """Refuse an index beyond the 2^20 positions of the deepest Merkle tree."""
    require_range("a registry index", index, 0, (1 << 20) - 1)


def _require_not_empty(name: str, value: bytes) -> None:
    """Refuse EMPTY as a commitment: a Merkle tree has it where a member has sent nothing."""
    if value == EMPTY:
        raise InvalidValueError(f"{name} is EMPTY, which stands for absence; leave the index out instead")


def _require_ascending(name: str, indices: Sequence[int]) -> None:
    if any(earlier >= later for earlier, later in pairwise(indices)):
        raise InvalidValueError(f"{name} must stand in ascending index, once each, got {list(indices)}")
