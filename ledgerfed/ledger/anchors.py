"""Reads and writes *anchors* on a second chain, so that a rewritten history of the first is noticed.

Rounds may run on a chain that members run themselves, and so could rewrite. Every few rounds, a member sends
an anchor to a second, paid chain: a round's number, the transcript after it (`protocol.transcript`), and the
signatures of the quorum that certified the round. So one anchor stands for all earlier rounds
(docs/adr/0046).

The contract there logs whatever it is sent, without owner or storage. Anybody can write to it, so whoever
reads an anchor must check the signatures; this file does not. The contract needs no compiler, and its seven
bytes are quickly checked:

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
"""The contract's code: it copies a call's data to memory, and logs it."""
CREATION: Final = bytes.fromhex("66") + LOGGER + bytes.fromhex("5f5260076019f3")
"""The code that deploys LOGGER, by returning it.

PUSH7 LOGGER, PUSH0 MSTORE puts the seven bytes at the end of a word of 32; PUSH1 7 PUSH1 25 RETURN returns
them from there.
"""
ATTEMPTS, WAIT_SECONDS = 2, 5.0
"""Short limits for a second chain that does not answer, since a node that is stopped waits for the call."""


def found_anchors(url: str, signer: Signer, every: int, kept: Path | None = None) -> AnchorPlace:
    """Deploy the contract for anchors on the chain behind `url`, and return its place for the configuration.

    Args:
        signer: the key that pays.
        every: after so many certified rounds an anchor is due.
        kept: a file that records the transaction before it is sent, so that a repeated call pays nothing.

    Raises what `deployment.create` raises.
    """
    rpc = JsonRpc(url)
    deployment = create(rpc, signer, "the contract of the anchors", CREATION, kept)
    return AnchorPlace(
        chain_id=deployment.federation.chain_id,
        contract=deployment.federation.contract,
        since=deployment.transaction.block_number,
        every=every,
    )


class AnchorChain:
    """The anchors of one federation on the second chain behind `url`.

    Args:
        place: that chain's id, the contract's address, and the block `since` which it exists.
        store: where the outbox keeps transactions, so that each is sent once. Without it, anchors are only
            read.

    Raises:
        ChainUnreachableError: nobody answers, or it is another chain.
        ConfigurationError: another contract stands at the address.
    """

    def __init__(self, url: str, place: AnchorPlace, store: OutboxStore | None = None) -> None:
        self._rpc = JsonRpc(url, attempts=ATTEMPTS, timeout=WAIT_SECONDS)
        # `Federation` is only a chain's id and a contract's address.
        recipient = Federation(connected_chain_id(self._rpc, place.chain_id), place.contract)
        self._logs = Logs(self._rpc, place.contract, LOG_RANGE)
        self._next_block = place.since
        self._unreturned: list[Anchor] = []  # what was read before an error waits here for the next call
        self._outbox = Outbox(self._rpc, store, recipient, receipt_timeout=WAIT_SECONDS) if store else None
        if data(self._rpc.call("eth_getCode", to_hex(place.contract), "latest")) != LOGGER:
            raise ConfigurationError(
                f"{self._rpc.shown} has no contract for anchors at {to_hex(place.contract)}"
            )

    def read(self) -> tuple[Anchor, ...]:
        """Return the anchors written since the last call, whoever wrote them."""
        for last_block, logs in self._logs.ranges(self._next_block, block_number(self._rpc)):
            for log in logs:
                with suppress(InvalidValueError):  # anybody may write anything
                    self._unreturned.append(Anchor.from_bytes(data(log["data"])))
            self._next_block = quantity(last_block["number"]) + 1
        anchors, self._unreturned = self._unreturned, []
        return tuple(anchors)

    def write(self, signer: Signer, anchor: Anchor) -> MinedTransaction:
        """Write an anchor, once however often this is called, and wait until it is mined.

        Raises what `Outbox.send` raises; after WaitTimeoutError, call again.
        """
        if self._outbox is None:
            raise ConfigurationError("these anchors are only read; give an outbox store to write")
        # The outbox tells anchors apart by round and by this: a first chain that was restored from a backup
        # may have another round of the same number.
        about = anchor.transcript.hex()[:16]
        return self._outbox.send(signer, TransactionKind.ANCHOR, anchor.round, anchor.to_bytes(), about=about)
