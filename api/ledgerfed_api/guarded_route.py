"""A route that takes a body: it refuses a stranger before it reads any, and reads up to a limit."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from typing import Any, ClassVar

from fastapi import Request
from fastapi.concurrency import run_in_threadpool
from fastapi.responses import Response
from fastapi.routing import APIRoute
from starlette.types import Message

from ledgerfed_api.problems import TooLargeError


class GuardedRoute(APIRoute):
    """Reads at most `most_bytes`, and tells a longer request its `remedy`; `admit` raises for a stranger."""

    most_bytes: ClassVar[int]
    remedy: ClassVar[str]
    admit: ClassVar[Callable[[Request], None]]

    def get_route_handler(self) -> Callable[[Request], Coroutine[Any, Any, Response]]:
        """Return the handler; FastAPI's own reads the whole body before it asks any dependency."""
        handle = super().get_route_handler()

        async def guarded(request: Request) -> Response:
            await run_in_threadpool(type(self).admit, request)
            body = bytearray()
            async for part in request.stream():
                body += part
                if len(body) > self.most_bytes:
                    raise TooLargeError(f"a request has at most {self.most_bytes} bytes; {self.remedy}")

            async def receive() -> Message:
                return {"type": "http.request", "body": bytes(body)}

            return await handle(Request(request.scope, receive))

        return guarded
