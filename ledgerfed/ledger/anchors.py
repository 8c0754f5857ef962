"""Reads and writes certificates on a second chain, so that a rewritten ledger is noticed (docs/adr/0046).

The contract there logs whatever it is sent, without owner or storage. Readers count only entries that a
quorum has signed. So the contract needs no compiler, and its seven bytes are quickly checked:

    CALLDATASIZE PUSH0 PUSH0 CALLDATACOPY CALLDATASIZE PUSH0 LOG0
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.ledger.calls import TransactionKind
from ledgerfed.ledger.chain import block_number, connected_chain_id
from ledgerfed.ledger.deployment import create
from ledgerfed.ledger.keys import Signer
from ledgerfed.ledger.logs import Logs
from ledgerfed.ledger.outbox import Outbox
from ledgerfed.ledger.reader import LOG_RANGE
from ledgerfed.ledger.rpc import JsonRpc, data, quantity
from ledgerfed.ledger.transactions import MinedTransaction
from ledgerfed.protocol.anchor import Anchor, AnchorPlace
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.outbox import OutboxStore

LOGGER: Final = bytes.fromhex("365f5f37365fa0")
CREATION: Final = bytes.fromhex("66") + LOGGER + bytes.fromhex("5f5260076019f3")
"""PUSH7 the code, PUSH0 MSTORE, which puts it at the end of a word: PUSH1 7 PUSH1 25 RETURN."""
ATTEMPTS, WAIT_SECONDS = 2, 5.0
"""Short limits for a second chain that does not answer, since a node that is stopped waits for the call."""


def found_anchors(url: str, signer: Signer, every: int, kept: Path | None = None) -> AnchorPlace:
    """Create the contract for a federation's anchors on the chain behind `url`.

    `kept` and the errors are those of `create`.
    """
    rpc = JsonRpc(url)
    made = create(rpc, signer, "the contract of the anchors", CREATION, kept)
    return AnchorPlace(
        made.federation.chain_id, made.federation.contract, made.transaction.block_number, every
    )


class AnchorChain:
    """The anchors of one federation on the second chain behind `url`; without a `store` they are only read.

    Raises:
        ChainUnreachableError: nobody answers, or it is another chain.
        ConfigurationError: another contract stands at the address.
    """

    def __init__(self, url: str, place: AnchorPlace, store: OutboxStore | None = None) -> None:
        self._rpc = JsonRpc(url, attempts=ATTEMPTS, timeout=WAIT_SECONDS)
        self._at = Federation(connected_chain_id(self._rpc, place.chain_id), place.contract)
        self._logs = Logs(self._rpc, place.contract, LOG_RANGE)
        self._next, self._found = place.since, list[Anchor]()
        self._outbox = Outbox(self._rpc, store, self._at, receipt_timeout=WAIT_SECONDS) if store else None
        if data(self._rpc.call("eth_getCode", to_hex(place.contract), "latest")) != LOGGER:
            raise ConfigurationError(
                f"{self._rpc.shown} has no contract for anchors at {to_hex(place.contract)}"
            )

    def read(self) -> tuple[Anchor, ...]:
        """Return the anchors written since the last call, whoever wrote them."""
        for last, logs in self._logs.ranges(self._next, block_number(self._rpc)):
            for log in logs:
                with suppress(InvalidValueError):  # anybody may write anything
                    self._found.append(Anchor.from_bytes(data(log["data"])))
            self._next = quantity(last["number"]) + 1
        found, self._found = self._found, []  # what was read before an error is returned by the next call
        return tuple(found)

    def write(self, signer: Signer, anchor: Anchor) -> MinedTransaction:
        """Write an anchor, once however often this is called. Raises as `Outbox.send`."""
        if self._outbox is None:
            raise ConfigurationError("these anchors are only read; give an outbox store to write")
        about = anchor.transcript.hex()[:16]  # a ledger from a backup has another round of the same number
        return self._outbox.send(signer, TransactionKind.ANCHOR, anchor.round, anchor.to_bytes(), about=about)
