"""Blocks around a history that no chain has written: headers, transactions, receipts and a state, as Ethereum
hashes them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import groupby

import rlp

from chain_devnet.trie import EMPTY_ROOT, update
from ledgerfed.audit.contract import contract_logs, transcript_slot
from ledgerfed.audit.history import FederationHistory
from ledgerfed.ledger.calls import functions
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.replay.events import Certified, LedgerEvent


def on_a_chain(history: FederationHistory) -> FederationHistory:
    """Return the history as a chain would tell it: same blocks and times, with hashes and proofs."""
    proofs: dict[bytes, bytes] = {}
    events: list[LedgerEvent] = []
    head = history.head
    state = _state(history, proofs)
    for number, told in groupby(history.events, lambda event: event.at.block_number):
        found = _block(history.federation, list(told), state if number == head.number else bytes(32), proofs)
        events += found
        if number == head.number:
            head = replace(head, hash=found[0].at.block_hash)
    if events[-1].at.block_number != head.number:
        head = replace(head, hash=_put(_header(head.number, 0, state, EMPTY_ROOT, EMPTY_ROOT), proofs))
    return replace(history, events=tuple(events), head=head, proofs=proofs)


def _block(
    federation: Federation, events: Sequence[LedgerEvent], state: bytes, proofs: dict[bytes, bytes]
) -> list[LedgerEvent]:
    """Mine a block with these events; return them where they stand now."""
    transactions, receipts, mined = [], [], []
    for _, told in groupby(events, lambda event: event.at.tx_hash):
        group = list(told)
        nonce = events[0].at.block_number * 1000 + len(transactions)
        call = b"".join(_call(event) for event in group if isinstance(event, Certified))
        transactions.append(rlp.encode([nonce, 0, 0, federation.contract, 0, call, 27, 1, 1]))
        logs = [contract_logs()[type(event).__name__].write(event) for event in group]
        receipts.append(rlp.encode([1, 21_000, bytes(256), [[federation.contract, *log] for log in logs]]))
        mined += [(event, keccak(transactions[-1])) for event in group]
    number, timestamp = events[0].at.block_number, events[0].at.timestamp
    roots = (_indexed(transactions, proofs), _indexed(receipts, proofs))
    block_hash = _put(_header(number, timestamp, state, *roots), proofs)
    return [replace(e, at=replace(e.at, block_hash=block_hash, tx_hash=tx)) for e, tx in mined]


def _header(number: int, timestamp: int, state: bytes, transactions: bytes, receipts: bytes) -> bytes:
    roots = [bytes(32), bytes(32), bytes(20), state, transactions, receipts]
    return rlp.encode(
        [*roots, bytes(256), 0, number, 30_000_000, 21_000, timestamp, b"", bytes(32), bytes(8)]
    )


def _call(event: Certified) -> bytes:
    outcome = (event.manifest, event.model, event.reputations, b"".join(event.signatures))
    return functions()["certify"].encode(event.round, *outcome)


def _state(history: FederationHistory, proofs: dict[bytes, bytes]) -> bytes:
    slot = {keccak(word(transcript_slot())): rlp.encode(history.head.transcript.lstrip(b"\0"))}
    account = rlp.encode([1, 0, _trie(slot, proofs), history.code_hash])
    return _trie({keccak(history.federation.contract): account}, proofs)


def _indexed(items: Sequence[bytes], proofs: dict[bytes, bytes]) -> bytes:
    return _trie({rlp.encode(index): item for index, item in enumerate(items)}, proofs)


def _trie(items: dict[bytes, bytes], proofs: dict[bytes, bytes]) -> bytes:
    root, nodes = update({}, EMPTY_ROOT, items)
    proofs |= nodes
    return root


def _put(item: bytes, proofs: dict[bytes, bytes]) -> bytes:
    proofs[keccak(item)] = item
    return keccak(item)
