"""HTTP sessions that know a server by the hash of its public key, and the rule for proxies.

A pinned URL is `https://host:port#sha256=<hex>`, with the SHA-256 of the server's SubjectPublicKeyInfo (as in
RFC 7469). It holds no secret.

Rules:
- the pin is checked after the handshake and before any request is sent; name, dates and issuer of the
  certificate do not count then. Any other https:// server needs a certificate of a known authority;
- the environment's proxy variables apply to every host but loopback;
- redirects are not followed: they would lead away from the pinned server, or take a key along.

requests and cryptography are imported when first needed: commands that only read a URL stay fast.
"""

from __future__ import annotations

import hashlib
import os
from ipaddress import ip_address
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from ledgerfed.errors import PIN, ConfigurationError, WrongServerError, shown_url

if TYPE_CHECKING:
    import requests


def pin_of(spki_der: bytes) -> str:
    """Return the fragment `#sha256=…` that pins a URL to a public key (SubjectPublicKeyInfo in DER)."""
    return f"#sha256={hashlib.sha256(spki_der).hexdigest()}"


def split_pin(url: str) -> tuple[str, str]:
    """Return a URL without its pin, and the pin, which is empty if there is none.

    Raises:
        ConfigurationError: the pin is cut short, or the URL is not one of HTTPS.
    """
    bare, mark, digits = url.partition("#sha256")
    pin = (mark + digits).lower()
    if pin and not (PIN.fullmatch(pin) and bare.startswith("https://")):
        raise ConfigurationError(
            f"the pin of {shown_url(bare)} is malformed; a pinned URL starts with https:// and ends with "
            "#sha256= and 64 hexadecimal digits: copy it whole"
        )
    return bare, pin


def proxy_for(url: str) -> str | None:
    """Return the proxy that the environment names for a URL of HTTP or WebSocket; none for loopback."""
    from urllib.request import getproxies

    from requests.utils import should_bypass_proxies

    parts = urlsplit(url)
    if _is_loopback(parts.hostname or "") or should_bypass_proxies(url, None):
        return None
    named = getproxies()
    return named.get(parts.scheme.replace("ws", "http")) or named.get("all")


def authorities() -> str:
    """Return the file or directory with the certificate authorities that servers without a pin need."""
    from requests.utils import DEFAULT_CA_BUNDLE_PATH

    named = filter(None, map(os.environ.get, ("SSL_CERT_FILE", "SSL_CERT_DIR", "REQUESTS_CA_BUNDLE")))
    return next(named, DEFAULT_CA_BUNDLE_PATH)


def session_for(url: str) -> requests.Session:
    """Return a session for requests to the server of `url`; they may name it with or without the pin.

    Its requests raise WrongServerError if the server has another key than the pinned one.
    Raises:
        ConfigurationError: the pin is malformed.
    """
    import requests

    class Session(requests.Session):
        def get_redirect_target(self, resp: requests.Response) -> None:  # noqa: ARG002
            return None

    bare, pin = split_pin(url)
    session = Session()
    session.trust_env = False  # else each request reads the environment and ~/.netrc again
    if proxy := proxy_for(bare):
        session.proxies = {"all": proxy}
    if pin:
        session.adapters.clear()
        session.mount("https://", _pinned_adapter(bare, pin))
    session.verify = False if pin else authorities()
    return session


def _pinned_adapter(url: str, pin: str) -> requests.adapters.HTTPAdapter:
    from requests.adapters import HTTPAdapter
    from urllib3.connection import HTTPSConnection

    class Connection(HTTPSConnection):
        def connect(self) -> None:
            super().connect()
            socket: Any = self.sock
            if _pin_in(socket.getpeercert(binary_form=True)) != pin:
                self.close()
                raise WrongServerError(
                    f"the server at {shown_url(url)} has another key than the pinned one, so nothing was "
                    "sent; check the address, or ask the member who runs it for its URL again"
                )
            self.is_verified = True

    class Adapter(HTTPAdapter):
        def cert_verify(self, conn: Any, *arguments: Any, **named: Any) -> None:
            """Called with the pool of each request, before it connects."""
            super().cert_verify(conn, *arguments, **named)
            conn.ConnectionCls = Connection

    return Adapter()


def _pin_in(certificate: bytes | None) -> str | None:
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
    from cryptography.x509 import load_der_x509_certificate

    try:
        key = load_der_x509_certificate(certificate or b"").public_key()
    except (ValueError, UnsupportedAlgorithm):
        return None
    return pin_of(key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo))


def _is_loopback(host: str) -> bool:
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return host == "localhost" or host.endswith(".localhost")
