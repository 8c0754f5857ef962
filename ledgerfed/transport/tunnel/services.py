"""What the nodes of this process offer on their one ports, and to whom.

A node's join endpoint, chain and links begin and end at different times, each on a loopback port that the
system picks. They meet the node's port here, under the pin of its key.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, Protocol

if TYPE_CHECKING:
    import ssl

LOOPBACK: Final = "127.0.0.1"


class Key(Protocol):
    """A node's TLS key (`transport.tls.TlsKey`); `vouched` is its pass."""

    vouched: bytes

    @property
    def pin(self) -> str: ...
    def sign(self, data: bytes) -> bytes: ...
    def client_context(self) -> ssl.SSLContext: ...


@dataclass(frozen=True, slots=True)
class Service:
    """A server with TLS of its own at a `port` of loopback.

    `admits` says whether the holder of a pass may use it, and `invitations` returns the hashes of the tokens
    whose holders may. Both are asked anew while a connection lasts, from any thread.
    """

    port: int
    admits: Callable[[bytes], bool]
    invitations: Callable[[], Collection[bytes]] = tuple


_offered: Final[dict[tuple[str, str], tuple[Key, Service]]] = {}
_open: Final[list[str]] = []


@contextmanager
def note_open(key: Key) -> Iterator[None]:
    """Note that the node with this key has a one port, while the `with` block lasts."""
    _open.append(key.pin)
    try:
        yield
    finally:
        _open.remove(key.pin)


def open_pins() -> frozenset[str]:
    """Return the pins of the nodes of this process that have a one port."""
    return frozenset(_open)


@contextmanager
def offering(key: Key, name: str, service: Service) -> Iterator[None]:
    """Offer a service on every one port of the node with this key, while the `with` block lasts."""
    entry = _offered[key.pin, name] = key, service
    try:
        yield
    finally:
        if _offered.get((key.pin, name)) is entry:
            del _offered[key.pin, name]


def offered(pin: str, name: str) -> tuple[Key, Service] | None:
    """Return the key and the service of a node of this process; None if it does not offer that now."""
    return _offered.get((pin, name))
