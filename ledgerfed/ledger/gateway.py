"""Reads one federation's contract and sends its transactions."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import astuple
from typing import Any

from ledgerfed.errors import ConfigurationError, ConflictError
from ledgerfed.ledger.calls import TransactionKind, functions
from ledgerfed.ledger.chain import connected_chain_id, mine_towards
from ledgerfed.ledger.challenges import Challenge, TwoStatements, WrongMedian
from ledgerfed.ledger.keys import DEMO_CHAIN_IDS, Signer
from ledgerfed.ledger.outbox import POLL_INTERVAL, RECEIPT_TIMEOUT, Outbox
from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.transactions import MinedTransaction
from ledgerfed.ledger.views import read_views, require_round_ledger, state_of
from ledgerfed.protocol.change import Change
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.outbox import OutboxEntry, OutboxStore
from ledgerfed.protocol.typed_data import change_digest, owner_digest
from ledgerfed.protocol.versions import NEWEST_CONTRACT, Contract


class LedgerGateway(LedgerReader):
    """A connection to a deployed RoundLedger. It reads; with an outbox store it also sends."""

    def __init__(
        self,
        rpc: JsonRpc,
        federation: Federation,
        store: OutboxStore | None = None,
        *,
        contract_version: Contract = NEWEST_CONTRACT,
        mine_on_demand: bool = False,
        receipt_timeout: float = RECEIPT_TIMEOUT,
        poll_interval: float = POLL_INTERVAL,
        sleep: Callable[[float], None] = time.sleep,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        """Use `connect`, which checks chain and contract first.

        Without a `store` the gateway only reads. `mine_on_demand`: `wait_for_block` mines missing blocks on a
        development chain. A sent transaction may take `receipt_timeout` seconds to be mined.
        Raises:
            ConfigurationError: mining on demand on a chain that is no development chain.
        """
        if mine_on_demand and federation.chain_id not in DEMO_CHAIN_IDS:
            raise ConfigurationError(
                f"chain {federation.chain_id} mines by itself; leave mine_on_demand to the chain ids "
                f"{' and '.join(map(str, DEMO_CHAIN_IDS))}"
            )
        super().__init__(rpc, federation, contract_version)
        self._mine_on_demand = mine_on_demand
        self._poll_interval = poll_interval
        self._sleep = sleep
        self._outbox: Outbox | None = None
        if store is not None:
            waiting = {"receipt_timeout": receipt_timeout, "poll_interval": poll_interval}
            self._outbox = Outbox(rpc, store, federation, **waiting, sleep=sleep, clock=clock)

    @property
    def mines_on_demand(self) -> bool:
        """Whether `wait_for_block` mines the blocks that it waits for."""
        return self._mine_on_demand

    @classmethod
    def connect(
        cls,
        url: str | JsonRpc,
        contract: bytes,
        store: OutboxStore | None = None,
        *,
        chain_id: int | None = None,
        **options: Any,
    ) -> LedgerGateway:
        """Connect to the RoundLedger at `contract` (20 bytes) behind `url`; `options` as in the constructor.

        Raises:
            ChainUnreachableError: nobody answers at the URL, the chain has another id than `chain_id`, or
                nothing stands at the address.
            ConfigurationError: another contract stands at the address.
        """
        rpc = JsonRpc(url) if isinstance(url, str) else url
        federation = Federation(connected_chain_id(rpc, chain_id), contract)
        return cls(rpc, federation, store, contract_version=require_round_ledger(rpc, federation), **options)

    # ---- transactions ----

    # The contract refuses the first four if its transcript is not the one given. All raise as `Outbox.send`.

    def seal(
        self, signer: Signer, round_number: int, transcript: bytes, root: bytes, n: int
    ) -> MinedTransaction:
        """Write the Merkle root of the members' n signed leaves to the chain."""
        return self._send_under(signer, TransactionKind.SEAL, round_number, transcript, root, n)

    def seal_leaves(
        self, signer: Signer, round_number: int, transcript: bytes, leaves: Mapping[int, bytes]
    ) -> MinedTransaction:
        """Seal with all leaves, by registry index, in the calldata; for `leaves_on_chain`."""
        listed = [leaves.get(index, EMPTY) for index in range(max(leaves, default=-1) + 1)]
        return self._send_under(signer, TransactionKind.SEAL_LEAVES, round_number, transcript, listed)

    def force(self, signer: Signer, round_number: int, sealed_in: bytes, leaf: bytes) -> MinedTransaction:
        """Add the signer's own leaf after the seal in the block with the hash `sealed_in`."""
        return self._send_under(signer, TransactionKind.FORCE, round_number, sealed_in, leaf)

    def scores(self, signer: Signer, round_number: int, transcript: bytes, root: bytes) -> MinedTransaction:
        """Write the root of the score commitments to the chain; `transcript` is the present one."""
        return self._send_under(signer, TransactionKind.SCORES, round_number, transcript, root)

    def certify(
        self,
        signer: Signer,
        round_number: int,
        manifest: bytes,
        model: bytes,
        reputations: bytes,
        signatures: Sequence[bytes],
    ) -> MinedTransaction:
        """End the round with its outcome; `signatures` are 65 bytes each, by ascending committee index.

        After a challenge has overturned the certificate, the next call sends a new transaction.
        """
        return self._send(
            signer,
            TransactionKind.CERTIFY,
            round_number,
            *(round_number, manifest, model, reputations, b"".join(signatures)),
            stands=lambda: self.state().round > round_number,
        )

    def abort(self, signer: Signer, round_number: int) -> MinedTransaction:
        """End a round without an outcome after its deadline."""
        return self._send(signer, TransactionKind.ABORT, round_number, round_number)

    def challenge(self, signer: Signer, challenge: Challenge) -> MinedTransaction:
        """Send the proof of a fault, once per fault and culprit; again if the culprit rejoins in a new epoch.

        Raises (besides what `Outbox.send` raises):
            InvalidValueError, VerificationError: the proof cannot hold.
            NotFoundError: the culprit is not registered (any more).
        """
        about, stands = "", None
        if isinstance(challenge, WrongMedian):
            about = str(challenge.index)
        else:
            address = challenge.culprit(self.federation)
            about, stands = str(self.node(address).index), lambda: self.node(address).removed
        if isinstance(challenge, TwoStatements):
            about = f"{int(challenge.fault)}:{about}"
        call = (challenge.kind, challenge.round, challenge.calldata())
        return self._sending().send(signer, *call, about=about, stands=stands)

    def propose(self, signer: Signer, epoch: int, change: Change) -> MinedTransaction:
        """Announce the changes of epoch `epoch`, replacing an earlier announcement; only the owner may.

        Raises (besides what `Outbox.send` raises):
            ConflictError: another epoch is the next.
        """
        self._require_next(epoch)
        calldata = functions()[TransactionKind.PROPOSE].selector + change.to_bytes()
        return self._sending().send(
            signer,
            TransactionKind.PROPOSE,
            epoch,
            calldata,
            stands=lambda: self.proposal() == change.hash() or self.state().epoch >= epoch,
        )

    def change_digest(self, change: Change) -> bytes:
        """Return what validators sign for `propose_by_quorum`, until the next such call or epoch."""
        epoch, nonce, _ = self._next_decisions()
        return change_digest(self.federation, epoch, nonce, change.hash())

    def owner_digest(self, successor: bytes) -> bytes:
        """Return what validators sign for `replace_owner`, until the next such call or epoch."""
        epoch, _, nonce = self._next_decisions()
        return owner_digest(self.federation, epoch, nonce, successor)

    def propose_by_quorum(
        self, signer: Signer, epoch: int, change: Change, signatures: Sequence[bytes]
    ) -> MinedTransaction:
        """Announce the changes of epoch `epoch` with a quorum's signatures, by ascending seat; anybody may.

        Raises (besides what `propose` raises):
            ConfigurationError: the contract is older than version 3.
        """
        _, nonce, _ = self._next_decisions()
        self._require_next(epoch)
        kind, fields = TransactionKind.PROPOSE_BY_QUORUM, astuple(change)
        calldata = functions()[kind].encode(fields, b"".join(signatures))
        return self._sending().send(signer, kind, epoch, calldata, about=str(nonce))

    def replace_owner(
        self, signer: Signer, successor: bytes, signatures: Sequence[bytes]
    ) -> MinedTransaction:
        """Make `successor` the owner with a quorum's signatures, by ascending seat; anybody may.

        Raises (besides what `Outbox.send` raises):
            ConfigurationError: the contract is older than version 3.
        """
        _, _, nonce = self._next_decisions()
        kind = TransactionKind.REPLACE_OWNER
        calldata = functions()[kind].encode(successor, b"".join(signatures))
        return self._sending().send(signer, kind, 0, calldata, about=str(nonce))

    def open_epoch(self, signer: Signer, epoch: int, change: Change) -> MinedTransaction:
        """Begin the announced epoch; anybody may, once it is due and the round is open."""
        calldata = functions()[TransactionKind.OPEN_EPOCH].selector + change.to_bytes()
        return self._sending().send(signer, TransactionKind.OPEN_EPOCH, epoch, calldata)

    def propose_owner(self, signer: Signer, successor: bytes) -> MinedTransaction:
        """Name the address that may take over as owner; the zero address withdraws the offer."""
        kind = TransactionKind.PROPOSE_OWNER
        return self._send(signer, kind, 0, successor, stands=lambda: self.successor() == successor)

    def accept_ownership(self, signer: Signer) -> MinedTransaction:
        """Take over as owner; only the named successor may."""
        kind = TransactionKind.ACCEPT_OWNERSHIP
        return self._send(signer, kind, 0, stands=lambda: self.owner() == signer.address)

    def reconcile(self, sender: bytes) -> tuple[OutboxEntry, ...]:
        """Finish the transactions that an earlier run left waiting, at the start. See `Outbox.reconcile`."""
        return self._sending().reconcile(sender)

    # ---- time ----

    def wait_for_block(self, number: int) -> int:
        """Wait until the newest block is at least `number`, mining it if allowed; return its number."""
        while True:
            head = mine_towards(self._rpc, number) if self._mine_on_demand else self.block_number()
            if head >= number:
                return head
            self._sleep(self._poll_interval)

    # ---- the wire ----

    def _require_next(self, epoch: int) -> None:
        following = self.state().epoch + 1
        if epoch != following:
            raise ConflictError(f"epoch {following} is the next, not {epoch}; look at the state again")

    def _next_decisions(self) -> tuple[int, int, int]:
        """Return the epoch in force, and the nonces of a quorum's next change and next owner."""
        if not self.contract.quorum_governs:
            raise ConfigurationError(
                f"on contract version {self.contract.version} only the owner can change the federation; "
                "`ledgerfed upgrade` moves it to one on which a quorum can"
            )
        state, (of_change, of_owner) = read_views(self._rpc, self.federation, ("state",), ("nonces",))
        return state_of(state, self.contract).epoch, of_change, of_owner

    def _send_under(
        self, signer: Signer, kind: TransactionKind, round_number: int, history: bytes, *arguments: object
    ) -> MinedTransaction:
        """Send a call that was decided under `history`; the first contract takes the round in its place."""
        named = history if self.contract.calls_name_history else round_number
        return self._send(signer, kind, round_number, named, *arguments)

    def _send(
        self,
        signer: Signer,
        kind: TransactionKind,
        round_number: int,
        *arguments: object,
        stands: Callable[[], bool] | None = None,
    ) -> MinedTransaction:
        calldata = functions(self.contract)[kind].encode(*arguments)
        return self._sending().send(signer, kind, round_number, calldata, stands=stands)

    def _sending(self) -> Outbox:
        if self._outbox is None:
            raise ConfigurationError("this gateway only reads; connect with an outbox store to send")
        return self._outbox
