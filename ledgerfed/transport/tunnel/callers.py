"""Who this process is when it dials a one port: the members whose directories it has opened.

A chain's URL passes through many layers that know no directory. So a directory introduces its member here
when it is opened, and its key is read only if a one port is dialled.
"""

from __future__ import annotations

from threading import Lock
from typing import Final, Protocol

from ledgerfed.transport.tunnel.services import Key

MOST: Final = 64


class Caller(Protocol):
    """A member on this machine; equal callers are the same member."""

    def key(self) -> Key | None:
        """Return its TLS key; None if it has none."""

    def authorities(self) -> str:
        """Return the certificates (PEM) that it trusts for the outer layer, besides the known ones."""

    def near(self) -> str:
        """Return the HOST:PORT at which this machine reaches the member's own port; empty for none."""


_callers: Final[dict[Caller, None]] = {}
_changing: Final = Lock()


def introduce(caller: Caller) -> None:
    """Let a member dial from now on, before those that were introduced earlier."""
    with _changing:
        _callers.pop(caller, None)
        _callers[caller] = None
        if len(_callers) > MOST:
            del _callers[next(iter(_callers))]


def callers() -> tuple[Caller, ...]:
    """Return the members of this process, the newest first; nearly every process has one."""
    with _changing:
        return tuple(reversed(_callers))
