"""Asks other members, and collects their answers; a long one is pulled in pieces, and can be continued."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Final

from ledgerfed.errors import (
    LedgerFedError,
    WaitTimeoutError,
)
from ledgerfed.protocol.hashing import keccak
from ledgerfed.transport.crowd import CROWD
from ledgerfed.transport.envelope import (
    EVERYONE,
    Kind,
)
from ledgerfed.transport.peer_tracker import HELLO_SECONDS, SILENT_SECONDS, PeerTracker
from ledgerfed.transport.pieces import (
    FIRST_BYTES,
    PIECE,
    FlowControl,
    Transfer,
    Unfinished,
)
from ledgerfed.transport.signed_answers import Seal, read_answer
from ledgerfed.transport.wire import Wire

REQUEST_SECONDS: Final = 5.0
FEW: Final = 8
"""With more members than this, a question that times out is not followed by a call to all."""


class Requester:
    """A node's requests. `greet` asks a member to introduce itself, and `closed` ends all transfers."""

    def __init__(
        self,
        wire: Wire,
        peers: PeerTracker,
        flow: FlowControl,
        *,
        seal: Seal,
        greet: Callable[[int], None],
        closed: threading.Event,
    ) -> None:
        self._wire = wire
        self._peers = peers
        self._flow = flow
        self._seal = seal
        self._greet = greet
        self._closed = closed
        self._interrupted = Unfinished[Transfer]()

    def expire(self) -> None:
        """Drop the interrupted transfers that no request has continued in time."""
        self._interrupted.expire()

    def request(self, peer: int, protocol: str, data: bytes, *, subject: bytes = b"") -> bytes:
        """Return one peer's answer, as `ZenohTransport.request` says."""
        if self._peers.is_silent(peer):
            raise WaitTimeoutError(f"peer {peer} has not answered lately; ask another")

        def begin() -> Transfer | None:
            answers = self._ask(peer, protocol, data, int(self._peers.stretch(FIRST_BYTES)))
            return next((transfer for member, transfer in answers if member == peer), None)

        answer = self._fetch(peer, protocol, subject or data, begin, REQUEST_SECONDS)
        if answer is None:
            raise WaitTimeoutError(f"peer {peer} did not answer {protocol!r}; ask another")
        return answer

    def request_bulk(
        self, peer: int, protocol: str, data: bytes, seconds: float, *, subject: bytes = b""
    ) -> bytes:
        """Return one peer's long answer, as `ZenohTransport.request_bulk` says."""

        def begin() -> Transfer | None:
            with self._flow.transferring():
                return self._ask_piece(
                    peer, protocol, data, self._flow.size(peer), self._peers.stretch(seconds)
                )

        answer = self._fetch(peer, protocol, subject or data, begin, seconds)
        if answer is None:
            raise WaitTimeoutError(f"peer {peer} did not answer {protocol!r} in {seconds:g} s; ask another")
        return answer

    def request_all(self, protocol: str, data: bytes) -> Iterator[tuple[int, bytes]]:
        """Yield (peer, answer) for each whole answer to a request to all."""
        for member, answer in self._ask(EVERYONE, protocol, data):
            if not answer.missing:
                yield member, bytes(answer.received)

    def _fetch(
        self, peer: int, protocol: str, subject: bytes, begin: Callable[[], Transfer | None], seconds: float
    ) -> bytes | None:
        """Continue an interrupted transfer, or `begin` one; return the answer if it is whole in time."""
        if peer >= len(self._peers.peers):  # of an epoch that the links do not know yet
            return None
        deadline = time.monotonic() + self._peers.stretch(seconds)
        member, request = self._peers.peers[peer].address, keccak(protocol.encode() + b"\0" + subject)
        transfer = self._interrupted.take(member, request)
        if transfer is None or not self.pull(peer, transfer, deadline):
            transfer = begin()
            if transfer is None or not self.pull(peer, transfer, deadline):
                return None
        if transfer.missing:
            self._interrupted.keep(member, request, transfer, len(transfer.received))
            return None
        return bytes(transfer.received)

    def pull(self, peer: int, transfer: Transfer, deadline: float) -> bool:
        """Add pieces until one fails or the time is over; return False if the peer has given it up."""
        with self._flow.transferring():
            while transfer.missing and (left := deadline - time.monotonic()) > 0:
                if self._closed.wait(self._flow.reserve_turn(peer)):
                    break
                size = self._flow.size(peer)
                seconds = min(max(left, HELLO_SECONDS), self._peers.stretch(SILENT_SECONDS))
                piece = self._ask_piece(peer, PIECE, transfer.question(size), size, seconds)
                if piece is None:
                    break
                if len(piece.received) != min(size, transfer.missing):
                    return False
                transfer.received += piece.received
        return True

    def _ask_piece(self, peer: int, protocol: str, data: bytes, size: int, seconds: float) -> Transfer | None:
        """Return up to `size` bytes of a peer's answer, at low priority; None if it gives none."""
        credentials, digest = self._seal(Kind.REQUEST, protocol, peer, data)
        asked = time.monotonic()
        for reply in self._wire.get(peer, data, credentials, seconds, is_bulk=True, first_bytes=size):
            with suppress(LedgerFedError):
                member, piece = read_answer(self._peers, reply, digest, protocol)
                if member == peer:
                    took = time.monotonic() - asked
                    self._flow.note_piece(peer, asked=size, received=len(piece.received), seconds=took)
                    return piece
        return None

    def _ask(
        self, receiver: int, protocol: str, data: bytes, first_bytes: int | None = None
    ) -> Iterator[tuple[int, Transfer]]:
        """Yield (peer, answer) as answers arrive, until all have come or the time-out is over."""
        credentials, digest = self._seal(Kind.REQUEST, protocol, receiver, data)
        asked, seconds = time.monotonic(), min(self._peers.answer_timeout(receiver), REQUEST_SECONDS)
        if len(self._peers.peers) >= CROWD or self._flow.is_busy:
            seconds = max(seconds, self._peers.stretch(HELLO_SECONDS))
        for reply in self._wire.get(receiver, data, credentials, seconds, first_bytes=first_bytes):
            with suppress(LedgerFedError):
                yield read_answer(self._peers, reply, digest, protocol)
        in_time = time.monotonic() - asked < seconds
        self._peers.note_answers(receiver, in_time=in_time)
        is_crowd = receiver == EVERYONE and len(self._peers.peers) > FEW  # it would add to an overload
        if not in_time and not is_crowd:
            self._greet(receiver)  # who was only slow is heard again at once
