"""Answers peers' requests for stored bytes by their hash (`blob` and `blobs` in `node.rounds.messages`).

Internal: it may change in any release.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Protocol

from ledgerfed.errors import LedgerFedError
from ledgerfed.node.rounds.messages import ANYBODY, BATCH_BYTES, SHORT_BYTES


class BlobSource(Protocol):
    """Where the bytes are, such as a `BlobStore`."""

    def size(self, digest: bytes) -> int | None:
        """Return a blob's length, None if it is not here."""

    def get(self, digest: bytes) -> bytes:
        """Return a blob; LedgerFedError: it is missing or damaged."""


def answer_blob(source: BlobSource, question: bytes) -> bytes:
    """Return the blob that is asked for; only its hash if it is long and all are asked; else nothing."""
    digest, to_all = question[:32], question[32:] == ANYBODY
    try:
        is_long = to_all and (source.size(digest) or 0) > SHORT_BYTES
        return digest if is_long else source.get(digest)
    except LedgerFedError:
        return b""


def answer_blobs(source: BlobSource, question: bytes, most: int) -> bytes:
    """Return those of the first `most` blobs of a request that are here, and fit into one answer."""
    answer = bytearray()
    for start in range(0, min(len(question), 32 * most), 32):
        digest = question[start : start + 32]
        with suppress(LedgerFedError):
            if len(answer) + (source.size(digest) or 0) < BATCH_BYTES:
                data = source.get(digest)
                answer += len(data).to_bytes(4, "big") + data
    return bytes(answer)
