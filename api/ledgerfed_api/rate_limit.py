"""The limits on requests that change something: their size, and how many a sender makes in a minute.

A person's requests count by name. Of a stranger's, only failed sign-ins count, by `sender_address`.
"""

from __future__ import annotations

import re
import threading
from collections import deque
from collections.abc import Sequence
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network
from typing import Final

from ledgerfed_api.problems import TooManyError

MOST_REQUESTS, SECONDS, MOST_BYTES = 60, 60.0, 1 << 18
_MOST_KEPT: Final = 10_000


class RateLimit:
    """The newest requests of all senders; threads may share it."""

    def __init__(self) -> None:
        self._lock, self._newest = threading.Lock(), deque[tuple[float, str]](maxlen=_MOST_KEPT)

    def count(self, sender: str, now: float) -> None:
        """Count a request; TooManyError: it is one too many."""
        with self._lock:
            while self._newest and self._newest[0][0] <= now - SECONDS:
                self._newest.popleft()
            if sum(who == sender for _, who in self._newest) >= MOST_REQUESTS:
                raise TooManyError(
                    f"at most {MOST_REQUESTS} such requests are taken in a minute; wait a little"
                )
            self._newest.append((now, sender))


def sender_address(peer: str, forwarded: Sequence[str], proxies: Sequence[str]) -> str:
    """Return the address that a request comes from.

    Each proxy appends its own peer to X-Forwarded-For, whose lines are `forwarded`. So they are read from
    the end, and only as long as one of the named `proxies` has written the entry.
    """
    if (sender := _parse_address(peer)) is None:
        return peer
    for entry in reversed(",".join(forwarded).split(",")):
        is_proxy = any(sender in ip_network(proxy) for proxy in proxies)
        if not is_proxy or (earlier := _parse_address(entry.strip())) is None:
            break
        sender = earlier
    return str(sender)


def _parse_address(text: str) -> IPv4Address | IPv6Address | None:
    with_port = re.fullmatch(r"([\d.]+|\[.+\]):\d+", text)
    try:
        address = ip_address(with_port[1].strip("[]") if with_port else text)
    except ValueError:
        return None
    return (address.ipv4_mapped or address) if isinstance(address, IPv6Address) else address
