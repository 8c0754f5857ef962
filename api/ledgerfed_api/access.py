"""Who may see what is the member's own: whoever sits at its machine, and programs with a reader's key."""

from __future__ import annotations

from base64 import b64decode
from contextlib import suppress
from ipaddress import ip_address
from pathlib import Path
from typing import Final

from fastapi import Request
from starlette.types import Scope

from ledgerfed.errors import NotFoundError
from ledgerfed.store.privacy import is_private
from ledgerfed.store.study_folders import is_study
from ledgerfed_api.accounts import is_somebody_else
from ledgerfed_api.problems import OutOfScopeError
from ledgerfed_api.readers import EVERYTHING, ReaderScope, scope_of

STUDY_PREFIX: Final = "/studies/"
OUT_OF_SCOPE: Final = "this key is for other studies; /v1/studies lists them, with their links"
_OWN_ACCOUNT = "ledgerfed.own_account"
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
    if is_reader(request, directory):
        return
    scope = key_scope(request, directory)
    if scope is not None and not scope.covers(directory):
        raise OutOfScopeError(OUT_OF_SCOPE)
    require_home(request, what)


def is_reader(request: Request, directory: Path) -> bool:
    """Return whether `require_reader` lets a request see the member's own results in a directory."""
    scope = key_scope(request, directory)
    if scope is None:
        return is_at_home(request)
    is_bearer = request.headers.get("authorization", "").lower().startswith("bearer ")
    return scope.covers(directory) and (is_bearer or is_at_home(request))


def may_read(request: Request, directory: Path) -> bool:
    """Return whether a request may see what derives from the members' updates.

    In a private directory and in every study's folder that takes the member's own account, or a reader key
    for it: as a bearer token, or as the password that a browser asks for.
    """
    if not is_guarded(directory):
        return True
    scope = reader_scope(request, directory)
    return scope is not None and scope.covers(directory)


def reads_released(request: Request, directory: Path) -> bool:
    """Return whether a request has a key that reads statistics only as they are released."""
    scope = key_scope(request, directory)
    return scope is not None and not scope.is_exact


def is_guarded(directory: Path) -> bool:
    """Return whether a directory is closed to strangers; a study's folder always is."""
    return is_private(directory) or is_study(directory)


def reader_scope(request: Request, directory: Path) -> ReaderScope | None:
    """Return what a request may read, None for a stranger's; a key's scope holds at home, too."""
    return key_scope(request, directory) or (EVERYTHING if is_at_home(request) else None)


def key_scope(request: Request, directory: Path) -> ReaderScope | None:
    """Return the scope of a request's reader key; None if it has no valid one."""
    kind, _, key = request.headers.get("authorization", "").partition(" ")
    if kind.lower() == "basic":
        with suppress(ValueError):
            kind, key = "bearer", b64decode(key).decode().partition(":")[2]
    return scope_of(directory, key.strip()) if kind.lower() == "bearer" else None


def base_of(scope: Scope) -> str:
    """Return what all paths of the application that has a request begin with: /studies/NAME, or nothing."""
    return str(scope.get("root_path", ""))


def route_path(scope: Scope) -> str:
    """Return the path of a request without that beginning."""
    return str(scope["path"]).removeprefix(base_of(scope))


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
    if _OWN_ACCOUNT not in request.scope:  # a page asks several times, and Linux lists all connections for it
        request.scope[_OWN_ACCOUNT] = server is None or not is_somebody_else(client.port, server[1])
    return bool(request.scope[_OWN_ACCOUNT])
