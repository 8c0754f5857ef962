"""Step 13 of an audit: proves from block hashes that the chain has the events of an audit bundle.

The bundle lists the events of a federation's smart contract, each with its block and transaction, up to the
head at which the history was read. Its proofs (`audit.history`) are stored by hash. The hash of a block is
that of its header, which holds the roots of three Merkle-Patricia tries: state, transactions and receipts
(Ethereum yellow paper, appendices B to D). A trie's nodes are named by their hash too. So a trusted block
hash proves everything in the block.

Rules:
1. At the head, the contract has the bundle's code and holds the bundle's last transcript. So no round up to
   the head is left out.
2. The blocks with events ascend by number, and their times do not fall.
3. Each event's transaction is in its block, in the bundle's order, and its receipt has exactly the contract's
   events that the bundle lists for it.
4. The signatures of a certificate are those that its transaction carried.
5. Every header and node is read for one of these rules, so nothing can hide among the proofs.

Whether the chain really has blocks with these hashes is for the caller to compare.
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

_CALLDATA_FIELD = {None: 5, 1: 6, 2: 7, 3: 7, 4: 7, 0x7E: 7}
"""The position of the calldata in a transaction, by its type (EIP-2718). Legacy transactions have no type,
and 0x7E is a deposit on a chain of the OP Stack."""
_MAX_KEY_DIGITS = 64
"""The longest key of a trie in hexadecimal digits: the hash of an address."""
_MIN_HEADER_FIELDS = 15
"""Ethereum's first headers had so many fields; later forks have only appended others."""
_BRANCH_ITEMS = 17
"""A branch node has a child for each hexadecimal digit, and a value."""


def check_places(history: FederationHistory) -> int:
    """Check the history's events and head against its proofs; return how many blocks have events.

    Raises:
        VerificationError: an event is elsewhere or missing, the contract held another transcript or code at
            the head, or a proof's node is missing or unused.
    """
    try:
        return _apply_rules(history, _Proofs(history.proofs))
    except (AttributeError, IndexError, TypeError, ValueError) as error:
        # Hashes hold, so whoever made the bundle hashed something that no chain writes.
        raise VerificationError(
            f"a header, a node of a trie or a receipt has no such form: {error}"
        ) from error


def _apply_rules(history: FederationHistory, proofs: _Proofs) -> int:
    """Check rules 1 to 5, and return how many blocks have events."""
    _check_head(history, proofs)

    # Rule 2. An event's `at` says where the bundle puts it: block, time and transaction.
    block_hashes = dict.fromkeys(event.at.block_hash for event in history.events)
    headers = [proofs.read_header(block_hash) for block_hash in block_hashes]
    for before, after in pairwise(headers):
        if before.number >= after.number or before.timestamp > after.timestamp:
            raise VerificationError(f"block {after.number} cannot follow block {before.number}")

    events_by_block = groupby(history.events, lambda event: event.at.block_hash)
    for header, (_, events) in zip(headers, events_by_block, strict=True):
        _check_block(history, proofs, header, list(events))
    proofs.require_all_used()
    return len(block_hashes)


@dataclass(frozen=True, slots=True)
class _Header:
    """The fields of a block's header that the audit reads.

    Attributes:
        number: the block's number.
        timestamp: its time, in seconds since 1970.
        state_root: the root of the trie of accounts after the block, whose keys are hashes of addresses.
        transactions_root: the root of the trie of its transactions, whose keys are their positions in RLP.
        receipts_root: the root of the trie of their receipts, under the same keys.
    """

    number: int
    timestamp: int
    state_root: bytes
    transactions_root: bytes
    receipts_root: bytes


class _Proofs:
    """Reads headers and trie nodes by their hash, and records which were read."""

    def __init__(self, nodes: Mapping[bytes, bytes]) -> None:
        self._nodes = nodes
        self._used: set[bytes] = set()
        self._tries: dict[bytes, dict[str, bytes]] = {}

    def read_header(self, block_hash: bytes) -> _Header:
        """Return the decoded header of a block."""
        if block_hash not in self._nodes:
            raise VerificationError(f"the bundle has no header of block {to_hex(block_hash)}")
        fields = self._use_node(block_hash)
        if not isinstance(fields, list) or len(fields) < _MIN_HEADER_FIELDS:
            raise VerificationError(f"{to_hex(block_hash)} is no hash of a block's header")
        return _Header(
            number=int.from_bytes(fields[8]),
            timestamp=int.from_bytes(fields[11]),
            state_root=fields[3],
            transactions_root=fields[4],
            receipts_root=fields[5],
        )

    def read_trie(self, root: bytes) -> dict[str, bytes]:
        """Return those values of a trie to which the bundle's nodes lead, by key in hexadecimal.

        A node that occurs twice is refused, which never happens on a chain, and each trie is read once even
        if many blocks claim it: both limit the work to the size of the bundle.
        """
        if root not in self._tries:
            self._tries[root] = self._walk_trie(root)
        return self._tries[root]

    def _walk_trie(self, root: bytes) -> dict[str, bytes]:
        values: dict[str, bytes] = {}
        visited: set[bytes] = set()
        to_visit: list[tuple[str, Any]] = [("", root)]  # the digits of the key so far, and the node there
        while to_visit:
            path, node = to_visit.pop()
            if len(path) > _MAX_KEY_DIGITS:
                raise VerificationError(
                    f"the trie {to_hex(root)} has a key of more than {_MAX_KEY_DIGITS} digits"
                )
            # A parent names its child by hash, unless the child is short enough to stand in it as a list.
            if isinstance(node, bytes):
                if node not in self._nodes:
                    continue  # a part of the trie that the proofs leave out
                if node in visited:
                    raise VerificationError(f"the trie {to_hex(root)} has the node {to_hex(node)} twice")
                visited.add(node)
                node = self._use_node(node)

            if len(node) == _BRANCH_ITEMS:
                for digit, child in enumerate(node[:16]):
                    if child:
                        to_visit.append((f"{path}{digit:x}", child))
            elif len(node) == 2:
                # Further digits of the key in hex-prefix encoding (appendix C). Its flag is 0 or 1 for an
                # extension, which leads to a child, and 2 or 3 for a leaf. A zero follows an even flag.
                digits = node[0].hex()
                flag = int(digits[0], 16)
                longer_path = path + (digits[1:] if flag % 2 else digits[2:])
                if flag < 2:
                    to_visit.append((longer_path, node[1]))
                else:
                    values[longer_path] = node[1]
            else:
                raise VerificationError(f"the trie {to_hex(root)} has a node of {len(node)} parts")
        return values

    def require_all_used(self) -> None:
        """Raise VerificationError for a node that no proof needed (rule 5)."""
        if stray := self._nodes.keys() - self._used:
            raise VerificationError(f"the proof {to_hex(min(stray))} belongs to no event and not to the head")

    def _use_node(self, digest: bytes) -> Any:
        self._used.add(digest)
        return _decode_rlp(self._nodes[digest])


def _check_head(history: FederationHistory, proofs: _Proofs) -> None:
    """Check rule 1. Like all checks here, it calls `same`, which raises unless two values are equal."""
    head, contract = history.head, history.federation.contract
    header = proofs.read_header(head.hash)
    same("the number of the head block", head.number, header.number)
    last = history.events[-1].at
    if (last.block_number, last.block_hash) > (head.number, head.hash):
        raise VerificationError(f"the head is block {head.number}, the last event is in {last.block_number}")

    account = proofs.read_trie(header.state_root).get(keccak(contract).hex())
    if account is None:
        raise VerificationError(f"no proof shows the contract {to_hex(contract)} at block {head.number}")
    _nonce, _balance, storage_root, code_hash = _decode_rlp(account)
    same("the hash of the contract's code at the head", history.code_hash, code_hash)

    # The storage trie has a slot's value, without leading zeros, under the hash of its number as 32 bytes.
    slot_value = proofs.read_trie(storage_root).get(keccak(word(transcript_slot())).hex())
    if slot_value is None:
        raise VerificationError(f"no proof shows the transcript at block {head.number}")
    same("the transcript at the head", head.transcript, _decode_rlp(slot_value).rjust(32, b"\0"))


def _check_block(
    history: FederationHistory, proofs: _Proofs, header: _Header, events: Sequence[LedgerEvent]
) -> None:
    """Check that a block holds these events of the contract, in this order (rules 3 and 4)."""
    transactions = proofs.read_trie(header.transactions_root)
    key_by_hash = {keccak(transaction): key for key, transaction in transactions.items()}
    receipts = proofs.read_trie(header.receipts_root)
    block = f"block {header.number}"
    previous_position = -1
    for tx_hash, group in groupby(events, lambda event: event.at.tx_hash):
        emitted = list(group)
        for event in emitted:
            claimed = event.at.block_number, event.at.timestamp
            same(f"number and time of {block}", claimed, (header.number, header.timestamp))

        key = key_by_hash.get(tx_hash)
        if key is None or key not in receipts:
            raise VerificationError(f"{block}: no proof shows the transaction {to_hex(tx_hash)}")
        position = int.from_bytes(_decode_rlp(bytes.fromhex(key)))
        if position <= previous_position:
            raise VerificationError(f"{block}: the transaction {to_hex(tx_hash)} came earlier")
        previous_position = position

        # Each event is encoded as the log, topics and data, that the contract would have emitted for it.
        expected_logs = [contract_logs()[type(event).__name__].write(event) for event in emitted]
        if _read_logs(receipts[key], history.federation.contract) != expected_logs:
            raise VerificationError(f"{block}: the transaction {to_hex(tx_hash)} made other events")

        # Rule 4. No log has a certificate's signatures; they are arguments of the call.
        for event in emitted:
            if isinstance(event, Certified):
                signatures = signatures_of(_read_calldata(transactions[key]))
                same(f"the signatures of the certificate in {block}", event.signatures, signatures)


def _read_logs(receipt: bytes, contract: bytes) -> list[tuple[tuple[bytes, ...], bytes]]:
    """Return topics and data of the contract's logs in a receipt."""
    _, fields = _decode_envelope(receipt)
    logs = fields[3]  # after the status, the gas used and the Bloom filter
    return [(tuple(topics), data) for address, topics, data in logs if address == contract]


def _read_calldata(transaction: bytes) -> bytes:
    kind, fields = _decode_envelope(transaction)
    if kind not in _CALLDATA_FIELD:
        raise VerificationError(f"a certificate came by a transaction of type {kind}, which nobody signs")
    calldata: bytes = fields[_CALLDATA_FIELD[kind]]
    return calldata


def _decode_envelope(envelope: bytes) -> tuple[int | None, Any]:
    """Return the type and the fields of a transaction or a receipt; a legacy one has the type None."""
    is_bare_list = envelope[:1] >= b"\xc0"  # as every list begins in RLP; a type is a lower byte
    if is_bare_list:
        return None, _decode_rlp(envelope)
    return envelope[0], _decode_rlp(envelope[1:])


def _decode_rlp(encoded: bytes) -> Any:
    """Return the bytes or nested lists in RLP, Ethereum's serialisation."""
    import rlp

    try:
        return rlp.decode(encoded)
    except (rlp.DecodingError, RecursionError) as error:
        raise VerificationError(f"{to_hex(encoded[:32])}… is no RLP: {error}") from error
