"""The state changes of a federation's contract, its *transitions*, as values that can be hashed.

Each one extends the contract's transcript (`protocol.transcript`).

A round has three. The *seal* (`Seal`) writes the Merkle root of the members' leaves to the chain, and
`Scores` that of the validators' commitments to their scores. `Certify` records the outcome with a quorum's
signatures, the *certificate*; the round is then *certified*.

A member that the seal has left out may *force* its leaf on the chain, by a transaction of its own. A
*dispute* records a proof of a member's fault that somebody has sent to the contract.

A transition is encoded as *words* of 32 bytes: its kind, its round, and its other fields in order. A *tail*
is the encodings of successive transitions. A round's evidence holds one, and so do some proofs of faults.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, fields
from enum import IntEnum
from typing import Annotated, Any, ClassVar

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.hashing import Hash, RoundNumber, keccak, require_hash, word

Word = Annotated[int, 0, (1 << 256) - 1]


class Fault(IntEnum):
    """The breaches of the protocol that anybody can prove to the contract.

    The first four are two conflicting signatures of one member. A *receipt* is the relayer's signed word that
    it has a member's leaf, and so a promise to include it in the seal.

    Attributes:
        TWO_LEAVES: it committed to two updates.
        TWO_RECEIPTS: it acknowledged two leaves of one member.
        TWO_COMMITMENTS: it committed to two sets of scores.
        TWO_CERTIFICATES: it signed two outcomes.
        BROKEN_RECEIPT: it sealed a root without a leaf that it had acknowledged.
        DOUBLED_INDEX: it signed one leaf, and forced another.
        WRONG_MEDIAN: it signed an outcome in which a score is not the median of those listed with it.
    """

    TWO_LEAVES = 1
    TWO_RECEIPTS = 2
    TWO_COMMITMENTS = 3
    TWO_CERTIFICATES = 4
    BROKEN_RECEIPT = 5
    DOUBLED_INDEX = 6
    WRONG_MEDIAN = 7


@dataclass(frozen=True, slots=True)
class _Step(Record):
    """What all transitions share: the number of their `kind`, and the `round` in which they happen."""

    kind: ClassVar[int]
    round: RoundNumber

    def step(self) -> bytes:
        """Return the encoding: a word for the kind, and one for each field."""
        values = (getattr(self, field.name) for field in fields(self))
        return word(self.kind) + b"".join(
            value if isinstance(value, bytes) else word(value) for value in values
        )

    def after(self, t: bytes) -> bytes:
        """Return the transcript after this transition, from the transcript `t` before it."""
        return keccak(require_hash("the transcript", t) + self.step())


@dataclass(frozen=True, slots=True)
class Seal(_Step):
    """A validator wrote the Merkle `root` of the round's `n` leaves to the chain."""

    kind: ClassVar[int] = 1
    root: Hash
    n: Word


@dataclass(frozen=True, slots=True)
class Force(_Step):
    """After the seal, member `index` put its own `leaf` on the chain, as one does that was left out."""

    kind: ClassVar[int] = 2
    index: Word
    leaf: Hash


@dataclass(frozen=True, slots=True)
class Scores(_Step):
    """A validator wrote the Merkle `root` of the commitments to scores to the chain."""

    kind: ClassVar[int] = 3
    root: Hash


@dataclass(frozen=True, slots=True)
class Certify(_Step):
    """A quorum of the validators certified the round's outcome.

    Attributes:
        manifest: the hash of the outcome's document.
        model: the hash of the new global model.
        reputations: the Merkle root of the new reputations.
    """

    kind: ClassVar[int] = 4
    manifest: Hash
    model: Hash
    reputations: Hash


@dataclass(frozen=True, slots=True)
class Dispute(_Step):
    """A fault was proven to the contract.

    Attributes:
        round: the one that the proof's signed statements name, which may never have existed, or be 0.
        fault: the number of the `Fault`.
        culprits: the member's index. For a wrong median, a bit for each signer, by its seat.
        proof: a hash that identifies the proof.
    """

    kind: ClassVar[int] = 5
    round: Annotated[int, 0, (1 << 32) - 1]
    fault: Word
    culprits: Word
    proof: Hash

    def indices(self, committee: tuple[int, ...]) -> frozenset[int]:
        """Return the registry indices of the culprits, for the committee (indices by seat) of that epoch."""
        if self.fault != Fault.WRONG_MEDIAN:
            return frozenset({self.culprits})
        return frozenset(index for seat, index in enumerate(committee) if self.culprits >> seat & 1)


@dataclass(frozen=True, slots=True)
class Abort(_Step):
    """The round ended without an outcome, in the `phase` with this number."""

    kind: ClassVar[int] = 6
    phase: Word


@dataclass(frozen=True, slots=True)
class EpochOpening(_Step):
    """A new `epoch` began, a run of rounds with the same members and rules; `change` hashes what is new."""

    kind: ClassVar[int] = 7
    epoch: Word
    change: Hash


Transition = Seal | Force | Scores | Certify | Dispute | Abort | EpochOpening
KINDS: Mapping[int, type[Transition]] = {
    kind.kind: kind for kind in (Seal, Force, Scores, Certify, Dispute, Abort, EpochOpening)
}


def tail_of(transitions: Iterable[Transition]) -> bytes:
    """Return the concatenated encodings of successive transitions."""
    return b"".join(item.step() for item in transitions)


def parse_tail(tail: bytes) -> tuple[Transition, ...]:
    """Decode a tail.

    Raises:
        InvalidValueError: an unknown kind, a value out of range, or bytes that are left over.
    """
    transitions: list[Transition] = []
    start = 0
    while start < len(tail):
        number = int.from_bytes(tail[start : start + 32], "big")
        kind = KINDS.get(number)
        if kind is None:
            raise InvalidValueError(f"byte {start} of the tail begins no transition")
        # Annotations are text here, so a field's type is its name: "Hash" for bytes, all others are numbers.
        layout = [(field.name, field.type) for field in fields(kind)]
        end = start + 32 * (1 + len(layout))
        if end > len(tail):
            raise InvalidValueError(f"the tail ends within the transition at byte {start}")
        words = [tail[k : k + 32] for k in range(start + 32, end, 32)]
        values: dict[str, Any] = {
            name: value if type_name == "Hash" else int.from_bytes(value, "big")
            for (name, type_name), value in zip(layout, words, strict=True)
        }
        transitions.append(kind(**values))
        start = end
    return tuple(transitions)
