"""Which nodes connect to which. Nodes forward messages, so any connected network reaches all.

A node can connect only to nodes that listen. A node that does not listen connects to some that do, so one
listening node is enough for a federation, and two keep it connected when one of them is away.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.hashing import from_hex, keccak, require_range, word
from ledgerfed.transport.peer import PUBLIC_BYTES, peer_url

FULL, RING, RANDOM, DYNAMIC = "full", "ring", "random", "dynamic"
TOPOLOGIES: Final = (FULL, RING, RANDOM, DYNAMIC)
DEGREE: Final = 4
MOST_CONTACTS: Final = 16


@dataclass(frozen=True, slots=True)
class Links:
    """Which members a node connects to.

    `full`: all that listen. `ring`: the ones before and after it in the registry. `random`: `degree` members,
    as neighbours in several rings of different order. `dynamic`: these, and as many among those that answer.
    `contacts` are further nodes to connect to, as `contact` returns them: the one that a newcomer knows, or a
    relay.
    """

    topology: str = FULL
    degree: int = DEGREE
    contacts: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        if self.topology not in TOPOLOGIES:
            raise InvalidValueError(f"topology is one of {', '.join(TOPOLOGIES)}, got {self.topology!r}")
        require_range("degree", self.degree, 2, 64)
        if len(self.contacts) > MOST_CONTACTS:
            raise InvalidValueError(
                f"peers names at most {MOST_CONTACTS} addresses, got {len(self.contacts)}"
            )
        for known in self.contacts:
            contact(known)

    def trusted(self) -> list[bytes]:
        """Return the public TLS keys in the contacts: those of relays, which are no members."""
        keys = [known.partition("#")[2] for known in self.contacts]
        return [from_hex("a TLS key", key, PUBLIC_BYTES) for key in keys if key]

    def keys(self) -> dict[str, bytes]:
        """Return the `trusted` keys by the URLs that they stand behind."""
        parts = (known.partition("#") for known in self.contacts)
        return {url: from_hex("a TLS key", key, PUBLIC_BYTES) for url, _, key in parts if key}

    def neighbours(self, own: int, listening: Collection[int]) -> tuple[int, ...]:
        """Return the members that `own` connects to, out of those that listen, by registry index."""
        members = sorted({own, *listening})
        if self.topology == FULL:
            near = set(members)
        else:
            rings = 1 if self.topology == RING else (self.degree + 1) // 2
            near = {member for number in range(rings) for member in _beside(own, _order(members, number))}
        return tuple(sorted(near - {own}))


def contact(text: str) -> str:
    """Return the URL of HOST:PORT, or of HOST:PORT#KEY with the public TLS key of the node there."""
    place, _, key = text.partition("#")
    if key:
        from_hex("a TLS key", key, PUBLIC_BYTES)
    return f"{peer_url(place)}#{key}" if key else peer_url(place)


def _order(members: list[int], number: int) -> list[int]:
    """Return the members in the order of ring `number`; ring 0 has the order of the registry."""
    return sorted(members, key=lambda member: keccak(word(number) + word(member))) if number else members


def _beside(own: int, ring: list[int]) -> tuple[int, int]:
    place = ring.index(own)
    return ring[place - 1], ring[(place + 1) % len(ring)]
