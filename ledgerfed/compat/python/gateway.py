"""The gateway with its released methods, which named a round where today's name a transcript or a block.

An old call is bound to the history that the chain has when it is sent. Only today's call can bind it to the
history for which its leaves were signed, and so protect it against a reorganisation in between.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, fields
from functools import cached_property
from typing import Any

from ledgerfed.compat.notes import warn
from ledgerfed.compat.python.calls import besides
from ledgerfed.errors import NotFoundError, TransactionRevertedError, WaitTimeoutError
from ledgerfed.ledger.calls import TransactionKind, functions
from ledgerfed.ledger.chain import mine_towards
from ledgerfed.ledger.gateway import LedgerGateway as Gateway
from ledgerfed.ledger.keys import Signer
from ledgerfed.ledger.reader import LOG_RANGE
from ledgerfed.ledger.rpc import JsonRpc, data
from ledgerfed.ledger.transactions import MinedTransaction
from ledgerfed.ledger.views import LedgerState
from ledgerfed.protocol.abi import decode
from ledgerfed.protocol.configuration import Windows
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import EMPTY, to_hex
from ledgerfed.protocol.outbox import OutboxStore
from ledgerfed.protocol.quorum import quorum_among
from ledgerfed.protocol.replay.events import Forced, Genesis, LedgerEvent, Scored, Sealed
from ledgerfed.protocol.transcript import Phase


@dataclass(frozen=True, slots=True)
class Terms:
    """What no epoch can change about a federation."""

    depth: int
    windows: Windows
    leaves_on_chain: bool


class _State(LedgerState):
    """A state with the counts that the first contract stored; they are read from the events when asked."""

    _events: Iterator[LedgerEvent]

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, LedgerState):
            return NotImplemented
        return _values(self) == _values(other)

    __hash__ = LedgerState.__hash__

    @property
    def n(self) -> int:
        """The number of leaves in the last seal."""
        return self._counts[0]

    @property
    def forced(self) -> int:
        """The number of leaves that were forced after the last seal."""
        return self._counts[1]

    @property
    def signers(self) -> int:
        """The seats that signed the last certificate, as a mask; 0 once the next round is sealed."""
        return self.answerable if self.phase is Phase.OPEN else 0

    @property
    def quorum(self) -> int:
        """How many committee members must sign an outcome."""
        return quorum_among(self.committee)

    @cached_property
    def _counts(self) -> tuple[int, int]:
        forced = 0
        for event in self._events:
            if isinstance(event, Sealed):
                return event.n, forced
            forced += isinstance(event, Forced)
        return 0, 0


def _values(state: LedgerState) -> dict[str, Any]:
    return {field.name: getattr(state, field.name) for field in fields(LedgerState)}


def _has_terms(*args: Any, **named: Any) -> bool:
    return "terms" in named or (len(args) > 3 and isinstance(args[3], Terms))


class LedgerGateway(Gateway):
    # It takes today's calls and those of every release. `ledgerfed` exports this class, so it has the help.
    __doc__ = Gateway.__doc__

    _clock: Callable[[], float]

    def __new__(cls, *_: Any, clock: Callable[[], float] = time.monotonic, **__: Any) -> LedgerGateway:
        gateway = super().__new__(cls)
        gateway._clock = clock
        return gateway

    @besides(Gateway.__init__, "LedgerGateway(terms)", "LedgerGateway.connect", _has_terms)
    def __init__(
        self,
        rpc: JsonRpc,
        federation: Federation,
        terms: Terms,
        store: OutboxStore | None = None,
        **options: Any,
    ) -> None:
        super().__init__(rpc, federation, store, **options)
        self.terms = terms

    @cached_property
    def terms(self) -> Terms:
        """What no epoch can change."""
        return Terms(self._view("depth"), Windows(*self._view("windows")), self._view("leaves_on_chain"))

    def state(self, at: int | None = None) -> _State:
        """Return round, phase and counts, now or after block `at`."""
        at = self.block_number() if at is None else at
        state = _State(**_values(super().state(at)))
        vars(state)["_events"] = self._newest_first(at)
        return state

    @besides(Gateway.seal, "seal without a transcript", "seal(signer, round_number, transcript, root, n)")
    def seal(self, signer: Signer, round_number: int, root: bytes, n: int) -> MinedTransaction:
        return super().seal(signer, round_number, self._before(Sealed, round_number), root, n)

    @besides(
        Gateway.seal_leaves,
        "seal_leaves without a transcript",
        "seal_leaves(signer, round_number, transcript, leaves)",
    )
    def seal_leaves(self, signer: Signer, round_number: int, leaves: Mapping[int, bytes]) -> MinedTransaction:
        return super().seal_leaves(signer, round_number, self._before(Sealed, round_number), leaves)

    @besides(Gateway.scores, "scores without a transcript", "scores(signer, round_number, transcript, root)")
    def scores(self, signer: Signer, round_number: int, root: bytes) -> MinedTransaction:
        return super().scores(signer, round_number, self._before(Scored, round_number), root)

    @besides(Gateway.force, "force without the seal's block", "force(signer, round_number, sealed_in, leaf)")
    def force(self, signer: Signer, round_number: int, leaf: bytes) -> MinedTransaction:
        seals = (e for e in self._newest_first(self.block_number()) if isinstance(e, Sealed))
        seal = next((seal for seal in seals if seal.round <= round_number), None)
        if seal is None or seal.round != round_number:
            raise TransactionRevertedError(
                f"round {round_number} is not sealed; a leaf is forced after the seal"
            )
        return super().force(signer, round_number, seal.at.block_hash, leaf)

    def read_events_of(self, block_hash: bytes) -> tuple[LedgerEvent, ...]:
        """Return the federation's events in one block; the released name of `events`."""
        warn("LedgerGateway.read_events_of", "events")
        return self.events(block_hash)

    def sealed_leaves(self, tx_hash: bytes) -> dict[int, bytes]:
        """Return the leaves by registry index in a transaction's call of `seal_leaves`.

        Raises:
            NotFoundError: the chain has no such transaction, or it does not call that function directly.
        """
        found = self._rpc.call("eth_getTransactionByHash", to_hex(tx_hash))
        if found is None:
            raise NotFoundError(f"the chain has no transaction {to_hex(tx_hash)}")
        call, calldata = functions(self.contract)[TransactionKind.SEAL_LEAVES], data(found["input"])
        contract = self.federation.contract
        if data(found["to"] or "0x") != contract or calldata[:4] != call.selector:
            raise NotFoundError(
                f"transaction {to_hex(tx_hash)} is no call of seal_leaves to {to_hex(contract)}; "
                "trace it, or ask a node for the leaves"
            )
        _, leaves = decode(call.inputs, calldata[4:])
        return {index: leaf for index, leaf in enumerate(leaves) if leaf != EMPTY}

    def wait_for_block(self, number: int, timeout: float | None = None) -> int:
        """Return the newest block once it is `number` or later; WaitTimeoutError after `timeout` s."""
        if timeout is None:
            return super().wait_for_block(number)
        deadline = self._clock() + timeout
        while (
            head := mine_towards(self._rpc, number) if self._mine_on_demand else self.block_number()
        ) < number:
            if self._clock() >= deadline:
                raise WaitTimeoutError(
                    f"block {number} did not come in {timeout:g} s; the chain is at {head}"
                )
            self._sleep(self._poll_interval)
        return head

    def _before(self, step: type[Sealed | Scored], round_number: int) -> bytes:
        """Return the transcript that a step of a round extends; the same one if the call is repeated."""
        head = self.block_number()
        events = self._newest_first(head)
        for event in events:
            if isinstance(event, step) and event.round == round_number:
                return next(bytes(t) for e in events if (t := getattr(e, "transcript", None)))
            if isinstance(event, Sealed) and event.round <= round_number:
                break
        present = self.state(head).round
        if present != round_number:
            raise TransactionRevertedError(
                f"the call is for round {round_number}, the ledger is in {present}"
            )
        return self.transcript(head)

    def _newest_first(self, head: int) -> Iterator[LedgerEvent]:
        """Yield the federation's events from block `head` back to its genesis."""
        for last in range(head, -1, -LOG_RANGE):
            events = self.read_events(max(0, last - LOG_RANGE + 1), last)
            yield from reversed(events)
            if any(isinstance(event, Genesis) for event in events):
                return
