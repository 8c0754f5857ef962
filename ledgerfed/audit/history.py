"""The history of a federation as an auditor needs it, and its encoding in an audit bundle.

The federation's smart contract records only hashes, so a history has three parts:

- what the chain holds, in one canonical JSON document, `chain.json`: the contract's events in order, the
  signatures of each certificate, and the head at which the history was read;
- the blobs behind those hashes: configurations, models, members' updates, and each round's manifest and
  evidence;
- the *proofs*, block headers and Merkle trie nodes, which tie the events to the hash of the head.

A history that exists has its events in chain order, and each blob and proof under its true hash. Whether the
events are legal is for `audit.verify` to find. This module does not read chains or stores.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from types import MappingProxyType
from typing import Any

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import canonical_json, fields, parse_canonical, rows
from ledgerfed.protocol.charter import SignedAnswer
from ledgerfed.protocol.document import Record, plain, read_value
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import (
    MAX_NUMBER,
    Hash,
    Signature,
    from_hex,
    keccak,
    require_hash,
    require_range,
    to_hex,
)
from ledgerfed.protocol.replay.events import Certified, LedgerEvent, event_document, read_event

NO_PROOFS = b"\xc0"
"""The empty list in RLP, Ethereum's encoding of nested bytes."""
_KEYS = ("chain_id", "contract", "code_hash", "events", "certificates", "head")
"""The keys of `chain.json`."""


@dataclass(frozen=True, slots=True)
class ChainHead(Record):
    """The block at which the history was read.

    Attributes:
        number: the block's number.
        hash: the block's hash.
        transcript: the contract's running hash over all its changes, as it stood in that block.
    """

    number: int
    hash: Hash
    transcript: Hash


@dataclass(frozen=True, slots=True)
class FederationHistory:
    """A federation's history, from the deployment of its contract to the block `head`.

    Attributes:
        federation: the chain's id and the contract's address.
        config: the configuration document at the deployment.
        code_hash: the keccak-256 of the contract's code on the chain, with its immutable values.
        events: the contract's events, in chain order. Their `log_index` counts them here from 0, because no
            proof shows how many logs of other contracts come before in a block.
        head: the block at which the history was read.
        blobs: by keccak-256, the documents of the valid certificates, the first model, the configurations of
            later epochs, members' statements, and a study's signed proposal with its approvals.
        proofs: block headers and trie nodes by keccak-256; empty if the chain's endpoint provides none.
        shards: by keccak-256, the pieces of a neural network's first model and of its available updates.
            The mapping may read each from the disk only when it is asked for.
        answers: for a study of a consortium, its members' later answers to the proposal; otherwise None.
        lacking_rounds: a study's certified rounds after `head` that are left out because the exporting site
            lacks their evidence; that is the exporter's word.
    """

    federation: Federation
    config: bytes
    code_hash: bytes
    events: tuple[LedgerEvent, ...]
    head: ChainHead
    blobs: Mapping[bytes, bytes]
    proofs: Mapping[bytes, bytes]
    shards: Mapping[bytes, bytes] = field(default_factory=dict)
    answers: tuple[SignedAnswer, ...] | None = None
    lacking_rounds: tuple[int, ...] = ()

    def __post_init__(self) -> None:
        require_hash("the code hash", self.code_hash)
        blocks = [event.at.block_number for event in self.events]
        if blocks != sorted(blocks):
            raise InvalidValueError(f"events must stand in chain order, got blocks {blocks}")
        for name, blob in (*self.blobs.items(), *self.proofs.items()):
            if keccak(blob) != name:
                raise InvalidValueError(f"the blob {to_hex(name)} hashes to {to_hex(keccak(blob))}")
        events = (
            replace(event, at=replace(event.at, log_index=place)) for place, event in enumerate(self.events)
        )
        object.__setattr__(self, "events", tuple(events))
        object.__setattr__(self, "blobs", MappingProxyType(dict(self.blobs)))
        object.__setattr__(self, "proofs", MappingProxyType(dict(self.proofs)))

    def chain_bytes(self) -> bytes:
        """Return the canonical bytes of `chain.json`."""
        return canonical_json(
            {
                **self.federation.document(),
                "code_hash": to_hex(self.code_hash),
                "events": [event_document(event) for event in self.events],
                "certificates": [
                    {"round": event.round, "signatures": plain(event.signatures)}
                    for event in self.events
                    if isinstance(event, Certified)
                ],
                "head": self.head.document(),
            }
        )

    def proof_bytes(self) -> bytes:
        """Return the proofs as one RLP list, ascending by hash."""
        import rlp

        encoded: bytes = rlp.encode([self.proofs[name] for name in sorted(self.proofs)])
        return encoded


def read_history(
    config: bytes,
    chain: bytes,
    proofs: bytes,
    blobs: Mapping[bytes, bytes],
    shards: Mapping[bytes, bytes] | None = None,
) -> FederationHistory:
    """Decode a history from the configuration document, `chain.json`, the proofs, blobs and shards.

    Raises:
        InvalidValueError: not canonical, unknown or missing keys, a value out of range, or a blob with a
            wrong hash.
    """
    record = fields("chain.json", parse_canonical(chain), _KEYS)
    return FederationHistory(
        federation=Federation.from_document({key: record[key] for key in ("chain_id", "contract")}),
        config=config,
        code_hash=from_hex("code_hash", record["code_hash"]),
        events=_read_events(record),
        head=ChainHead.from_document(record["head"]),
        blobs=blobs,
        proofs=_read_proofs(proofs),
        shards=shards or {},
    )


def without_log_indices(chain: bytes) -> bytes:
    """Return `chain.json` of a bundle of version 1 as today's; its events named their `log_index`, too.

    Raises:
        InvalidValueError: it is not canonical, or the events are not in chain order, once each.
    """
    record = fields("chain.json", parse_canonical(chain), _KEYS)
    events = [dict(event) if isinstance(event, dict) else {} for event in rows("events", record["events"])]
    order = []
    for event in events:
        # A missing key becomes -1, which is out of range.
        block = require_range("block_number", event.get("block_number", -1), 0, MAX_NUMBER)
        log_index = require_range("log_index", event.pop("log_index", -1), 0, MAX_NUMBER)
        order.append((block, log_index))
    if order != sorted(set(order)):
        raise InvalidValueError(f"events must stand in chain order, once each, got {order}")
    return canonical_json(record | {"events": events})


def _read_proofs(encoded: bytes) -> dict[bytes, bytes]:
    """Return the proofs by hash; only the order in which `proof_bytes` writes them is accepted."""
    import rlp

    try:
        nodes = rlp.decode(encoded, rlp.sedes.CountableList(rlp.sedes.binary))
    except (rlp.exceptions.RLPException, RecursionError) as error:
        raise InvalidValueError(f"the proofs are no RLP list of bytes: {error}") from error
    proofs = {keccak(node): node for node in nodes}
    if list(proofs) != sorted(proofs) or len(proofs) != len(nodes):
        raise InvalidValueError("the proofs do not ascend by their hashes, once each")
    return proofs


def _read_events(record: dict[str, Any]) -> tuple[LedgerEvent, ...]:
    """Return the events, with the signatures of the separate list of certificates added, in its order."""
    certificates = iter(rows("certificates", record["certificates"]))
    events: list[LedgerEvent] = []
    for number, document in enumerate(rows("events", record["events"])):
        event = read_event(document, number)
        if isinstance(event, Certified):
            certificate = fields("a certificate", next(certificates, None), ("round", "signatures"))
            require_range("the round of a certificate", certificate["round"], 0, MAX_NUMBER)
            if certificate["round"] != event.round:
                raise InvalidValueError(
                    f"round {event.round} was certified, its certificate says round {certificate['round']}"
                )
            signatures = read_value("signatures", tuple[Signature, ...], certificate["signatures"])
            event = replace(event, signatures=signatures)
        events.append(event)
    if next(certificates, None) is not None:
        raise InvalidValueError("there are more certificates than certified rounds")
    return tuple(events)
