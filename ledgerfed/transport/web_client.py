"""The HTTP client for hosts outside the federation, such as a model hub or a time-stamping authority.

It trusts the same certificate authorities and takes the same proxies as the calls of a chain (`pins`). Unlike
those it follows redirects, and chooses the proxy anew for each of them.
"""

from __future__ import annotations

import ssl
from typing import Final

import httpx2

from ledgerfed.errors import ConfigurationError, shown_url
from ledgerfed.transport.pins import tls_context, usable_proxy_for

WEB_ERRORS: Final = (httpx2.HTTPError, httpx2.InvalidURL)
"""What a request raises if its URL is malformed, no answer comes, or `raise_for_status` finds an error."""


def web_client(timeout: float = 60.0) -> httpx2.Client:
    """Return a client that waits `timeout` seconds for a connection, and as long for each read.

    Besides WEB_ERRORS, its requests raise ConfigurationError if a variable for proxies or certificate
    authorities cannot be used.
    """
    return httpx2.Client(transport=_Routes(), trust_env=False, follow_redirects=True, timeout=timeout)


class _Routes(httpx2.BaseTransport):
    """Sends each request through the proxy of its own host, if that has one."""

    def __init__(self) -> None:
        self._transports: dict[tuple[str | None, bool], httpx2.HTTPTransport] = {}

    def handle_request(self, request: httpx2.Request) -> httpx2.Response:
        route = usable_proxy_for(str(request.url), "socksio", "socksio"), request.url.scheme == "https"
        if route not in self._transports:
            self._transports[route] = _transport(*route)
        return self._transports[route].handle_request(request)

    def close(self) -> None:
        for transport in self._transports.values():
            transport.close()


def _transport(proxy: str | None, has_tls: bool) -> httpx2.HTTPTransport:
    trusted = tls_context() if has_tls else ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if proxy is None:
        return httpx2.HTTPTransport(trusted)
    try:
        through = httpx2.Proxy(proxy, ssl_context=tls_context() if proxy.startswith("https:") else None)
    except ValueError, httpx2.InvalidURL:
        raise ConfigurationError(
            f"the environment names the proxy {shown_url(proxy)}, which cannot be used; in HTTPS_PROXY, "
            "HTTP_PROXY or ALL_PROXY, give http://, https:// or socks5:// with a host and a port"
        ) from None  # the library's message quotes the proxy's password
    return httpx2.HTTPTransport(trusted, proxy=through)
