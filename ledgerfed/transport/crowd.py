"""How a node behaves among many members, and how it tells which version another node runs.

Rules:
- from CROWD members on, nodes say to all only what all need, and their timers grow with the `crowd_factor`;
- a session ends with the program's version and a tag. So every introduction says which version its sender
  runs, and a member that must upgrade can be named. A session without the tag is of the version `EARLIER`.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from ledgerfed.protocol.hashing import keccak
from ledgerfed.version import EARLIER, VERSION, numbers_of

CROWD: Final = 16
AWAY_SECONDS: Final = 20.0
"""All are greeted twice in this time, times the `crowd_factor`. Who says nothing in it is not counted on."""
_USUAL_MEMBERS: Final = 12
_RANDOM_BYTES: Final = 21
_TAGGED_BYTES: Final = _RANDOM_BYTES + 3
MOST_SLACK: Final = 6.0
_memberships: Final[list[int]] = []


def crowd_factor(members: int) -> float:
    """Return by how much timers are longer among so many members: 1 below a CROWD, and 8.3 among 100."""
    return members / _USUAL_MEMBERS if members >= CROWD else 1.0


@contextmanager
def among(members: int) -> Iterator[None]:
    """Let this process wait for handshakes and for the chain as long as so many members may need."""
    _memberships.append(members)
    try:
        yield
    finally:
        _memberships.remove(members)


def slack() -> float:
    """Return by how much this process's time-outs are longer: a crowd's one port is busy, and not away."""
    return min(MOST_SLACK, crowd_factor(max(_memberships, default=0)))


def burst_seconds(members: int) -> float:
    """Return how long a woken thread waits for more news, since its work grows with the members."""
    return 0.004 * members


def new_session() -> bytes:
    """Return the 32 bytes that name one run of a node."""
    return _tagged(os.urandom(_RANDOM_BYTES) + bytes(numbers_of(VERSION)))


def version_of(session: bytes) -> str:
    """Return the version of the program that made a session."""
    if session != _tagged(session[:_TAGGED_BYTES]):
        return EARLIER
    return ".".join(map(str, session[_RANDOM_BYTES:_TAGGED_BYTES]))


def _tagged(start: bytes) -> bytes:
    return start + keccak(b"ledgerfed light members " + start)[: 32 - _TAGGED_BYTES]
