"""Proves from block hashes where the events are on the chain, and what the contract held at the head.

The hash of a block is that of its header, which holds the roots of three Merkle-Patricia tries: state,
transactions and receipts (Ethereum yellow paper, appendices B to D). A trie's nodes are named by their hash
too. So a trusted block hash proves everything in the block.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby, pairwise
from typing import Any

from ledgerfed.audit.contract import contract_logs, transcript_slot
from ledgerfed.audit.history import FederationHistory
from ledgerfed.audit.round_checks import same
from ledgerfed.errors import VerificationError
from ledgerfed.protocol.hashing import keccak, to_hex, word
from ledgerfed.protocol.replay.certificates import signatures_of
from ledgerfed.protocol.replay.events import Certified, LedgerEvent

# The position of the calldata in a signed transaction, by its type; legacy ones have no type (EIP-2718).
_CALL = {None: 5, 1: 6, 2: 7, 3: 7, 4: 7, 0x7E: 7}
_PATH = 64
"""The longest key in nibbles: the hash of an address."""


def check_places(history: FederationHistory) -> int:
    """Check the bundle's blocks against their headers; return how many blocks have events.

    Raises:
        VerificationError: an event is elsewhere or missing, the contract held another transcript or code at
            the head, or a proof's node is missing or unused.
    """
    try:
        return _check(history, _Proofs(history.proofs))
    except (AttributeError, IndexError, TypeError, ValueError) as error:
        # Hashes hold, so whoever made the bundle hashed something that no chain writes.
        raise VerificationError(
            f"a header, a node of a trie or a receipt has no such form: {error}"
        ) from error


def _check(history: FederationHistory, proofs: _Proofs) -> int:
    _check_head(history, proofs)
    blocks = {event.at.block_hash: event.at.block_number for event in history.events}
    headers = [proofs.header(block_hash) for block_hash in blocks]
    for before, after in pairwise(headers):
        if before.number >= after.number or before.timestamp > after.timestamp:
            raise VerificationError(f"block {after.number} cannot follow block {before.number}")
    for header, (_, events) in zip(
        headers, groupby(history.events, lambda event: event.at.block_hash), strict=True
    ):
        _check_block(history, proofs, header, list(events))
    proofs.require_all_used()
    return len(blocks)


@dataclass(frozen=True, slots=True)
class _Header:
    number: int
    timestamp: int
    state: bytes
    transactions: bytes
    receipts: bytes


class _Proofs:
    """Headers and trie nodes by their hash; it records which were used."""

    def __init__(self, nodes: Mapping[bytes, bytes]) -> None:
        self._nodes = nodes
        self._used: set[bytes] = set()
        self._leaves: dict[bytes, dict[str, bytes]] = {}

    def header(self, block_hash: bytes) -> _Header:
        """Return the decoded header of a block."""
        if block_hash not in self._nodes:
            raise VerificationError(f"the bundle has no header of block {to_hex(block_hash)}")
        item = self._item(block_hash)
        if not isinstance(item, list) or len(item) < 15:
            raise VerificationError(f"{to_hex(block_hash)} is no hash of a block's header")
        number, timestamp = (int.from_bytes(item[place]) for place in (8, 11))
        return _Header(number, timestamp, item[3], item[4], item[5])

    def leaves(self, root: bytes) -> dict[str, bytes]:
        """Return the values of a trie that the nodes reveal, by key in hexadecimal.

        A node that occurs twice is refused, which never happens on a chain, and each trie is read once even
        if many blocks claim it: both limit the work to the size of the bundle.
        """
        if root not in self._leaves:
            self._leaves[root] = self._read_leaves(root)
        return self._leaves[root]

    def _read_leaves(self, root: bytes) -> dict[str, bytes]:
        found: dict[str, bytes] = {}
        seen: set[bytes] = set()
        below: list[tuple[str, Any]] = [("", root)]
        while below:
            path, node = below.pop()
            if len(path) > _PATH:
                raise VerificationError(f"the trie {to_hex(root)} has a key of more than {_PATH} digits")
            if isinstance(node, bytes):
                if node not in self._nodes:
                    continue
                if node in seen:
                    raise VerificationError(f"the trie {to_hex(root)} has the node {to_hex(node)} twice")
                seen.add(node)
                node = self._item(node)
            if len(node) == 17:
                below += [(path + f"{nibble:x}", child) for nibble, child in enumerate(node[:16]) if child]
            elif len(node) == 2:
                packed = node[0].hex()
                kind = int(packed[0], 16)  # 0 and 1 lead on, 2 and 3 end; odd ones have an odd path
                own = path + packed[2 - kind % 2 :]
                if kind < 2:
                    below.append((own, node[1]))
                else:
                    found[own] = node[1]
            else:
                raise VerificationError(f"the trie {to_hex(root)} has a node of {len(node)} parts")
        return found

    def require_all_used(self) -> None:
        """Raise VerificationError for a node that no proof needed."""
        if stray := self._nodes.keys() - self._used:
            raise VerificationError(f"the proof {to_hex(min(stray))} belongs to no event and not to the head")

    def _item(self, digest: bytes) -> Any:
        self._used.add(digest)
        return _decoded(self._nodes[digest])


def _check_head(history: FederationHistory, proofs: _Proofs) -> None:
    head, contract = history.head, history.federation.contract
    header = proofs.header(head.hash)
    same("the number of the head block", head.number, header.number)
    last = history.events[-1].at
    if (last.block_number, last.block_hash) > (head.number, head.hash):
        raise VerificationError(f"the head is block {head.number}, the last event is in {last.block_number}")
    account = proofs.leaves(header.state).get(keccak(contract).hex())
    if account is None:
        raise VerificationError(f"no proof shows the contract {to_hex(contract)} at block {head.number}")
    _, _, storage, code_hash = _decoded(account)
    same("the hash of the contract's code at the head", history.code_hash, code_hash)
    held = proofs.leaves(storage).get(keccak(word(transcript_slot())).hex())
    if held is None:
        raise VerificationError(f"no proof shows the transcript at block {head.number}")
    same("the transcript at the head", head.transcript, _decoded(held).rjust(32, b"\0"))


def _check_block(
    history: FederationHistory, proofs: _Proofs, header: _Header, events: Sequence[LedgerEvent]
) -> None:
    """Check that a block holds exactly these events of the contract, in this order."""
    told = proofs.leaves(header.transactions)
    transactions = {keccak(transaction): key for key, transaction in told.items()}
    receipts = proofs.leaves(header.receipts)
    before = -1
    for tx_hash, group in groupby(events, lambda event: event.at.tx_hash):
        emitted = list(group)
        what = f"block {header.number}"
        for event in emitted:
            same(f"number and time of {what}", _when(event), (header.number, header.timestamp))
        key = transactions.get(tx_hash)
        if key is None or key not in receipts:
            raise VerificationError(f"{what}: no proof shows the transaction {to_hex(tx_hash)}")
        place = int.from_bytes(_decoded(bytes.fromhex(key)))
        if place <= before:
            raise VerificationError(f"{what}: the transaction {to_hex(tx_hash)} came earlier")
        before = place
        written = [contract_logs()[type(event).__name__].write(event) for event in emitted]
        if _logs(receipts[key], history.federation.contract) != written:
            raise VerificationError(f"{what}: the transaction {to_hex(tx_hash)} made other events")
        for event in emitted:
            if isinstance(event, Certified):
                signed = signatures_of(_call(told[key]))
                same(f"the signatures of the certificate in {what}", event.signatures, signed)


def _when(event: LedgerEvent) -> tuple[int, int]:
    return event.at.block_number, event.at.timestamp


def _logs(receipt: bytes, contract: bytes) -> list[tuple[tuple[bytes, ...], bytes]]:
    """Return topics and data of the contract's logs in a receipt."""
    _, item = _typed(receipt)
    return [(tuple(topics), data) for address, topics, data in item[3] if address == contract]


def _call(transaction: bytes) -> bytes:
    kind, item = _typed(transaction)
    if kind not in _CALL:
        raise VerificationError(f"a certificate came by a transaction of type {kind}, which nobody signs")
    call: bytes = item[_CALL[kind]]
    return call


def _typed(envelope: bytes) -> tuple[int | None, Any]:
    """Return the type and the fields of a transaction or a receipt."""
    if envelope[:1] >= b"\xc0":
        return None, _decoded(envelope)
    return envelope[0], _decoded(envelope[1:])


def _decoded(encoded: bytes) -> Any:
    import rlp

    try:
        return rlp.decode(encoded)
    except (rlp.DecodingError, RecursionError) as error:
        raise VerificationError(f"{to_hex(encoded[:32])}… is no RLP: {error}") from error
