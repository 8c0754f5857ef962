"""Ends TCP connections that zenoh holds in this process and has no call to end.

Rules:
- a connection is shut down, not closed: its descriptor stays zenoh's, and the other side sees its end;
- no other descriptor is changed or duplicated; closing a duplicate would release SQLite's file locks;
- a system that does not list descriptors in /dev/fd, such as Windows, has no connection ended.
"""

from __future__ import annotations

import os
import socket
import sys
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from ipaddress import ip_address
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

Address = tuple[str, int]
_DESCRIPTORS: Final = Path("/dev/fd")
CAN_END: Final = sys.platform != "win32" and _DESCRIPTORS.is_dir()
_BYTES_ACKED, _BYTES_RECEIVED = slice(120, 128), slice(128, 136)
"""`tcpi_bytes_acked` and `tcpi_bytes_received` in Linux's `struct tcp_info`."""
_AS_IT_IS: Final = socket.SOCK_STREAM | getattr(socket, "SOCK_NONBLOCK", 0)
"""With this type, Python does not apply its default time-out to a descriptor that it wraps."""


@dataclass(frozen=True, slots=True)
class Connection:
    """The IP addresses and ports of a connection's two ends."""

    here: Address
    there: Address

    @classmethod
    def between(cls, here: str, there: str) -> Connection:
        """Return the connection between two of zenoh's locators, such as `tcp/[::1]:9100`."""
        return cls(_address(here.replace("/", "://", 1)), _address(there.replace("/", "://", 1)))

    def came_in_at(self, url: str) -> bool:
        """Return whether a server that listens at `url` has accepted this connection."""
        host, port = _address(url)
        with suppress(ValueError):  # a host name may stand for any address of this machine
            if not ip_address(host).is_unspecified and ip_address(host) != ip_address(self.here[0]):
                return False
        return port == self.here[1]


_Reader = Callable[[int], Connection | None]


def shut_down(is_unwanted: Callable[[Connection], bool], how: int = socket.SHUT_RDWR) -> None:
    """End this process's connections for which `is_unwanted` holds; with SHUT_RD they can still send."""
    for descriptor, found in descriptors(is_unwanted).items():
        with suppress(OSError):  # it has ended meanwhile
            _shut_down(descriptor, found, _connection, how)


def stop_listening(urls: Collection[str]) -> None:
    """Make this process's servers at these URLs refuse further callers; only Linux does so."""
    for descriptor, found in _found(_server, lambda one: any(map(one.came_in_at, urls))).items():
        with suppress(OSError):
            _shut_down(descriptor, found, _server, socket.SHUT_RDWR)


def descriptors(is_wanted: Callable[[Connection], bool]) -> dict[int, Connection]:
    """Return this process's connections for which `is_wanted` holds, by descriptor."""
    return _found(_connection, is_wanted)


def _found(read: _Reader, is_wanted: Callable[[Connection], bool]) -> dict[int, Connection]:
    wanted = {}
    for entry in _DESCRIPTORS.iterdir() if CAN_END else ():
        with suppress(OSError):  # it is no such socket, or not any more
            found = read(int(entry.name))
            if found is not None and is_wanted(found):
                wanted[int(entry.name)] = found
    return wanted


def acknowledged(descriptor: int) -> int | None:
    """Return how many bytes the other end has acknowledged; None if Linux does not tell, or it has ended."""
    return _counted(descriptor, _BYTES_ACKED)


def first_unread(descriptor: int) -> int | None:
    """Return how many bytes this process has read, if more have arrived; else None, or as `acknowledged`."""
    if sys.platform != "linux" or (received := _counted(descriptor, _BYTES_RECEIVED)) is None:
        return None
    import fcntl
    import termios

    try:
        unread = int.from_bytes(fcntl.ioctl(descriptor, termios.FIONREAD, bytes(4)), sys.byteorder)
    except OSError:
        return None
    return received - unread if unread else None


def _counted(descriptor: int, field: slice) -> int | None:
    if sys.platform != "linux":
        return None
    try:
        with _borrowed(descriptor) as own:
            info = own.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, field.stop)
    except OSError:
        return None
    return int.from_bytes(info[field], sys.byteorder) if len(info) == field.stop else None


def _shut_down(descriptor: int, expected: Connection, read: _Reader, how: int) -> None:
    """End a connection, unless its descriptor has meanwhile been closed and given to another."""
    held = os.dup(descriptor)
    try:
        if read(held) == expected:
            with _borrowed(held) as own:
                own.shutdown(how)
    finally:
        os.close(held)


def _connection(descriptor: int) -> Connection | None:
    with _borrowed(descriptor) as own:
        if own.family not in (socket.AF_INET, socket.AF_INET6):
            return None
        return Connection(own.getsockname()[:2], own.getpeername()[:2])


def _server(descriptor: int) -> Connection | None:
    """Return a listening socket as a connection to nobody."""
    with _borrowed(descriptor) as own:
        is_internet = own.family in (socket.AF_INET, socket.AF_INET6)
        if not is_internet or not own.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN):
            return None
        return Connection(own.getsockname()[:2], ("", 0))


@contextmanager
def _borrowed(descriptor: int) -> Iterator[socket.socket]:
    own = socket.socket(type=_AS_IT_IS, fileno=descriptor)
    try:
        yield own
    finally:
        own.detach()


def _address(url: str) -> Address:
    parts = urlsplit(url)
    return (parts.hostname or "").partition("%")[0], parts.port or 0
