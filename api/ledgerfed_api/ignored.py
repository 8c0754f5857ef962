"""Names in a header the query parameters that a resource does not take.

They are no error, since clients add some to get past caches. But one that a like resource honours, such as
`round`, must not seem to have had an effect.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final
from urllib.parse import quote

from starlette.datastructures import QueryParams
from starlette.types import ASGIApp, Message, Receive, Scope, Send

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
            if message["type"] == "http.response.start" and (names := ignored_in(scope)):
                text = ", ".join(quote(name[:_LONGEST], safe="") for name in names[:_MOST])
                message = {
                    **message,
                    "headers": [*message["headers"], (HEADER.lower().encode(), text.encode())],
                }
            await send(message)

        await self._app(scope, receive, send_with_names)


def ignored_in(scope: Scope) -> list[str]:
    """Return the names in a request's query that its route does not take, ascending."""
    route = scope.get("route")
    if route is None or not hasattr(route, "dependant"):
        return []
    described = (parameter["name"] for parameter in (route.openapi_extra or {}).get("parameters", ()))
    return sorted({*QueryParams(scope["query_string"])} - {"", *described, *_taken(route.dependant)})


def _taken(dependant: Any) -> Iterator[str]:
    yield from (parameter.alias for parameter in dependant.query_params)
    for inner in dependant.dependencies:
        yield from _taken(inner)
