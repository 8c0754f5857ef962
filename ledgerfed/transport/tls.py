"""Encrypted links between members only: each node has a P-256 key for TLS, which its node key confirms.

Rules:
- the TLS key is derived from the node key, so there is no second file to keep, back up or lose;
- others need only its pass (`tls_pass`), the public key with the node key's signature;
- where the federation file lacks a node's pass, its certificate carries it as a URI name (`pass_finder`);
- a node trusts the TLS keys of members and of nobody else, in both directions (mutual TLS);
- the node's web servers use the same key; their clients know it by the `pin` in a URL. One that only members
  may use demands the same of its clients (`member_tls`);
- certificates are X.509 (RFC 5280), signed by their own key, and made at each start. They never expire: a
  member that leaves the federation is no longer trusted from then on.

TLS needs a curve that browsers use (RFC 8446, section 9.1), and the node key is on another, secp256k1.
"""

from __future__ import annotations

import base64
import re
import secrets
import ssl
from collections.abc import Iterable
from datetime import UTC, datetime
from functools import cached_property, lru_cache
from ipaddress import ip_address
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import (
    BestAvailableEncryption,
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
)

from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.hashing import keccak
from ledgerfed.transport.peer import PASS_BYTES, PUBLIC_BYTES, Signs, pass_digest
from ledgerfed.transport.pins import pin_of

_ORDER: Final = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
_SECRET: Final = b"ledgerfed secret of the TLS key"
_PASS_URI: Final = "ledgerfed:pass:"
_FROM, _UNTIL = datetime(2020, 1, 1, tzinfo=UTC), datetime(9999, 12, 31, 23, 59, 59, tzinfo=UTC)


class TlsKey:
    """The TLS key of a node. `vouched` is its pass."""

    def __init__(self, signer: Signs) -> None:
        secret = int.from_bytes(keccak(signer.sign_digest(keccak(_SECRET))), "big")
        self._key = ec.derive_private_key(secret % (_ORDER - 1) + 1, ec.SECP256R1())
        self.public: bytes = self._key.public_key().public_bytes(Encoding.X962, PublicFormat.CompressedPoint)
        self.vouched = self.public + signer.sign_digest(pass_digest(self.public))
        self._made: dict[tuple[bytes, str, bool], bytes] = {}
        self._client_context: ssl.SSLContext | None = None

    @cached_property
    def pin(self) -> str:
        """What follows https://host:port in the URL of a server with this key: `#sha256=…`."""
        return pin_of_pass(self.vouched)

    def server_context(self, host: str = "localhost") -> ssl.SSLContext:
        """Return the TLS settings of a web server that clients know by the `pin`, under any host name."""
        return self._showing(self._certificate(self.public, host), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER))

    def context_for_members(self, trusted: Iterable[bytes]) -> ssl.SSLContext:
        """Return a `server_context` that demands a `client_context` of one of the `trusted` passes."""
        context = self.server_context()
        context.minimum_version, context.verify_mode = ssl.TLSVersion.TLSv1_3, ssl.CERT_REQUIRED
        context.num_tickets = 0  # a resumed session would show no certificate
        roots = (self._issued(one[:PUBLIC_BYTES], is_authority=True) for one in trusted)
        context.load_verify_locations(cadata=b"".join(roots).decode("ascii"))
        return context

    def client_context(self) -> ssl.SSLContext:
        """Return the TLS settings of a web client that shows this key, and checks the server's pin itself."""
        if self._client_context is None:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            self._client_context = self._showing(self._issued(self.public, is_authority=False), context)
        return self._client_context

    def _issued(self, public: bytes, *, is_authority: bool) -> bytes:
        if (public, is_authority) not in self._issued_once:
            self._issued_once[public, is_authority] = self._issue(public, is_authority=is_authority)
        return self._issued_once[public, is_authority]

    @cached_property
    def _issued_once(self) -> dict[tuple[bytes, bool], bytes]:
        return {}

    def _issue(self, public: bytes, *, is_authority: bool) -> bytes:
        """Return a client's certificate (PEM) of a key, or the one that marks that key as its authority.

        OpenSSL trusts a self-signed certificate only if it has the very bytes, which only its owner can make.
        """
        issuer = _name(public.hex()[2:])
        subject = issuer if is_authority else _name("member")
        return (
            x509.CertificateBuilder(issuer, subject, _public_key(public), 1, _FROM, _UNTIL)
            .add_extension(x509.BasicConstraints(ca=is_authority, path_length=None), critical=True)
            .sign(self._key, SHA256(), ecdsa_deterministic=True)
            .public_bytes(Encoding.PEM)
        )

    def _showing(self, certificate: bytes, context: ssl.SSLContext) -> ssl.SSLContext:
        password = secrets.token_hex(32).encode()
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        key = self._key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, BestAvailableEncryption(password))
        with TemporaryDirectory() as private:  # ssl reads keys from files only; the password stays in memory
            path = Path(private, "server.pem")
            path.write_bytes(key + certificate)
            context.load_cert_chain(path, password=password)
        return context

    def configuration(self, host: str, trusted: Iterable[bytes], *, shows: bool = False) -> dict[str, object]:
        """Return zenoh's settings for links with the owners of the `trusted` passes, and with nobody else.

        A certificate that `shows` the pass tells whoever connects which member this is.
        """
        own = self._certificate(self.public, host, shows=shows)
        key = self._key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
        roots = b"".join(map(self._certificate, sorted({one[:PUBLIC_BYTES] for one in trusted})))
        shown = {f"{side}_certificate_base64": _base64(own) for side in ("listen", "connect")}
        held = {f"{side}_private_key_base64": _base64(key) for side in ("listen", "connect")}
        return {"root_ca_certificate_base64": _base64(roots), "enable_mtls": True, **shown, **held}

    @property
    def public_pem(self) -> bytes:
        """The public key as a PEM file."""
        return self._key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)

    def sign(self, data: bytes) -> bytes:
        """Return an ECDSA signature (RFC 6979) over the SHA-256 of `data`, in DER."""
        return self._key.sign(data, ec.ECDSA(SHA256(), deterministic_signing=True))

    def _certificate(self, public: bytes, host: str = "localhost", *, shows: bool = False) -> bytes:
        """Return a certificate (PEM) of a key, the same each time: other bytes would renew the links.

        That of another node's key marks it as trusted; only name and key count there, not the signature.
        """
        if (public, host, shows) not in self._made:
            name = _name(public.hex()[2:])
            shown = [x509.UniformResourceIdentifier(_PASS_URI + self.vouched.hex())] if shows else []
            self._made[public, host, shows] = (
                x509.CertificateBuilder(name, name, _public_key(public), 1, _FROM, _UNTIL)
                .add_extension(x509.SubjectAlternativeName([_reached_as(host), *shown]), critical=False)
                .sign(self._key, SHA256(), ecdsa_deterministic=True)
                .public_bytes(Encoding.PEM)
            )
        return self._made[public, host, shows]


@lru_cache(maxsize=2048)
def pin_of_pass(vouched: bytes) -> str:
    """Return the `TlsKey.pin` of the node with this pass."""
    known = _public_key(vouched[:PUBLIC_BYTES]).public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    return pin_of(known)


def require_signed(public: bytes, data: bytes, signature: bytes) -> None:
    """Raise VerificationError unless the TLS key with this public key has signed `data` (`TlsKey.sign`)."""
    try:
        _public_key(public).verify(signature, data, ec.ECDSA(SHA256()))
    except (InvalidValueError, InvalidSignature) as error:
        raise VerificationError(f"the key 0x{public.hex()} has not signed this") from error


def shown_pass(certificate: bytes) -> bytes:
    """Return the pass in a certificate (DER), unchecked; VerificationError: it shows none."""
    found = re.search(_PASS_URI.encode() + b"([0-9a-f]{%d})" % (2 * PASS_BYTES), certificate)
    if found is None:
        raise VerificationError("the certificate shows no pass")
    return bytes.fromhex(found[1].decode())


def _public_key(public: bytes) -> ec.EllipticCurvePublicKey:
    try:
        return ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), public)
    except ValueError as error:
        raise InvalidValueError(f"0x{public.hex()} is no public key of TLS") from error


def _name(common: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, common)])


def _reached_as(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(host))
    except ValueError:
        return x509.DNSName(host.encode("idna").decode("ascii"))


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode("ascii")
