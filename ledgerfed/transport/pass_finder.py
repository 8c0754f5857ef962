"""Learns the TLS passes that a federation file lacks, from the certificates of the members' nodes.

Rules:
- a node whose own pass is not in its federation file shows it in its certificate (`tls`);
- others begin a TLS handshake at its URL, read the certificate, and hang up; they send nothing else;
- a pass counts only if that member's node key has signed it, so whoever answers at the URL is not trusted.
  The links that follow are mutual TLS, as with passes from the file.
"""

from __future__ import annotations

import logging
import socket
import ssl
import threading
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Final
from urllib.parse import urlsplit

from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.change import VACANT
from ledgerfed.transport.peer import TLS, Peer
from ledgerfed.transport.tls import shown_pass

HANDSHAKE_SECONDS: Final = 5.0
_log = logging.getLogger(__name__)


class PassFinder:
    """Asks members for their passes, each in a thread; `found` gets a member with its pass."""

    def __init__(self, own: int, found: Callable[[Peer], None]) -> None:
        self._own, self._found = own, found
        self._asking: dict[Peer, threading.Thread] = {}
        self._warned: set[Peer] = set()

    def look(self, peers: Sequence[Peer]) -> None:
        """Ask every other member that has a tls:// URL and no pass, unless it is being asked."""
        self._asking = {peer: thread for peer, thread in self._asking.items() if thread.is_alive()}
        for index, peer in enumerate(peers):
            is_wanted = peer.tls is None and peer.address != VACANT and (peer.url or "").startswith(TLS)
            if is_wanted and index != self._own and peer not in self._asking:
                self._asking[peer] = threading.Thread(target=self._ask, args=(index, peer), daemon=True)
                self._asking[peer].start()

    def _ask(self, index: int, peer: Peer) -> None:
        try:
            certificate = _certificate_at(peer.url or "")
        except OSError, UnicodeError:  # the member's node is away; the next poll asks again
            return
        try:
            self._found(replace(peer, tls=shown_pass(certificate)))
        except InvalidValueError, VerificationError:
            if peer not in self._warned:
                self._warned.add(peer)
                _log.warning(
                    "the certificate at %s is not that of member %d's node; a proxy there must pass TCP "
                    "through to the node, which now ends TLS itself",
                    peer.url,
                    index,
                )


def _certificate_at(url: str) -> bytes:
    """Return the certificate (DER) that a server shows, unchecked; OSError: it shows none."""
    parts, context = urlsplit(url), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE  # the pass in it is checked instead
    with (
        socket.create_connection((parts.hostname, parts.port or 0), HANDSHAKE_SECONDS) as plain,
        context.wrap_socket(plain, server_hostname=parts.hostname) as secured,
    ):
        return secured.getpeercert(binary_form=True) or b""
