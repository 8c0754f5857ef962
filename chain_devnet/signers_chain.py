"""A stored chain that several signers sealed in turn, as releases up to 0.5.0 could. One producer goes on.

Rules:
1. Its blocks and its stored configuration stay as they are. New blocks have no seal.
2. Others used it, so it is guarded and durable at every start, whatever the caller asks for.
3. A federation counts its windows in blocks, so the signers' period is the default block time.
4. The first start says so.
"""

from __future__ import annotations

import json
import logging

from chain_devnet.store import ChainStore

_TAKEN_OVER = "one_producer"
"""The key in the store's meta which shows that the first start is past."""

_log = logging.getLogger(__name__)


def signers_period(store: ChainStore) -> int | None:
    """Return the seconds between blocks if signers sealed the stored chain, and None for any other chain."""
    period: int | None = json.loads(store.meta("config") or "{}").get("period")
    return period


def take_over(store: ChainStore) -> None:
    """Make the store of a signers' chain durable, and say at the first start what has changed.

    Raises:
        StoreError: the store cannot be written.
    """
    store.make_durable()
    if store.meta(_TAKEN_OVER) is not None:
        return
    store.set_meta({_TAKEN_OVER: "1"})
    _log.warning(
        "signers sealed this chain up to block %d. From now on this program makes its blocks alone, and it "
        "stays guarded. Stop the other signers and send their clients here: each copy that runs is a chain "
        "of its own",
        store.newest_number(),
    )
