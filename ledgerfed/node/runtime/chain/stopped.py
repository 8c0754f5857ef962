"""Runs a member's embedded chain, or its copy, for a command while no node serves it."""

from __future__ import annotations

import logging
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from ledgerfed.node.runtime.chain.embedded import COPY, EMBEDDED_ID, label
from ledgerfed.store.block_copy import FOLDER, BlockCopy
from ledgerfed.store.chain_place import OWN_CHAIN, remember_chain
from ledgerfed.store.privacy import is_private

if TYPE_CHECKING:
    from ledgerfed.membership.federation_file import FederationFile

_log = logging.getLogger(__name__)


@contextmanager
def stopped_chain(directory: Path, file: FederationFile, number: int) -> Iterator[str]:
    """Yield the URL of the embedded chain whose host's node is stopped; `number` is that of its last move."""
    from chain_devnet import DevnetServer

    chain_id = file.federation.chain_id
    members = set(file.addresses)
    is_closed = is_private(directory) or chain_id == EMBEDDED_ID
    server = DevnetServer(
        directory / OWN_CHAIN,
        chain_id=chain_id,
        clock=lambda: int(time.time()),
        guarded=True,
        durable=True,
        closed=is_closed,
        admits=members.__contains__ if is_closed else None,
        label=label(number),
    )
    with server:
        remember_chain(directory, server.url)
        yield server.url


@contextmanager
def copied_chain(directory: Path, file: FederationFile, copy: BlockCopy) -> Iterator[str]:
    """Yield a URL at which a member's copy can be read; it takes no transaction and makes no block."""
    from chain_devnet import DevnetServer
    from ledgerfed.node.runtime.chain.recovery import replay

    _log.warning(
        "the chain does not answer, or lacks rounds; reading this member's copy, which ends at block %d",
        len(copy) - 1,
    )
    with TemporaryDirectory(prefix="replayed-", dir=directory / FOLDER) as scratch:
        replay(copy, Path(scratch), file, _log.warning)
        with DevnetServer(scratch, chain_id=file.federation.chain_id, read_only=True, label=COPY) as server:
            yield server.url
