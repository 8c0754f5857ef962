"""Who may see what is the member's own: whoever sits at its machine, and programs with a reader's key."""

from __future__ import annotations

from ipaddress import ip_address
from pathlib import Path

from fastapi import Request

from ledgerfed.errors import NotFoundError
from ledgerfed_api.accounts import is_somebody_else
from ledgerfed_api.readers import is_reader

_LOCAL_NAMES = ("localhost", "127.0.0.1", "[::1]")
_FROM_ELSEWHERE = frozenset({"forwarded", "x-forwarded-for", "x-real-ip", "via", "origin"})
"""What proxies add to a request, and browsers when a script of another site asks."""


def require_home(request: Request, what: str = "forecasts") -> None:
    """Raise NotFoundError unless a request comes from this machine; `what` it asks for, in the plural."""
    if not is_at_home(request):
        raise NotFoundError(
            f"{what} are shown only on the machine of the member's node, and to programs with a key of its "
            "(ledgerfed key reader)"
        )


def require_reader(request: Request, directory: Path, what: str) -> None:
    """As `require_home`, but a reader's key will do; a browser sends none by itself, whatever page asks."""
    kind, _, key = request.headers.get("authorization", "").partition(" ")
    if kind.lower() != "bearer" or not is_reader(directory, key.strip()):
        require_home(request, what)


def is_at_home(request: Request) -> bool:
    """Whether the member asks: on this machine, by no proxy and by a name that no other site can have."""
    if not _FROM_ELSEWHERE.isdisjoint(request.headers):
        return False
    host = (
        request.headers.get("host", "").rsplit(":", 1)[0] if request.url.port else request.headers.get("host")
    )
    client, server = request.client, request.scope.get("server")
    try:
        if client is None or not ip_address(client.host).is_loopback or host not in _LOCAL_NAMES:
            return False
    except ValueError:  # a test client, or a socket without an address
        return False
    return server is None or not is_somebody_else(client.port, server[1])
