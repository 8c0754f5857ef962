"""Fetches from the other members the blobs that a store has found damaged, in this or any other process.

A round's mark says that its documents are here, so no agent would ask for them again. A study that rests or
is closed has no agent at all.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.node.rounds.messages import ANYBODY, BLOB
from ledgerfed.node.rounds.shards import LONGEST_WAIT
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.protocol.hashing import keccak
from ledgerfed.store.blobs import BlobStore, damaged_blobs
from ledgerfed.transport.node_transport import NodeTransport

RETRY_SECONDS: Final = 20.0
"""Before the members are asked again for a blob that none had; less than an export waits."""


class BlobRepair:
    """Repairs the store of a node's directory or a study's `folder`, as the member with this `index`."""

    def __init__(self, folder: Path, transport: NodeTransport, index: int, tell: Reporter) -> None:
        self._directory, self._transport = folder / "blobs", transport
        self._index, self._tell = index, tell
        self._thread: threading.Thread | None = None
        self._asked_for: set[bytes] = set()
        self._retry_at = 0.0

    def look(self) -> None:
        """Begin to fetch the damaged blobs in a thread, if that is due."""
        if self._thread is not None and self._thread.is_alive():
            return
        damaged = damaged_blobs(self._directory)
        is_due = not damaged <= self._asked_for or time.monotonic() >= self._retry_at
        if damaged and is_due:
            self._asked_for, self._retry_at = damaged, time.monotonic() + RETRY_SECONDS
            self._thread = threading.Thread(target=self._repair, args=(damaged,), name="repair", daemon=True)
            self._thread.start()

    def _repair(self, digests: Collection[bytes]) -> None:
        try:
            for digest in digests:
                data = self._fetch(digest)
                # Meanwhile an agent may have fetched the blob, or a command may have erased the study.
                if data is not None and digest in damaged_blobs(self._directory):
                    BlobStore(self._directory).put(data)
                    self._tell("note", f"a member has given the damaged blob {digest.hex()} back")
        except LedgerFedError as error:
            self._tell.once("trouble", f"a damaged blob cannot be replaced yet: {error}")

    def _fetch(self, digest: bytes) -> bytes | None:
        """Return a blob from the first member that has it; None if none gives it."""
        for peer, answer in self._transport.request_all(BLOB, digest + ANYBODY, self._index):
            data = answer
            if answer == digest:  # the peer has a long blob, and sends it only when asked alone
                with suppress(LedgerFedError):  # the next peer is asked
                    data = self._transport.request_bulk(peer, BLOB, digest, self._index, LONGEST_WAIT)
            if keccak(data) == digest:
                return data
        return None
