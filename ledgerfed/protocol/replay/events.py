"""The contract's events as values: one class per event, each with its place on the chain.

Field names are those of `contracts/RoundLedger.vy`. In documents an event is one flat object: `name`, the
fields, and the place; hashes, addresses and changes are lower-case hex (docs/protocol.md, "Documents"). A
certificate's signatures are in the transaction's calldata, not in its event; here they belong to one value.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.change import Change
from ledgerfed.protocol.document import Record, field_names, plain
from ledgerfed.protocol.hashing import Account, Address, Hash, Signature
from ledgerfed.protocol.transition import (
    Abort,
    Certify,
    Dispute,
    EpochOpening,
    Force,
    Scores,
    Seal,
    Transition,
)


@dataclass(frozen=True, slots=True)
class BlockHeader(Record):
    """The part of a block header that links and dates blocks; `timestamp` is Unix time in seconds."""

    number: int
    hash: Hash
    parent_hash: Hash
    timestamp: int


@dataclass(frozen=True, slots=True)
class Place(Record):
    """Block, transaction and position of an event. `timestamp` is the Unix time of the block's header."""

    block_number: int
    block_hash: Hash
    tx_hash: Hash
    log_index: int
    timestamp: int


@dataclass(frozen=True, slots=True)
class LedgerEvent(Record):
    """The base class of all events."""

    at: Place


@dataclass(frozen=True, slots=True)
class MemberRegistered(LedgerEvent):
    """A member was registered at an index, or got another key."""

    index: int
    member: Account
    epoch: int


@dataclass(frozen=True, slots=True)
class MemberLeft(LedgerEvent):
    """A key is no longer valid: its member left, or has another key now."""

    index: int
    member: Account
    epoch: int


@dataclass(frozen=True, slots=True)
class Genesis(LedgerEvent):
    """The federation was founded.

    `windows` are commit, force, score, certify and challenge, in blocks; `committee` are registry indices.
    """

    config_hash: Hash
    registry_hash: Hash
    model: Hash
    reputations: Hash
    transcript: Hash
    committee: tuple[int, ...]
    depth: int
    windows: tuple[int, int, int, int, int]
    min_updates: int
    leaves_on_chain: bool


@dataclass(frozen=True, slots=True)
class Sealed(LedgerEvent):
    """The root of `n` leaves was anchored."""

    round: int
    root: Hash
    n: int
    relayer: Account
    transcript: Hash


@dataclass(frozen=True, slots=True)
class Forced(LedgerEvent):
    """A member added its own leaf after the seal."""

    round: int
    index: int
    leaf: Hash
    transcript: Hash


@dataclass(frozen=True, slots=True)
class Scored(LedgerEvent):
    """The root of the score commitments was anchored."""

    round: int
    root: Hash
    relayer: Account
    transcript: Hash


@dataclass(frozen=True, slots=True)
class Certified(LedgerEvent):
    """A round ended with an outcome; `signatures` are the quorum's, 65 bytes each, ascending by index."""

    round: int
    manifest: Hash
    model: Hash
    reputations: Hash
    transcript: Hash
    signatures: tuple[Signature, ...] = ()


@dataclass(frozen=True, slots=True)
class Aborted(LedgerEvent):
    """A round ended in `phase` without an outcome."""

    round: int
    phase: int
    transcript: Hash


@dataclass(frozen=True, slots=True)
class Disputed(LedgerEvent):
    """A fault in `round` was proven; `contested`: the certificate of that round was overturned.

    `culprits` is a registry index, or the bit mask of seats that signed a wrong median.
    """

    round: int
    fault: int
    culprits: int
    proof: Hash
    contested: bool
    transcript: Hash


@dataclass(frozen=True, slots=True)
class EpochProposed(LedgerEvent):
    """The owner or a quorum announced the changes of the next epoch, replacing an earlier announcement."""

    epoch: int
    change: Change


@dataclass(frozen=True, slots=True)
class EpochOpened(LedgerEvent):
    """The announced changes are in force, from `round` on."""

    epoch: int
    round: int
    config_hash: Hash
    change_hash: Hash
    transcript: Hash


@dataclass(frozen=True, slots=True)
class OwnershipProposed(LedgerEvent):
    """The owner named a successor; the zero address withdraws the offer."""

    owner: Address
    successor: Address


@dataclass(frozen=True, slots=True)
class OwnershipTransferred(LedgerEvent):
    """The federation has another owner, who may propose epochs; the zero address means nobody."""

    previous: Address
    owner: Address


@dataclass(frozen=True, slots=True)
class QuorumSigned(LedgerEvent):
    """A quorum, not the owner, decided the EpochProposed or OwnershipTransferred that follows.

    `nonce` counts the earlier decisions of that kind; `signatures` are 65 bytes each, ascending by index.
    """

    nonce: int
    signatures: tuple[Signature, ...]


RoundEvent = Sealed | Forced | Scored | Certified | Aborted | Disputed | EpochOpened
"""The events that extend the transcript."""

EVENTS: Mapping[str, type[LedgerEvent]] = {
    kind.__name__: kind
    for kind in (
        MemberRegistered,
        MemberLeft,
        Genesis,
        Sealed,
        Forced,
        Scored,
        Certified,
        Aborted,
        Disputed,
        EpochProposed,
        EpochOpened,
        OwnershipProposed,
        OwnershipTransferred,
        QuorumSigned,
    )
}
_PLACE = ("block_number", "block_hash", "tx_hash", "timestamp")
"""What a document says about an event's place."""


def transition_of(event: RoundEvent) -> Transition:
    """Return the transition by which the event extends the transcript.

    Raises:
        InvalidValueError: no transition can have these values.
    """
    match event:
        case Sealed():
            return Seal(event.round, event.root, event.n)
        case Forced():
            return Force(event.round, event.index, event.leaf)
        case Scored():
            return Scores(event.round, event.root)
        case Certified():
            return Certify(event.round, event.manifest, event.model, event.reputations)
        case Aborted():
            return Abort(event.round, event.phase)
        case Disputed():
            return Dispute(event.round, event.fault, event.culprits, event.proof)
        case EpochOpened():
            return EpochOpening(event.round, event.epoch, event.change_hash)


def arguments_of(event: LedgerEvent) -> dict[str, Any]:
    """Return an event's own fields by name, encoded as in a document, with a certificate's signatures."""
    return {name: plain(getattr(event, name)) for name in field_names(type(event)) if name != "at"}


def event_document(event: LedgerEvent) -> dict[str, Any]:
    """Return the flat document of an event, without a certificate's signatures and without `log_index`,
    because a document lists events in their order."""
    own = arguments_of(event)
    if isinstance(event, Certified):
        del own["signatures"]
    return {"name": type(event).__name__, **own, **{name: plain(getattr(event.at, name)) for name in _PLACE}}


def make_event(name: str, at: Place, arguments: Mapping[str, Any]) -> LedgerEvent:
    """Return the event of this name from its `arguments_of`.

    Raises:
        InvalidValueError: an unknown event, unknown or missing arguments, or a value out of range.
    """
    return _kind(name).completed(arguments, at=at)


def read_event(document: object, log_index: int) -> LedgerEvent:
    """Parse the flat document of an event; `log_index` is its position in the history.

    Raises:
        InvalidValueError: an unknown event, unknown or missing keys, or a value out of range.
    """
    record = document if isinstance(document, dict) else {}
    kind = _kind(record.get("name"))
    at = Place.completed({key: record[key] for key in _PLACE if key in record}, log_index=log_index)
    own = {key: value for key, value in record.items() if key not in ("name", *_PLACE)}
    known: dict[str, Any] = {"signatures": ()} if kind is Certified else {}
    return kind.completed(own, at=at, **known)


def _kind(name: object) -> type[LedgerEvent]:
    kind = EVENTS.get(name) if isinstance(name, str) else None
    if kind is None:
        raise InvalidValueError(f"an event is one of {', '.join(EVENTS)}, got {name!r}")
    return kind
