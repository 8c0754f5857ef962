"""The part of one zenoh session that goes through one ports: those of others, and the node's own.

zenoh speaks its mutual TLS as ever, but with ports of loopback. There a certificate cannot have the name that
was dialled, so names are not checked; who may link is decided by keys alone, as on other links.
"""

from __future__ import annotations

import socket
from collections.abc import Iterable, Mapping
from contextlib import ExitStack, closing
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ledgerfed.transport.peer import PUBLIC_BYTES, TLS
from ledgerfed.transport.tunnel.address import LINK, place_of
from ledgerfed.transport.tunnel.carriers import BUFFER_BYTES
from ledgerfed.transport.tunnel.services import LOOPBACK, Service, offering, open_pins

if TYPE_CHECKING:
    from ledgerfed.transport.tls import TlsKey
    from ledgerfed.transport.tunnel.forwarder import Forwarder


@dataclass(frozen=True, slots=True)
class Tunnels:
    """The one ports to `dial` with a `key`, each with its pin if that is known.

    `admitted` are the public keys that may link through the node's own port; None: it has none.
    """

    key: TlsKey
    dial: tuple[str, ...] = ()
    admitted: frozenset[bytes] | None = None


def tunnels_of(
    key: TlsKey, dial: Iterable[str], trusted: Iterable[bytes], keys: Mapping[str, bytes]
) -> Tunnels:
    """Return a node's tunnels; `trusted` are passes or public keys, and `keys` those of some of the URLs."""
    from ledgerfed.transport.tls import pin_of_pass

    pinned = tuple(url + (pin_of_pass(keys[url]) if url in keys else "") for url in dial)
    admitted = frozenset(one[:PUBLIC_BYTES] for one in trusted) if key.pin in open_pins() else None
    return Tunnels(key, pinned, admitted)


class TunnelledLinks:
    """The forwarders of a session that is to be opened; zenoh gets the endpoints `listen` and `connect`."""

    def __init__(self, tunnels: Tunnels | None) -> None:
        self._tunnels, self._open = tunnels, ExitStack()
        self._forwarders: dict[str, Forwarder] = {}
        self._port = None if tunnels is None or tunnels.admitted is None else _free_port()
        if tunnels is not None:
            from ledgerfed.transport.tunnel.forwarder import Forwarder

            for url in tunnels.dial:
                self._forwarders[url] = self._open.enter_context(closing(Forwarder(url, tunnels.key)))
        ports = (forwarder.port for forwarder in self._forwarders.values())
        self.connect = [f"{_endpoint(port)};verify_name_on_connect=false" for port in ports]
        self.listen = [] if self._port is None else [_endpoint(self._port)]
        self.inner_url = None if self._port is None else f"{TLS}://{LOOPBACK}:{self._port}"

    def offer(self) -> None:
        """Offer links on the node's own port, if it has one; the session listens now."""
        tunnels = self._tunnels
        if tunnels is not None and self._port is not None and (admitted := tunnels.admitted) is not None:
            service = Service(self._port, admits=lambda vouched: vouched[:PUBLIC_BYTES] in admitted)
            self._open.enter_context(offering(tunnels.key, LINK, service))

    def failures(self) -> dict[str, str]:
        """Return why links have failed for a while, by the HOST:PORT that is dialled."""
        return {place_of(url): one.failure for url, one in self._forwarders.items() if one.failure}

    def close(self) -> None:
        """Offer no links any more, and end those that were dialled."""
        self._open.close()


def _endpoint(port: int) -> str:
    return f"{TLS}/{LOOPBACK}:{port}#so_sndbuf={BUFFER_BYTES}"


def _free_port() -> int:
    """Return a port that the system picks; zenoh could ask for one, but would not tell which it got."""
    with socket.create_server((LOOPBACK, 0)) as probe:
        port: int = probe.getsockname()[1]
    return port
