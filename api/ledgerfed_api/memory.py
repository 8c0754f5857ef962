"""Answers that can never change, kept in memory, and 304 for clients that hold what they ask for.

Rules:
- kept is what says of itself that it is immutable, at most MOST_BYTES of it; the longest unasked makes room;
- an answer from memory costs no thread, no database and no route;
- whatever has an ETag is not sent again to a client that names it (RFC 9110, section 13.1.2).
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass
from typing import Final
from urllib.parse import quote

from starlette.types import ASGIApp, Message, Receive, Scope, Send

IMMUTABLE: Final = "public, max-age=31536000, immutable"
MOST_BYTES: Final = 1 << 26
LARGEST: Final = MOST_BYTES // 16
_OVERHEAD: Final = 1024
"""What an answer takes besides its body, about."""
_OF_UNCHANGED: Final = (b"etag", b"cache-control", b"vary")
"""The headers that a 304 repeats."""


@dataclass(frozen=True, slots=True)
class Answer:
    """An answer as the server sends it, whole or as unchanged."""

    etag: bytes
    start: Message
    unchanged: Message
    body: Message


class Memory:
    """ASGI middleware: answers GET requests from memory, or lets the application answer and looks at that."""

    def __init__(self, app: ASGIApp) -> None:
        self._app = app
        self._kept: OrderedDict[bytes, Answer] = OrderedDict()
        self._bytes = 0

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a request."""
        if scope["type"] != "http" or scope["method"] != "GET":
            await self._app(scope, receive, send)
            return
        asked = quote(scope["path"]).encode() + b"?" + scope["query_string"]
        known = b",".join(value for name, value in scope["headers"] if name == b"if-none-match")
        answer = self._kept.get(asked)
        if answer is None:
            await self._app(scope, receive, _Watch(self, asked, known, send))
            return
        self._kept.move_to_end(asked)
        if _names(known, answer.etag):
            await send(answer.unchanged)
            await send(_NOTHING)
        else:
            await send(answer.start)
            await send(answer.body)

    def keep(self, asked: bytes, answer: Answer) -> None:
        """Keep an answer to what was asked, and forget old ones if there are too many."""
        if asked in self._kept:
            return
        self._kept[asked] = answer
        self._bytes += _size(asked, answer)
        while self._bytes > MOST_BYTES:
            self._bytes -= _size(*self._kept.popitem(last=False))


class _Watch:
    """Passes on what the application answers, and gives `memory` what never changes."""

    def __init__(self, memory: Memory, asked: bytes, known: bytes, send: Send) -> None:
        self._memory = memory
        self._asked = asked
        self._known = known
        self._send = send
        self._final: Message | None = None
        self._body: list[bytes] = []
        self._is_known = False
        self._etag = b""

    async def __call__(self, message: Message) -> None:
        if message["type"] == "http.response.start" and message["status"] == 200:
            headers = dict(message["headers"])
            self._etag = headers.get(b"etag", b"")
            if self._etag and headers.get(b"cache-control") == IMMUTABLE.encode():
                self._final = message
            if self._etag and _names(self._known, self._etag):
                self._is_known = True
                await self._send(_unchanged(message))
                await self._send(_NOTHING)
        elif message["type"] == "http.response.body" and self._final is not None:
            self._remember(self._final, message)
        if not self._is_known:
            await self._send(message)

    def _remember(self, start: Message, message: Message) -> None:
        self._body.append(message.get("body", b""))
        if sum(map(len, self._body)) > LARGEST:
            self._final = None
        elif not message.get("more_body", False):
            body = {"type": "http.response.body", "body": b"".join(self._body)}
            self._memory.keep(self._asked, Answer(self._etag, start, _unchanged(start), body))


_NOTHING: Final[Message] = {"type": "http.response.body", "body": b""}


def _unchanged(start: Message) -> Message:
    headers = [(name, value) for name, value in start["headers"] if name in _OF_UNCHANGED]
    return {"type": "http.response.start", "status": 304, "headers": headers}


def _names(known: bytes, etag: bytes) -> bool:
    """Whether If-None-Match names an ETag; it compares weakly."""
    if not known:
        return False
    tags = [tag.strip().removeprefix(b"W/") for tag in known.split(b",")]
    return b"*" in tags or etag.removeprefix(b"W/") in tags


def _size(asked: bytes, answer: Answer) -> int:
    return len(asked) + len(answer.body["body"]) + _OVERHEAD
