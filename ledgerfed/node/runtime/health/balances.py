"""What accounts own, for a monitor that asks every few seconds and must not hang with the chain."""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Sequence
from math import inf
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.ledger.funding import balances
from ledgerfed.ledger.rpc import JsonRpc, quantity

KEPT_SECONDS: Final = 300.0
WAIT_SECONDS: Final = 1.0
_log = logging.getLogger(__name__)


class Balances:
    """Asks the chain that `connect` returns once in KEPT_SECONDS, in a thread."""

    def __init__(self, connect: Callable[[], JsonRpc]) -> None:
        self._connect = connect
        self._asked = -inf
        self._known: dict[bytes, int] = {}

    def __call__(self, accounts: Sequence[bytes]) -> Sequence[int]:
        """Return what each account owns, in wei; nothing where gas is free, or while that is not known."""
        if time.monotonic() - self._asked >= KEPT_SECONDS:
            self._asked = time.monotonic()
            asking = threading.Thread(target=self._ask, args=(accounts,), daemon=True)
            asking.start()
            asking.join(WAIT_SECONDS)
        known = self._known
        return [known[account] for account in accounts] if known.keys() >= set(accounts) else ()

    def _ask(self, accounts: Sequence[bytes]) -> None:
        try:
            chain = self._connect()
            is_free = not quantity(chain.call("eth_gasPrice"))
            self._known = {} if is_free else dict(zip(accounts, balances(chain, accounts), strict=True))
        except LedgerFedError as error:
            _log.warning("the accounts' balances are not known: %s", error)
