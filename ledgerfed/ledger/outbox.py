"""Sends transactions, each exactly once, however often the program dies in between.

Rules:
- A transaction has a business key: federation, round, kind (with the subject of a challenge) and sender. A
  second send under a key finds the first one and waits for it; other data under the same key is a conflict.
- A call whose effect the ledger can undo (an overturned certificate, a replaced announcement) may be sent
  again.
- The raw bytes are stored before they are sent. A restart sends the same bytes again, so the chain sees one
  transaction however often it receives them.
- One writer per sender chooses nonces: the first free one, so that none is skipped or used twice.
- A transaction has ended when it has a receipt, or when another one used its nonce (SUPERSEDED). After that,
  or after a refusal, the next send under the key is a new attempt.
- A transaction that waits for STUCK_BLOCKS is replaced under its nonce by the same call with higher fees;
  whichever version is mined counts.
- Some calls name the transcript for which they were decided, and the contract refuses them on any other. So a
  transaction that the chain has lost is sent again only if the contract still accepts it, and the same step
  for another transcript is a new attempt, while the old one still waits (threat C1).
- A waiting transaction that the contract would now refuse is cancelled: replaced by a transfer of nothing to
  oneself.
"""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable
from dataclasses import replace
from itertools import count
from typing import TypeVar

from ledgerfed.errors import (
    ConfigurationError,
    ConflictError,
    StoreError,
    TransactionRevertedError,
    WaitTimeoutError,
)
from ledgerfed.ledger.calls import TransactionKind
from ledgerfed.ledger.chain import block_number
from ledgerfed.ledger.fees import Fees, present_fees, raised
from ledgerfed.ledger.keys import Signer
from ledgerfed.ledger.raw_transaction import read_signed
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.transactions import (
    MinedTransaction,
    NotIndexedError,
    Receipt,
    estimate_gas,
    is_known,
    mined_among,
    next_nonce,
    sign,
    transmit,
    why_reverted,
)
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.outbox import OutboxEntry, OutboxState, OutboxStore

RECEIPT_TIMEOUT = 60.0
POLL_INTERVAL = 0.05
BLOCK_WAIT = 1.0
"""The longest wait for word of a block."""
_OF_EPOCHS = (TransactionKind.PROPOSE, TransactionKind.PROPOSE_BY_QUORUM, TransactionKind.OPEN_EPOCH)
_OF_A_HISTORY = (
    TransactionKind.SEAL,
    TransactionKind.SEAL_LEAVES,
    TransactionKind.FORCE,
    TransactionKind.SCORES,
)
"""The calls with the transcript for which they were decided, or for force the seal's block, as an
argument."""
STUCK_BLOCKS = 4
"""After so many blocks without the transaction, its fees count as too low."""
MAX_REPLACEMENTS = 12
"""With so many, the fees are four times the first ones, and no lower than the chain's present ones."""
_CANCEL_GAS = 21_000
_log = logging.getLogger(__name__)
_Value = TypeVar("_Value", int, bytes)


class Outbox:
    """Sends the transactions to one federation, and keeps them in a store until they are mined."""

    def __init__(
        self,
        rpc: JsonRpc,
        store: OutboxStore,
        federation: Federation,
        *,
        receipt_timeout: float = RECEIPT_TIMEOUT,
        poll_interval: float = POLL_INTERVAL,
        sleep: Callable[[float], None] = time.sleep,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._rpc = rpc
        self._store = store
        self._federation = federation
        self._receipt_timeout = receipt_timeout
        self._poll_interval = poll_interval
        self._sleep = sleep
        self._clock = clock
        self._waiting_since: dict[bytes, int] = {}
        self._tended_in = 0

    def send(
        self,
        signer: Signer,
        kind: TransactionKind,
        round_number: int,
        calldata: bytes,
        *,
        about: str = "",
        stands: Callable[[], bool] | None = None,
    ) -> MinedTransaction:
        """Send a call, unless it was sent before, and wait for its receipt.

        `about` distinguishes calls of one kind and round. `stands` returns whether a mined call still has its
        effect; None for calls that nothing can undo.
        Raises:
            ConfigurationError: a demo key on another chain, or the account cannot pay.
            TransactionRevertedError: the contract refuses it, with its reason; before or after sending.
            ConflictError: other data was sent under the same key, or another transaction used the nonce.
            WaitTimeoutError: the transaction is not mined in time; call again to go on waiting.
            ChainUnreachableError: nobody answers; call again to continue.
        """
        with self._store.exclusive(self._federation.chain_id, signer.address):
            self._settle_in_flight(signer.address, signer)
            name = f"{kind}:{about}" if about else str(kind)
            entry = self._enter(signer, name, round_number, calldata, stands)
            if entry.state == OutboxState.QUEUED:
                entry = self._sign(signer, entry)
            if entry.state == OutboxState.SIGNED:
                entry = self._transmit(entry)
        return self._follow(signer, entry)

    def reconcile(self, sender: bytes) -> tuple[OutboxEntry, ...]:
        """Update the transactions that an earlier run left signed or sent: mined, superseded, or sent again.

        Returns:
            The transactions of this sender that still wait, by nonce.
        Raises:
            ChainUnreachableError: nobody answers.
        """
        with self._store.exclusive(self._federation.chain_id, sender):
            self._settle_in_flight(sender)
            return self._store.in_flight(self._federation.chain_id, sender)

    def _settle_in_flight(self, sender: bytes, signer: Signer | None = None) -> None:
        for entry in self._store.in_flight(self._federation.chain_id, sender):
            try:
                settled = self._settle(entry)
            except NotIndexedError:  # its nonce is used, so it holds up no other transaction
                continue
            if settled.state in (OutboxState.SIGNED, OutboxState.SENT):
                settled = self._send_again(settled)
            if settled.state == OutboxState.SENT and signer is not None:
                self._tend(signer, settled)

    def _settle(self, entry: OutboxEntry) -> OutboxEntry:
        """Record the receipt if one of the versions was mined, or that another transaction used the nonce."""
        # The nonce first: a receipt that appears between the two questions is then still found.
        used = next_nonce(self._rpc, entry.sender, "latest") > _known(entry.nonce)
        if mined := mined_among(self._rpc, _versions(entry), expected=used):
            return self._record(entry, *mined)
        if used:
            reason = f"{_named(entry)}: another transaction of 0x{entry.sender.hex()} has nonce {entry.nonce}"
            return self._move(entry, replace(entry, state=OutboxState.SUPERSEDED, reason=reason))
        return entry

    def _send_again(self, entry: OutboxEntry) -> OutboxEntry:
        """Send the newest version again if the chain has lost it and the contract still accepts the call."""
        known = [is_known(self._rpc, version) for version in _versions(entry)]
        if not any(known) and not _cancels(entry):
            why = self._why_not(entry, "pending")
            if why is not None:
                reason = f"{_named(entry)} is not sent again: {why}"
                return self._move(entry, replace(entry, state=OutboxState.SUPERSEDED, reason=reason))
        return (
            self._move(entry, replace(entry, state=OutboxState.SENT)) if known[0] else self._transmit(entry)
        )

    def _why_not(self, entry: OutboxEntry, block: str) -> str | None:
        """Return the contract's reason for refusing the call now; None if it accepts it."""
        try:
            estimate_gas(self._rpc, _named(entry), entry.sender, entry.contract, entry.data, block)
        except TransactionRevertedError as error:
            return str(error)
        return None

    def _tend(self, signer: Signer, entry: OutboxEntry) -> OutboxEntry:
        """Once a block, raise a waiting transaction's fees or cancel it, if that is necessary."""
        head, since = block_number(self._rpc), self._waiting_since
        self._tended_in = head
        begun = since.setdefault(_known(entry.tx_hash), head)
        if head == begun:
            return entry
        why = None if _cancels(entry) else self._why_not(entry, "latest")
        stuck = head - begun >= STUCK_BLOCKS and len(_versions(entry)) <= MAX_REPLACEMENTS
        if not stuck and (why is None or _cancels(entry)):
            return entry
        replaced = self._replace(signer, entry, why)
        since[_known(replaced.tx_hash)] = head
        return replaced

    def _replace(self, signer: Signer, entry: OutboxEntry, why_cancel: str | None) -> OutboxEntry:
        """Send a version with higher fees: the same call, or with `why_cancel` a transfer of nothing."""
        old = read_signed(_known(entry.raw))
        fees = raised(old.fees, present_fees(self._rpc, entry.sender))
        if fees == old.fees:  # gas is free, so no higher fee helps; but an endpoint may have lost it
            return self._send_again(entry)
        cancels = why_cancel is not None or _cancels(entry)
        to, data, gas = (entry.contract, entry.data, old.gas)
        if cancels:
            to, data, gas = entry.sender, b"", _CANCEL_GAS
        raw = sign(signer, entry.chain_id, _known(entry.nonce), gas, to, data, fees)
        _log.warning(
            "%s waits (transaction 0x%s): %s",
            _named(entry),
            _known(entry.tx_hash).hex(),
            _how(fees, why_cancel),
        )
        versions = b"".join(_versions(entry))
        after = self._move(entry, replace(entry, raw=raw, tx_hash=keccak(raw), earlier=versions))
        try:
            return self._transmit(after)
        except (ConflictError, ConfigurationError) as error:
            _log.warning("%s: the chain does not take the replacement: %s", _named(entry), error)
            return after  # the one before was mined meanwhile, or goes on waiting

    def _enter(
        self,
        signer: Signer,
        kind: str,
        round_number: int,
        calldata: bytes,
        stands: Callable[[], bool] | None,
    ) -> OutboxEntry:
        sender, chain_id, contract = signer.address, self._federation.chain_id, self._federation.contract
        entry = self._store.latest(chain_id, contract, round_number, kind, sender)
        fresh = OutboxEntry(chain_id, contract, round_number, kind, sender, attempt=0, data=calldata)
        if entry is None:
            self._store.add(fresh)
            return fresh
        if entry.nonce is None:  # never signed, so the chain cannot know it
            return self._move(entry, replace(fresh, attempt=entry.attempt))
        if entry.state == OutboxState.MINED:
            entry = self._recheck_mined(entry)
        undone = entry.state == OutboxState.MINED and stands is not None and not stands()
        ended = entry.state in (OutboxState.REVERTED, OutboxState.SUPERSEDED)
        if undone or ended or _history(entry) != _history(fresh):
            fresh = replace(fresh, attempt=entry.attempt + 1)
            self._store.add(fresh)
            return fresh
        if entry.data != calldata:
            raise ConflictError(
                f"{_named(entry)} is {entry.state} with other data as transaction "
                f"0x{_known(entry.tx_hash).hex()}; a second one under the same key is not sent"
            )
        return entry

    def _recheck_mined(self, entry: OutboxEntry) -> OutboxEntry:
        # By its block, since an endpoint may have dropped an old transaction from its index.
        block = self._rpc.call("eth_getBlockByNumber", hex(_known(entry.block_number)), False)
        if block is not None and block["hash"] == to_hex(_known(entry.block_hash)):
            return entry
        # A reorganisation dropped the block: the same bytes go out again, if they still mean the same.
        newest = keccak(_known(entry.raw))
        others = b"".join(version for version in _versions(entry) if version != newest)
        unplaced = replace(entry, block_number=None, block_hash=None, gas_used=None)
        sent = replace(unplaced, state=OutboxState.SENT, tx_hash=newest, earlier=others or None)
        settled = self._settle(self._move(entry, sent))
        return self._send_again(settled) if settled.state == OutboxState.SENT else settled

    def _sign(self, signer: Signer, entry: OutboxEntry) -> OutboxEntry:
        try:
            gas = estimate_gas(self._rpc, _named(entry), entry.sender, entry.contract, entry.data)
        except TransactionRevertedError as error:
            self._move(entry, replace(entry, state=OutboxState.REVERTED, reason=str(error)))
            raise
        waiting = {other.nonce for other in self._store.in_flight(entry.chain_id, entry.sender)}
        free = next_nonce(self._rpc, entry.sender, "pending")
        nonce = next(number for number in count(free) if number not in waiting)
        fees = present_fees(self._rpc, entry.sender)
        raw = sign(signer, entry.chain_id, nonce, gas, entry.contract, entry.data, fees)
        return self._move(
            entry, replace(entry, state=OutboxState.SIGNED, nonce=nonce, raw=raw, tx_hash=keccak(raw))
        )

    def _transmit(self, entry: OutboxEntry) -> OutboxEntry:
        transmit(self._rpc, _named(entry), entry.sender, _known(entry.raw))
        return self._move(entry, replace(entry, state=OutboxState.SENT))

    def _follow(self, signer: Signer, entry: OutboxEntry) -> MinedTransaction:
        begun = self._clock()
        while (entry := self._poll_once(signer, entry)).state == OutboxState.SENT:
            if (waited := self._clock() - begun) >= self._receipt_timeout:
                raise WaitTimeoutError(
                    f"{_named(entry)} is not mined after {self._receipt_timeout:g} s (transaction "
                    f"0x{_known(entry.tx_hash).hex()}); call again to go on waiting"
                )
            self._await_block(poll_pause(waited, self._poll_interval))
        for version in _versions(entry):
            self._waiting_since.pop(version, None)
        return _outcome(entry)

    def _await_block(self, pause: float) -> None:
        """Wait for a block after the one that `_tend` saw; for `pause` if the connection cannot tell."""
        came = threading.Event()
        if self._rpc.watch(self._tended_in, self._tended_in + 1, came.set):
            came.wait(BLOCK_WAIT)
            pause = 0.0
        self._sleep(pause)

    def _poll_once(self, signer: Signer, entry: OutboxEntry) -> OutboxEntry:
        """Read an entry again, which another thread of the same sender may have changed, and update it."""
        with self._store.exclusive(entry.chain_id, entry.sender):
            key = (entry.chain_id, entry.contract, entry.round_number, entry.kind, entry.sender)
            found = self._store.latest(*key)
            if found is None:
                raise StoreError(f"{_named(entry)} vanished from the outbox; was the database replaced?")
            try:
                settled = self._settle(found) if found.state == OutboxState.SENT else found
            except NotIndexedError:
                return found
            return self._tend(signer, settled) if settled.state == OutboxState.SENT else settled

    def _record(self, entry: OutboxEntry, version: bytes, receipt: Receipt) -> OutboxEntry:
        others = b"".join(other for other in _versions(entry) if other != version)
        placed = replace(
            entry,
            tx_hash=version,
            earlier=others or None,
            block_number=receipt.block_number,
            block_hash=receipt.block_hash,
            gas_used=receipt.gas_used,
        )
        if _cancels(entry) and version == keccak(_known(entry.raw)):
            reason = f"{_named(entry)} was cancelled, for the federation had moved on"
            return self._move(entry, replace(placed, state=OutboxState.SUPERSEDED, reason=reason))
        if receipt.succeeded:
            return self._move(entry, replace(placed, state=OutboxState.MINED))
        why = why_reverted(self._rpc, entry.sender, entry.contract, entry.data, receipt.block_number)
        reason = f"{_named(entry)} failed in block {receipt.block_number}: {why}"
        return self._move(entry, replace(placed, state=OutboxState.REVERTED, reason=reason))

    def _move(self, before: OutboxEntry, after: OutboxEntry) -> OutboxEntry:
        if after != before:
            self._store.update(after, before.state)
        return after


def poll_pause(waited: float, shortest: float = POLL_INTERVAL) -> float:
    """Return the pause between two requests for a receipt; it grows, since providers count every call."""
    return max(shortest, min(waited / 10, 1.0))


def _outcome(entry: OutboxEntry) -> MinedTransaction:
    if entry.state != OutboxState.MINED:
        refusal = TransactionRevertedError if entry.state == OutboxState.REVERTED else ConflictError
        raise refusal(entry.reason or f"{_named(entry)} is {entry.state}")
    return MinedTransaction(
        kind=TransactionKind(entry.kind.partition(":")[0]),
        round=entry.round_number,
        hash=_known(entry.tx_hash),
        block_number=_known(entry.block_number),
        block_hash=_known(entry.block_hash),
        gas_used=_known(entry.gas_used),
        sender=entry.sender,
    )


def _versions(entry: OutboxEntry) -> tuple[bytes, ...]:
    """Return the hashes of all versions sent under the entry's nonce, the newest first."""
    earlier = entry.earlier or b""
    return (_known(entry.tx_hash), *(earlier[at : at + 32] for at in range(0, len(earlier), 32)))


def _history(entry: OutboxEntry) -> bytes | None:
    """Return the transcript (or block) for which a call was decided; None for a call that names none."""
    return entry.data[4:36] if entry.kind in _OF_A_HISTORY else None


def _cancels(entry: OutboxEntry) -> bool:
    """Return whether the newest version of an entry is the transfer of nothing that cancels its call."""
    return not read_signed(_known(entry.raw)).data


def _how(fees: Fees, why_cancel: str | None) -> str:
    offer = f"fees raised to {fees.most} wei per gas"
    return f"sent again, {offer}" if why_cancel is None else f"cancelled, {offer}: {why_cancel}"


def _known(value: _Value | None) -> _Value:
    if value is None:
        raise StoreError(
            "a transaction in the outbox lacks a value that its state requires; was the database edited?"
        )
    return value


def _named(entry: OutboxEntry) -> str:
    what = "epoch" if entry.kind in _OF_EPOCHS else "round"
    return f"{entry.kind} of {what} {entry.round_number}" if entry.round_number else entry.kind
