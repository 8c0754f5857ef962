"""Mutual TLS for a web server that only members may use, while the members change."""

from __future__ import annotations

import ssl
from collections.abc import Callable
from functools import lru_cache

from ledgerfed.transport.peer import signer_of_pass
from ledgerfed.transport.tls import TlsKey


class MemberTls:
    """Lets in the server's own `key`, and the keys of those whose addresses `is_member` knows now.

    A pass names its member, so no file has to list it: the one port shows it to `admits` first.
    """

    def __init__(self, key: TlsKey, is_member: Callable[[bytes], bool]) -> None:
        self._key, self._is_member = key, is_member
        self._shown: dict[bytes, bytes] = {}
        self._context_for = lru_cache(maxsize=1)(key.context_for_members)

    def admits(self, vouched: bytes) -> bool:
        """Return whether a pass is a member's; the server accepts that member's newest one from then on."""
        address = signer_of_pass(vouched)
        if address is None or not self._is_member(address):
            return vouched == self._key.vouched
        self._shown[address] = vouched
        return True

    def context(self) -> ssl.SSLContext:
        """Return the server's TLS settings, which look the members up at each handshake."""

        def choose(connection: ssl.SSLObject | ssl.SSLSocket, *_: object) -> None:
            present = [vouched for address, vouched in self._shown.copy().items() if self._is_member(address)]
            connection.context = self._context_for(frozenset({self._key.vouched, *present}))

        context = self._key.context_for_members([self._key.vouched])
        context.sni_callback = choose
        return context
