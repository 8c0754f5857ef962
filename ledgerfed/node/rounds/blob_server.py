"""Answers peers' requests for stored bytes, such as a model or an update, by their hash.

The contract and the signed messages name a document only by its hash, so a node that lacks one asks its peers
for the blob. There are two requests:

- `blob` is one hash, and the answer is the blob. With the mark ANYBODY after the hash, the request has gone
  to all peers at once. A long blob would then arrive many times, so a peer answers with the hash alone, and
  the asker picks one of those that did;
- `blobs` is many hashes in a row. The answer has each blob after its length, and leaves out those that are
  not here. The asker tells them apart by hashing them.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Protocol

from ledgerfed.errors import LedgerFedError
from ledgerfed.node.rounds.messages import ANYBODY, BATCH_BYTES, SHORT_BYTES

_HASH_BYTES = 32
_LENGTH_BYTES = 4
"""The big-endian length before each blob in the answer to `blobs`."""


class BlobSource(Protocol):
    """Where the bytes are, such as the node's store on disk; a blob's `digest` is its hash."""

    def size(self, digest: bytes) -> int | None:
        """Return a blob's length, None if it is not here."""

    def get(self, digest: bytes) -> bytes:
        """Return a blob; LedgerFedError: it is missing or damaged."""


def answer_blob(source: BlobSource, question: bytes) -> bytes:
    """Return the answer to a `blob` request; it is empty if the blob is missing or damaged."""
    digest = question[:_HASH_BYTES]
    is_to_all_peers = question[_HASH_BYTES:] == ANYBODY
    try:
        if is_to_all_peers and (source.size(digest) or 0) > SHORT_BYTES:
            return digest
        return source.get(digest)
    except LedgerFedError:
        return b""


def answer_blobs(source: BlobSource, question: bytes, most: int) -> bytes:
    """Return the answer to a `blobs` request, of which only the first `most` hashes count.

    A blob is left out if it is missing or damaged, or if the answer would reach BATCH_BYTES with it.
    """
    answer = bytearray()
    for start in range(0, min(len(question), _HASH_BYTES * most), _HASH_BYTES):
        digest = question[start : start + _HASH_BYTES]
        with suppress(LedgerFedError):
            if len(answer) + (source.size(digest) or 0) < BATCH_BYTES:
                blob = source.get(digest)
                answer += len(blob).to_bytes(_LENGTH_BYTES, "big") + blob
    return bytes(answer)
