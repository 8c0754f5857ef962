"""Opens the outer layer to a one port: the proxy, TLS and the WebSocket.

Rules for the certificate that is shown:
- a node's own, self-signed one needs no authority if it has the pinned key;
- any other must be valid for the host's name, and of a known authority (`pins`) or one that a member has
  named for this layer. Python checks that only within a handshake, so the first time takes two;
- nothing is sent before that is settled, and redirects are not followed.
"""

from __future__ import annotations

import re
import ssl
from dataclasses import dataclass
from functools import lru_cache, partial
from typing import Any, Final, cast
from urllib.parse import urlsplit

from cryptography import x509
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import InvalidProxy, WebSocketException

from ledgerfed.errors import ConfigurationError
from ledgerfed.transport.pins import pin_in, tls_context, usable_proxy_for
from ledgerfed.transport.tunnel.address import PREFIX
from ledgerfed.transport.tunnel.callers import callers
from ledgerfed.transport.tunnel.carrying import SETTINGS, Outer
from ledgerfed.transport.tunnel.failures import Cause, Route

_NODES_NAME: Final = re.compile(r"CN=([0-9a-f]{64})")
"""The subject of a node's own certificate: the x coordinate of its key."""
_BAD_PROXY: Final = (
    "https_proxy is malformed; write it as HOST:PORT or USER:PASSWORD@HOST:PORT, with signs such as / and # "
    "in the password percent-encoded"
)
_issuers: Final[dict[str, str]] = {}
"""By place, who has issued the certificate that was last shown there, if it needs an authority."""


@dataclass(frozen=True, slots=True)
class Target:
    """A `service` at a `place` (HOST:PORT), whose node has the key of the `pin`; empty: any node's.

    The node `is_own` if it is the caller's, on this machine: no proxy is used, and any certificate will do.
    """

    place: str
    service: str
    pin: str = ""
    is_own: bool = False

    def proxy(self) -> str | None:
        """Return the URL of the proxy that the environment names for it, which may hold a password."""
        return None if self.is_own else usable_proxy_for(PREFIX + self.place, "python_socks", "python-socks")

    def route(self) -> Route:
        """Return how messages name the way there; ConfigurationError: the proxy's URL is malformed."""
        if (proxy := self.proxy()) is None:
            return Route(self.place, self.service)
        try:
            parts = urlsplit(proxy)
            is_whole = parts.port != 0 and parts.path in ("", "/") and not (parts.query or parts.fragment)
        except ValueError:
            is_whole = False
        if not is_whole:  # a part of the password would be taken for the host
            raise ConfigurationError(_BAD_PROXY)
        return Route(self.place, self.service, parts.netloc.rpartition("@")[2])


class _NeedsAuthorityError(Exception):
    """The certificate is no node's own; the argument is its issuer."""


class _Connect(connect):
    def process_redirect(self, exc: Exception) -> Exception:
        return exc


class Dialled(Outer, ClientConnection):
    """A WebSocket to a one port."""

    def connection_lost(self, exc: Exception | None) -> None:
        if hasattr(self, "transport"):  # else a proxy has cut the handshake, which the dial reports
            super().connection_lost(exc)


class _Unverified(Dialled):
    """A connection whose certificate no authority has been asked about."""

    def __init__(self, target: Target, *arguments: Any, **named: Any) -> None:
        super().__init__(*arguments, **named)
        self._target = target

    async def handshake(self, *arguments: Any, **named: Any) -> None:
        secured = self.transport.get_extra_info("ssl_object")
        if secured is None:
            raise ConnectionResetError
        _require_nodes_own(secured.getpeercert(binary_form=True) or b"", self._target)
        await super().handshake(*arguments, **named)


async def open_outer(target: Target) -> Dialled:
    """Return an open WebSocket to a service.

    Raises:
        DialError: it cannot be opened.
        ConfigurationError: a variable for proxies or authorities cannot be used.
    """
    route, place = target.route(), target.place
    try:
        if target.is_own or place not in _issuers:
            try:
                return await _connected(target, _unverifying(), partial(_Unverified, target))
            except _NeedsAuthorityError as found:
                _issuers[place] = str(found)
        own = "".join(dict.fromkeys(caller.authorities() for caller in callers()))
        return await _connected(target, _verifying(own), Dialled)
    except InvalidProxy:
        raise ConfigurationError(_BAD_PROXY) from None  # its words have the password
    except (OSError, EOFError, UnicodeError, WebSocketException) as error:
        raise route.explained(error, _issuers.pop(place, "")) from None


async def _connected(target: Target, tls: ssl.SSLContext, kind: Any) -> Dialled:
    proxy = target.proxy()
    to_proxy: dict[str, Any] = {"proxy_ssl": tls_context()} if (proxy or "").startswith("https:") else {}
    opened = await _Connect(
        f"{PREFIX}{target.place}/{target.service}",
        proxy=proxy,
        ssl=tls,
        create_connection=kind,
        open_timeout=None,
        user_agent_header="ledgerfed",
        **SETTINGS,
        **to_proxy,
    )
    return cast("Dialled", opened)


def _require_nodes_own(certificate: bytes, target: Target) -> None:
    shown = pin_in(certificate)
    if target.is_own or shown == target.pin:
        return
    try:
        parsed = x509.load_der_x509_certificate(certificate)
        subject, issuer = parsed.subject.rfc4514_string(), parsed.issuer.rfc4514_string()
    except ValueError:
        raise _NeedsAuthorityError("an unreadable name") from None
    named = _NODES_NAME.fullmatch(subject)
    if named is None or issuer != subject:
        raise _NeedsAuthorityError(f"{issuer!r:.200}")
    if bytes.fromhex(named[1]) not in certificate:  # a proxy has copied the name, and put its own key in
        raise target.route().failure(Cause.SELF_SIGNED)
    if target.pin:
        raise target.route().failure(Cause.WRONG_PIN)


@lru_cache(maxsize=1)
def _unverifying() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


@lru_cache(maxsize=4)
def _verifying(authorities: str) -> ssl.SSLContext:
    context = tls_context()
    if authorities:
        context.load_verify_locations(cadata=authorities)
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # a company hands out its proxy's certificate
    return context
