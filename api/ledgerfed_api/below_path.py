"""Serves the application below the path of a site's `url`, whether or not a proxy strips that path."""

from __future__ import annotations

from typing import Final

from starlette.types import ASGIApp, Receive, Scope, Send

_TOP: Final = "ledgerfed.path"


def top_of(scope: Scope) -> str:
    """Return what all paths of the server begin with; often nothing."""
    return str(scope.get(_TOP, ""))


class BelowPath:
    """ASGI middleware that gives every request the `path` for its root."""

    def __init__(self, app: ASGIApp, path: str) -> None:
        self._app, self._path = app, path

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass a request on."""
        if scope["type"] == "http":
            is_whole = f"{scope['path']}/".startswith(f"{self._path}/")
            prefix = self._path if is_whole else ""
            rest = scope["path"].removeprefix(prefix) or "/"
            scope = {**scope, "path": self._path + rest, "root_path": self._path, _TOP: self._path}
        await self._app(scope, receive, send)
