"""Who may see what is the member's own: whoever sits at its machine, and programs with a reader's key."""

from __future__ import annotations

from base64 import b64decode
from contextlib import suppress
from ipaddress import ip_address
from pathlib import Path

from fastapi import Request

from ledgerfed.errors import NotFoundError
from ledgerfed.store.privacy import is_private
from ledgerfed_api.accounts import is_somebody_else
from ledgerfed_api.readers import is_reader

_LOCAL_NAMES = ("localhost", "127.0.0.1", "[::1]")
_FROM_ELSEWHERE = frozenset({"forwarded", "x-forwarded-for", "x-real-ip", "via"})
"""What proxies add to a request."""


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


def may_read(request: Request, directory: Path) -> bool:
    """Return whether a request may see what derives from the members' updates.

    In a private directory that takes the member's own account, or a reader key: as a bearer token, or as the
    password that a browser asks for.
    """
    if not is_private(directory):
        return True
    kind, _, key = request.headers.get("authorization", "").partition(" ")
    if kind.lower() == "basic":
        with suppress(ValueError):
            kind, key = "bearer", b64decode(key).decode().partition(":")[2]
    return (kind.lower() == "bearer" and is_reader(directory, key.strip())) or is_at_home(request)


def host_of(request: Request) -> str:
    """Return the name by which a request calls this server, in lower case and without the port."""
    host = request.headers.get("host", "").lower()
    name, colon, port = host.rpartition(":")
    return name if colon and port.isdecimal() else host


def is_known_host(host: str, named: str) -> bool:
    """Return whether a host is among the `named` ones, or one that no other site can have: an IP address."""
    if host == "localhost" or host in (name.strip().lower() for name in named.split(",") if name.strip()):
        return True
    try:
        ip_address(host.removeprefix("[").removesuffix("]"))
    except ValueError:
        return False
    return True


def is_at_home(request: Request) -> bool:
    """Whether the member asks: on this machine, by no proxy, by no other site's script or name."""
    own_site = f"http://{request.headers.get('host')}"
    if not _FROM_ELSEWHERE.isdisjoint(request.headers) or request.headers.get("origin", own_site) != own_site:
        return False
    client, server = request.client, request.scope.get("server")
    try:
        if client is None or not ip_address(client.host).is_loopback or host_of(request) not in _LOCAL_NAMES:
            return False
    except ValueError:  # a test client, or a socket without an address
        return False
    return server is None or not is_somebody_else(client.port, server[1])
