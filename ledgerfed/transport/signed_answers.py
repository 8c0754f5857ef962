"""Signs and checks an answer. The signature covers the request's digest, so it fits no other request."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import zenoh

from ledgerfed.errors import (
    InvalidValueError,
)
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.signature import SIGNATURE_BYTES
from ledgerfed.transport.envelope import (
    Kind,
)
from ledgerfed.transport.lanes import largest_on
from ledgerfed.transport.peer import Signs
from ledgerfed.transport.peer_tracker import PeerTracker
from ledgerfed.transport.pieces import (
    Transfer,
)

_TOTAL_BYTES: Final = 4
"""A first piece has the whole answer's length after its signature, which covers it."""
_ANSWER: Final = b"ledgerfed answer "

Seal = Callable[[Kind, str, int, bytes], tuple[bytes, bytes]]
"""Signs kind, topic, receiver and data; returns the credentials, and the digest that an answer must name."""


def sign_answer(signer: Signs, digest: bytes, piece: bytes, total: int) -> bytes:
    """Return the attachment of an answer of `total` bytes, of which `piece` is all or the beginning."""
    stated = b"" if len(piece) == total else total.to_bytes(_TOTAL_BYTES, "big")
    return signer.sign_digest(_answer_digest(digest + stated, piece)) + stated


def read_answer(peers: PeerTracker, reply: zenoh.Reply, digest: bytes, protocol: str) -> tuple[int, Transfer]:
    """Return sender and content of an answer; LedgerFedError: no member has signed it."""
    sample = reply.ok
    if sample is None or sample.attachment is None or len(sample.payload) > largest_on(protocol):
        raise InvalidValueError("no answer")
    answer = sample.payload.to_bytes()
    attached = sample.attachment.to_bytes()
    signature, stated = attached[:SIGNATURE_BYTES], attached[SIGNATURE_BYTES:]
    total = int.from_bytes(stated, "big") if stated else len(answer)
    if not len(answer) <= total <= largest_on(protocol):
        raise InvalidValueError("the answer states a length that it cannot have")
    member = peers.author(_answer_digest(digest + stated, answer), signature, len(answer))
    return member, Transfer(digest, total, bytearray(answer))


def _answer_digest(question: bytes, answer: bytes) -> bytes:
    return keccak(_ANSWER + question + keccak(answer))
