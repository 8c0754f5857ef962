"""The state of a study's contract, read only when somebody needs it."""

from __future__ import annotations

import threading
import time
from contextlib import suppress
from math import inf
from typing import Final

from ledgerfed.errors import ChainAwayError, LedgerFedError, NotFoundError
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.rpc import JsonRpc, pausing_by
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.rounds.history import History
from ledgerfed.node.runtime.control import Control, Stopped
from ledgerfed.protocol.replay import FederationState

RENEW_SECONDS, VALID_SECONDS = 2.0, 30.0
"""A state is read again when it is as old as the first, and is not used when it is as old as the second."""
WAIT_SECONDS: Final = 2.0
"""A request waits so long for the chain; then it gets no answer, and its sender asks again."""


class ContractState:
    """Follows the contract of a federation file; safe to use from several threads."""

    def __init__(self, file: FederationFile, rpc: JsonRpc, control: Control) -> None:
        self._file, self._rpc, self._control = file, rpc, control
        self._reading, self._starting = threading.Lock(), threading.Lock()
        self._source: tuple[LedgerGateway, History] | None = None
        self._renewal: threading.Thread | None = None
        self._state: FederationState | None = None
        self._read_at = -inf

    def read(self) -> FederationState:
        """Return the state at the newest block; LedgerFedError: the chain fails."""
        federation = self._file.federation
        with self._reading:
            if self._source is None:
                ledger = LedgerGateway.connect(self._rpc, federation.contract, chain_id=federation.chain_id)
                before = self._file.deployed_in - 1
                unread = FederationState(federation, block=before, contract=ledger.contract)
                self._source = ledger, History(unread)
            ledger, history = self._source
            state, _ = history.read(ledger)
            self._state, self._read_at = state, time.monotonic()
            return state

    def recent(self) -> FederationState:
        """Return a state of the last VALID_SECONDS; NotFoundError: the chain has not told one in time."""
        with self._starting:
            is_due = time.monotonic() - self._read_at >= RENEW_SECONDS
            if self._renewal is None or (is_due and not self._renewal.is_alive()):
                self._renewal = threading.Thread(target=self._renew, name="contract state", daemon=True)
                self._renewal.start()
        if not self._is_valid():
            self._renewal.join(WAIT_SECONDS)
        if self._state is None or not self._is_valid():
            raise NotFoundError("the chain has not told who the study's members are; ask again")
        return self._state

    def _is_valid(self) -> bool:
        return time.monotonic() - self._read_at < VALID_SECONDS

    def _renew(self) -> None:
        try:
            # The consortium's node tells of a chain that is away.
            with suppress(Stopped, ChainAwayError), pausing_by(self._control.pause):
                self.read()
        except LedgerFedError as error:
            self._control.tell.once("trouble", f"its evidence is not served while the chain fails: {error}")
