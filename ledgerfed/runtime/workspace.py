"""A workspace on disk, and the chain that belongs to it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from ledgerfed.errors import ChainUnreachableError, ConfigurationError, shown_url
from ledgerfed.ledger.chain import connected_chain_id
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.runtime.devnet import own_chain
from ledgerfed.runtime.directory import require_founded
from ledgerfed.store.chain_place import OWN_CHAIN, remembered_chain

ANSWER_SECONDS: Final = 5.0


@contextmanager
def chain_of(directory: Path, rpc: str | None) -> Iterator[str]:
    """Yield the URL of the chain that holds the workspace's federation.

    It is `rpc`, or the URL that was used last; if the chain does not answer there but lives in the workspace,
    it runs for as long as needed.
    """
    if rpc is None:
        file, known = require_founded(directory), remembered_chain(directory)
        rpc = known if known is not None and _holds(known, file) else None
        if rpc is None and not (directory / OWN_CHAIN).exists():
            if known is None:
                raise ChainUnreachableError(
                    f"no chain is known for {directory}; say where it is with --rpc URL"
                )
            raise ChainUnreachableError(
                f"the chain of {directory} does not answer at {shown_url(known)}; start it again, or say "
                "where it is now with --rpc URL"
            )
    if rpc is not None:
        yield rpc
        return
    with own_chain(directory) as url:
        yield url


def _holds(url: str, file: FederationFile) -> bool:
    """Return whether the federation is on the chain behind a URL; it is asked once."""
    try:
        connected_chain_id(JsonRpc(url, attempts=1, timeout=ANSWER_SECONDS), file.federation.chain_id)
        connect(url, file)
    except (ChainUnreachableError, ConfigurationError):
        return False
    return True


def connect(url: str, file: FederationFile) -> LedgerGateway:
    """Return a read-only gateway to the workspace's federation; ChainUnreachableError: it is not there."""
    return LedgerGateway.connect(url, file.federation.contract, chain_id=file.federation.chain_id)
