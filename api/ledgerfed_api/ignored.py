"""Names in a header the query parameters that a resource does not take.

They are no error, since clients add some to get past caches. But one that a like resource honours, such as
`round`, must not seem to have had an effect.
"""

from __future__ import annotations

from typing import Final
from urllib.parse import quote

from starlette.types import ASGIApp, Message, Receive, Scope, Send

from ledgerfed_api.query import undeclared_names

HEADER: Final = "Ignored-Parameters"
_MOST, _LONGEST = 10, 64


class Ignored:
    """ASGI middleware that adds the HEADER, with the names percent-encoded."""

    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass a request on; by the time of its answer, the router has put the route into the scope."""
        if scope["type"] != "http" or not scope["query_string"]:
            await self._app(scope, receive, send)
            return

        async def send_with_names(message: Message) -> None:
            if message["type"] == "http.response.start" and (names := undeclared_names(scope)):
                text = ", ".join(quote(name[:_LONGEST], safe="") for name in names[:_MOST])
                message = {
                    **message,
                    "headers": [*message["headers"], (HEADER.lower().encode(), text.encode())],
                }
            await send(message)

        await self._app(scope, receive, send_with_names)
