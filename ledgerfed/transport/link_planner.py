"""Decides which links a node should have, and with which TLS settings and tunnels."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from itertools import filterfalse
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from ledgerfed.protocol.change import VACANT
from ledgerfed.transport.crowd import CROWD, crowd_factor
from ledgerfed.transport.links import DYNAMIC, Links
from ledgerfed.transport.peer import TLS, Peer, Signs
from ledgerfed.transport.peer_tracker import PeerTracker
from ledgerfed.transport.tunnel.address import is_one_port
from ledgerfed.transport.tunnel.services import open_pins
from ledgerfed.transport.tunnelled_links import tunnels_of
from ledgerfed.transport.wire import Plan

if TYPE_CHECKING:
    from ledgerfed.transport.pass_finder import PassFinder
    from ledgerfed.transport.tls import TlsKey


class LinkPlanner:
    """The links of the member `index`; `ZenohTransport` explains the arguments.

    `on_change` is called when a member's pass is found, which changes the plan.
    """

    def __init__(
        self,
        index: int,
        signer: Signs,
        peers: PeerTracker,
        links: Links,
        *,
        url: str | None,
        bind: str | None,
        on_change: Callable[[], None],
    ) -> None:
        self._index = index
        self._signer = signer
        self._peers = peers
        self._links = links
        self._url = url
        self._listen = _listening(url, bind)
        self._on_change = on_change
        self._tls: TlsKey | None = None
        self._passes: PassFinder | None = None

    @property
    def own_pass(self) -> bytes | None:
        """This node's TLS key as its node key vouches for it; None while no link is encrypted."""
        return None if self._tls is None else self._tls.vouched

    def plan(self) -> Plan:
        """Return the links that this node should have now."""
        return replace(
            self._links_due(),
            slack=round(crowd_factor(len(self._peers.peers))),
            is_crowd=len(self._peers.peers) >= CROWD,
        )

    def _links_due(self) -> Plan:
        peers, dynamic = self._peers.peers, self._links.topology == DYNAMIC
        urls = {index: peer.url for index, peer in enumerate(peers) if peer.url is not None}
        before = urls.pop(self._index, self._url)  # if it is another one, a copy of this node may be there
        awake = [index for index in urls if not (dynamic and self._peers.is_silent(index))]
        choices = (urls, awake)  # those of all come too: else two halves that were parted would stay so
        near = {urls[index] for some in choices for index in self._links.neighbours(self._index, some)}
        contacts = {known.partition("#")[0] for known in self._links.contacts}
        dial = tuple(sorted({url for url in (*near, *contacts, before) if url} - {self._url or ""}))
        direct, tunnelled = tuple(filterfalse(is_one_port, dial)), tuple(filter(is_one_port, dial))
        may_tunnel = bool(tunnelled or open_pins())
        if not may_tunnel and not any(url.startswith(TLS) for url in (self._listen or "", *dial)):
            return Plan(self._listen, dial)
        if self._tls is None:
            from ledgerfed.transport.tls import TlsKey  # reading it takes a tenth of a second

            self._tls = TlsKey(self._signer)
        trusted = [peer.tls for peer in peers if peer.tls is not None] + self._links.trusted()
        host = urlsplit(self._url or "").hostname or "localhost"
        is_unknown = peers[self._index].tls is None
        settings = self._tls.configuration(host, [self._tls.vouched, *trusted], shows=is_unknown)
        if not may_tunnel:
            return Plan(self._listen, direct, settings)
        keys = {peer.url: peer.tls for peer in peers if peer.url and peer.tls and peer.address != VACANT}
        tunnels = tunnels_of(self._tls, tunnelled, [self._tls.vouched, *trusted], self._links.keys() | keys)
        return Plan(self._listen, direct, settings, tunnels)

    def find_passes(self) -> None:
        """Ask for the passes that no file has told, if this node has encrypted links."""

        def found(member: Peer) -> None:
            self._peers.set_pass(member)
            self._on_change()

        if self._tls is not None:
            from ledgerfed.transport.pass_finder import PassFinder

            self._passes = self._passes or PassFinder(self._index, found)
            self._passes.look(self._peers.peers)


def _listening(url: str | None, bind: str | None) -> str | None:
    """Return the URL at which a node listens, None if it does not, or on a one port (`front`)."""
    if is_one_port(url):
        return None
    if bind is not None and "://" in bind:
        return bind
    return url if url is None or bind is None else f"{urlsplit(url).scheme}://{bind}"
