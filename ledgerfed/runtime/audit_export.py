"""A federation's history as the audit wants it, read from its chain and from whoever holds the documents."""

from __future__ import annotations

import logging
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path

from ledgerfed.audit.contract import transcript_slot
from ledgerfed.audit.history import ChainHead, FederationHistory
from ledgerfed.audit.round_checks import standing as standing_certificates
from ledgerfed.consensus.history import held_openings
from ledgerfed.errors import NotFoundError, UnprovableError
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.transactions import observe_transaction
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import EMPTY, keccak
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.statement import bound_statement
from ledgerfed.replay import FederationState, apply
from ledgerfed.replay.events import Certified, EpochOpened, Genesis, LedgerEvent, RoundEvent
from ledgerfed.runtime.directory import require_founded
from ledgerfed.runtime.workspace import chain_of, connect
from ledgerfed.store import open_store

_log = logging.getLogger(__name__)
Fetch = Callable[[bytes], bytes]
"""Returns bytes by their keccak-256; raises NotFoundError when nobody has them."""


def read_history(ledger: LedgerGateway, deployed_in: int, fetch: Fetch) -> FederationHistory:
    """Return the history up to the present head: events from the chain, documents by hash.

    It has no proofs where the chain or its endpoint tells none; a warning says why. NotFoundError: a document
    is nowhere to be had.
    """
    head = ledger.header(ledger.block_number())
    events = ledger.read_events(deployed_in, head.number)
    genesis = next(event for event in events if isinstance(event, Genesis))
    config = fetch(genesis.config_hash)
    try:
        proofs = ledger.prove(events, head, transcript_slot())
    except UnprovableError as error:
        _log.warning("the archive does not prove in which blocks its events stand: %s", error)
        proofs = {}
    return FederationHistory(
        federation=ledger.federation,
        config=config,
        code_hash=keccak(ledger.code()),
        events=events,
        head=ChainHead(head.number, head.hash, ledger.transcript(head.number)),
        blobs=_documents(FederationState(ledger.federation, contract=ledger.contract), events, config, fetch),
        proofs=proofs,
    )


def read_directory(directory: Path, rpc: str | None) -> FederationHistory:
    """Read the history of a workspace's federation afresh from its chain."""
    file = require_founded(directory, rpc)
    with chain_of(directory, rpc) as url, open_store(directory) as store:
        return read_history(connect(url, file), file.deployed_in, store.blobs.get)


def gas_by_round(
    ledger: LedgerGateway, rpc: JsonRpc, deployed_in: int
) -> tuple[int, Mapping[int, Mapping[str, int]]]:
    """Return the gas of the deployment, and per round the gas by kind of transaction, summed."""
    events = ledger.read_events(deployed_in, ledger.block_number())
    founded_in = next(event.at.tx_hash for event in events if isinstance(event, Genesis))
    numbers = {event.at.tx_hash: event.round for event in events if isinstance(event, RoundEvent)}
    rounds = defaultdict[int, Counter[str]](Counter)
    for transaction, number in numbers.items():
        observed = observe_transaction(rpc, transaction)
        kind = observed.kind.value if observed.kind else "through another contract"
        rounds[number][kind] += observed.gas_used
    return observe_transaction(rpc, founded_in).gas_used, rounds


def _documents(
    state: FederationState, events: tuple[LedgerEvent, ...], config: bytes, fetch: Fetch
) -> dict[bytes, bytes]:
    """Return what the history refers to by hash: of the certificates that stand manifests, evidences, models,
    available payloads and members' statements, and the rules of the later epochs in which they came about."""
    blobs: dict[bytes, bytes] = {}

    def keep(digest: bytes) -> bytes:
        blobs[digest] = fetch(digest)
        return blobs[digest]

    rules, standing = FederationConfig.from_bytes(config), frozenset(standing_certificates(events))
    new_rules = EMPTY
    for event in events:
        state = apply(state, event)
        if isinstance(event, Genesis):
            keep(event.model)
        elif isinstance(event, EpochOpened):
            new_rules = event.config_hash
        elif isinstance(event, Certified) and event in standing:
            if new_rules != EMPTY:
                rules, new_rules = FederationConfig.from_bytes(keep(new_rules)), EMPTY
            keep(event.model)
            evidence = RoundEvidence.from_bytes(keep(Manifest.from_bytes(keep(event.manifest)).evidence))
            for opening in held_openings(rules, evidence):
                keep(opening.update_hash)
            for opening in evidence.openings:
                blobs |= _said(opening, state, fetch)
    return blobs


def _said(opening: Opening, state: FederationState, fetch: Fetch) -> dict[bytes, bytes]:
    """Return what an opened leaf binds of its author's statement: nothing if there is none."""
    found: dict[bytes, bytes] = {}

    def blob(digest: bytes) -> bytes | None:
        with suppress(NotFoundError):
            found[digest] = fetch(digest)
        return found.get(digest)

    member = state.epoch.members[opening.index]
    said = bound_statement(state.federation, opening.index, opening.salt, member, blob)
    return found if said is not None else {}
