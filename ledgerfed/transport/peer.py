"""A member's node as others reach it: address, URL and TLS key.

The `pass` of a TLS key is its public key (P-256, compressed) with the node key's signature over it.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache
from ipaddress import ip_address
from typing import Annotated, Any, Final, Protocol, Self
from urllib.parse import urlsplit

from ledgerfed.errors import ConflictError, InvalidValueError, LedgerFedError
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.document import Record, unset, without_unset
from ledgerfed.protocol.federation import require_address
from ledgerfed.protocol.hashing import Address, keccak
from ledgerfed.protocol.signature import SIGNATURE_BYTES, recover_address, require_signer
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.transport.tunnel.address import SCHEME

MAX_URL: Final = 300
"""Characters; a host name has at most 253 (RFC 1035)."""
TCP, TLS = "tcp", "tls"
_FROM_HTTP: Final = {"http": (TCP, 80), "https": (TLS, 443)}
PUBLIC_BYTES: Final = 33
PASS_BYTES: Final = PUBLIC_BYTES + SIGNATURE_BYTES


class Signs(Protocol):
    """Signs digests with a node's key; the same digest always gives the same 65 bytes (RFC 6979)."""

    def sign_digest(self, digest: bytes) -> bytes: ...


@dataclass(frozen=True, slots=True)
class Peer(Record):
    """A member: its 20-byte address, and the URL where its node listens, None if others cannot connect to it.

    The address is VACANT where a node has left: nobody can sign as it. `name` is the member's name; `tls` is
    the pass of its TLS key, None where links are not encrypted. `stake` is what it states when it asks to
    join a federation on the scheme `sum`; afterwards the configuration's roster has it.
    """

    address: Address
    url: str | None = None
    name: str | None = None
    tls: Annotated[bytes, PASS_BYTES] | None = None
    stake: DeclaredSize | None = None

    def __post_init__(self) -> None:
        if self.address != VACANT:
            require_address("the address of a peer", self.address)
        if self.url is not None:
            require_peer_url(self.url)
        if not isinstance(self.name, str | None):
            raise InvalidValueError(f"the name of a peer is text or null, got {self.name!r}")
        if self.tls is not None:
            public, signature = self.tls[:PUBLIC_BYTES], self.tls[PUBLIC_BYTES:]
            require_signer(pass_digest(public), signature, self.address, "a TLS pass")

    def document(self) -> dict[str, Any]:
        """Return the JSON object; it has `stake` only if that is set, so signed motions keep their hashes."""
        return without_unset(Record.document(self), ("stake",))

    @classmethod
    def from_document(cls, document: object) -> Self:
        """Read the JSON object; InvalidValueError: it is malformed."""
        return cls.completed(document, **unset(document, ("stake",)))


def twin_at(place: str) -> ConflictError:
    """Return the error to raise in the second of two processes that use one key."""
    return ConflictError(
        f"the node at {place} already uses this key; stop it first, or join under another name to get "
        "a key of its own"
    )


def pass_digest(public: bytes) -> bytes:
    """Return the digest that a node key signs to confirm its TLS key."""
    return keccak(b"ledgerfed TLS key " + public)


@lru_cache(maxsize=2048)
def signer_of_pass(vouched: bytes) -> bytes | None:
    """Return the address of the node key that has signed a pass; None if it has no signature."""
    try:
        return recover_address(pass_digest(vouched[:PUBLIC_BYTES]), vouched[PUBLIC_BYTES:])
    except LedgerFedError:
        return None


def peer_url(address: str) -> str:
    """Return the URL of a node at HOST:PORT: encrypted unless the host is this machine."""
    if "://" in address:
        return require_peer_url(address)
    host = urlsplit(f"//{address}").hostname or ""
    return require_peer_url(f"{TCP if is_loopback(host) else TLS}://{address}")


def link_url(url: str) -> str:
    """Return the URL of a link for the http:// or https:// URL of a peer; any other is returned as it is.

    The first release's nodes spoke HTTP, and its federation files say so. Host and port stay, a path is
    dropped, and what was encrypted stays encrypted: http is tcp, https is tls.
    """
    with suppress(ValueError):
        parts = urlsplit(url)
        is_plain = not parts.query and not parts.fragment and parts.username is None
        if parts.scheme in _FROM_HTTP and parts.hostname and is_plain and parts.port != 0:
            scheme, usual_port = _FROM_HTTP[parts.scheme]
            host = f"[{parts.hostname}]" if ":" in parts.hostname else parts.hostname
            return f"{scheme}://{host}:{parts.port or usual_port}"
    return url


def is_loopback(host: str) -> bool:
    """Return whether a host is this machine, as only its own programs reach it."""
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


def require_peer_url(url: str) -> str:
    """Return `url` if it has the form tls://host:port or tcp://host:port, or wss:// for a one port."""
    if not isinstance(url, str) or len(url) > MAX_URL:
        raise InvalidValueError(f"a URL of a peer is text of at most {MAX_URL} characters, got {url!r:.100}")
    with suppress(ValueError):
        parts = urlsplit(url)
        host = f"[{parts.hostname}]" if ":" in (parts.hostname or "") else parts.hostname
        if (
            parts.scheme in (TCP, TLS, SCHEME)
            and host
            and parts.port
            and url == f"{parts.scheme}://{host}:{parts.port}"
        ):
            return url
    raise InvalidValueError(
        f"{url!r} is no URL of a peer; write it as tls://host:port, or wss:// for one port"
    )
