"""HTTP sessions with the join endpoint or the chain of a node, on a port of their own or on its one port."""

from __future__ import annotations

import socket
import ssl
from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING, Final

from ledgerfed.transport.pins import session_for, split_pin, tunnelled_session
from ledgerfed.transport.tunnel.address import CHAIN, is_tunnelled, place_of
from ledgerfed.transport.tunnel.callers import Caller, callers
from ledgerfed.transport.tunnel.carrying import carry
from ledgerfed.transport.tunnel.dial import dial
from ledgerfed.transport.tunnel.failures import Cause, DialError
from ledgerfed.transport.tunnel.loop import in_loop, spawn
from ledgerfed.transport.tunnel.outer import Target
from ledgerfed.transport.tunnel.services import LOOPBACK, Key, offered

if TYPE_CHECKING:
    import requests

_admitted: Final[dict[str, Caller]] = {}
"""By pin, the member that a port has admitted last."""
_failures: Final[dict[Target, str]] = {}


def session_at(url: str, service: str, credential: Key | bytes | None = None) -> tuple[requests.Session, str]:
    """Return a session for a `service` at a URL, and the URL of HTTP that its requests name.

    A one port is shown the `credential` (`Claim.of`), or else the key of a member of this process. The
    requests raise DialError if it cannot be reached, and otherwise as those of `pins.session_for`.
    """
    bare, pin = split_pin(url)
    if not is_tunnelled(url):
        return session_for(url), bare
    target = Target(place_of(url), service, pin)
    opening = partial(_as_member, target) if credential is None else partial(_opened, target, credential)
    return tunnelled_session(bare, pin, opening), f"https://{target.place}"


def last_failure(url: str) -> str:
    """Return why a member's last try to reach the chain at a URL failed; empty unless it is a one port's."""
    return _failures.get(Target(place_of(url), CHAIN, f"#{url.partition('#')[2]}"), "")


def _as_member(target: Target) -> tuple[socket.socket, ssl.SSLContext | None]:
    _failures.pop(target, None)
    try:
        return _with_any_key(target)
    except DialError as error:
        _failures[target] = str(error)
        raise


def _with_any_key(target: Target) -> tuple[socket.socket, ssl.SSLContext | None]:
    if (own := offered(target.pin, target.service)) is not None:  # a node reads the chain that it runs
        key, service = own
        direct = socket.create_connection((LOOPBACK, service.port))
        direct.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return direct, key.client_context()
    refusal = target.route().failure(Cause.NO_KEY)
    for caller, key in _keys(target.pin):
        near = caller.near() if key.pin == target.pin else ""  # a port forward may not lead back inside
        try:
            opened = _opened(Target(near, target.service, target.pin, is_own=True) if near else target, key)
        except DialError as error:
            if error.cause is not Cause.NOT_A_MEMBER:
                raise
            refusal = error
        else:
            _admitted[target.pin] = caller
            return opened
    raise refusal


def _keys(pin: str) -> Iterator[tuple[Caller, Key]]:
    for caller in sorted(callers(), key=lambda caller: caller != _admitted.get(pin)):
        if (key := caller.key()) is not None:
            yield caller, key


def _opened(target: Target, credential: Key | bytes) -> tuple[socket.socket, ssl.SSLContext | None]:
    tls = None if isinstance(credential, bytes) else credential.client_context()
    return in_loop(_socket_to(target, credential)), tls


async def _socket_to(target: Target, credential: Key | bytes) -> socket.socket:
    outer = await dial(target, credential)
    near, far = socket.socketpair()
    spawn(carry(outer, far))
    return near
