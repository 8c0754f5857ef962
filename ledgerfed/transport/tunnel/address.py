"""How the one port of a node is written: `wss://host:port`, with a pin for a join endpoint or chain."""

from __future__ import annotations

from typing import Final

SCHEME: Final = "wss"
PREFIX: Final = f"{SCHEME}://"
JOIN_ENDPOINT, CHAIN, LINK = "door", "chain", "link"
SERVICES: Final = (JOIN_ENDPOINT, CHAIN, LINK)
"""What a port offers, each under the path of its name."""


def is_one_port(address: str | None) -> bool:
    """Return whether the address of a node, a relay or a join endpoint is that of a one port."""
    return address is not None and address.startswith(PREFIX)


def is_tunnelled(endpoint: str) -> bool:
    """Return whether a chain's endpoint is a one port; without a pin, wss:// is JSON-RPC over WebSocket."""
    return is_one_port(endpoint) and "#sha256" in endpoint


def place_of(address: str) -> str:
    """Return the HOST:PORT of an address, which may have a scheme, and a pin or key after `#`."""
    return address.partition("#")[0].rpartition("://")[2]


def usual_contact(text: str) -> str:
    """Return HOST:PORT as the address of a one port; a URL stays, and so does an address with a key."""
    return text if "://" in text or "#" in text else PREFIX + text
