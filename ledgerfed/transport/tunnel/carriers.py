"""Which connection to another machine carries which one of loopback, for who watches the links' progress."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from socket import AF_INET, socket
from typing import Final

BUFFER_BYTES: Final = 1 << 17
"""What a socket holds back. The system would allow megabytes, in which urgent messages wait behind a
network's shards, and free them in steps that take seconds on a slow line."""


@dataclass(frozen=True, slots=True)
class Carrier:
    """The TCP connection to another machine that a tunnel uses, with the addresses of its two ends."""

    descriptor: int
    here: tuple[str, int]
    there: tuple[str, int]


_carriers: Final[dict[object, Carrier]] = {}


def carrier_of(here: tuple[str, int], there: tuple[str, int]) -> Carrier | None:
    """Return what carries a loopback connection on, if its end `there` is that of a tunnel."""
    return _carriers.get((here, there))


@contextmanager
def carried(inner: socket, outer: socket | None) -> Iterator[None]:
    """Note that the bytes of a tunnel's `inner` socket travel on the `outer` one."""
    ends = None
    with suppress(OSError):  # one of them has ended already
        if outer is not None and inner.family == AF_INET:
            ends = inner.getpeername(), inner.getsockname()
            _carriers[ends] = Carrier(outer.fileno(), outer.getsockname()[:2], outer.getpeername()[:2])
    try:
        yield
    finally:
        _carriers.pop(ends, None)
