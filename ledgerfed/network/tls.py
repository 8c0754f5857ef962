"""Encrypted links between members only: each node has a P-256 key for TLS, which its node key confirms.

Rules:
- the TLS key is derived from the node key, so there is no second file to keep, back up or lose;
- others need only its pass (`tls_pass`), the public key with the node key's signature;
- where the federation file lacks a node's pass, its certificate carries it as a URI name (`pass_finder`);
- a node trusts the TLS keys of members and of nobody else, in both directions (mutual TLS);
- certificates are X.509 (RFC 5280), signed by their own key, and made at each start. They never expire: a
  member that leaves the federation is no longer trusted from then on.

TLS needs a curve that browsers use (RFC 8446, section 9.1), and the node key is on another, secp256k1.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Iterable
from functools import lru_cache
from ipaddress import ip_address
from typing import Final

from Crypto.Hash import SHA256
from Crypto.PublicKey import ECC
from Crypto.Signature import DSS
from Crypto.Util.asn1 import DerBitString, DerInteger, DerObject, DerObjectId, DerOctetString, DerSequence

from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.network.peer import PASS_BYTES, PUBLIC_BYTES, Signs, pass_digest
from ledgerfed.protocol.hashing import keccak

_ORDER: Final = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
_SECRET: Final = b"ledgerfed secret of the TLS key"
_PASS_URI: Final = b"ledgerfed:pass:"
_ECDSA_SHA256: Final = DerSequence([DerObjectId("1.2.840.10045.4.3.2")])
_COMMON_NAME, _ALTERNATIVE_NAME = DerObjectId("2.5.4.3"), DerObjectId("2.5.29.17")
_OCTETS, _UTF8, _SEQUENCE, _SET, _TIME = 4, 12, 16, 17, 24


class TlsKey:
    """The TLS key of a node. `vouched` is its pass."""

    def __init__(self, signer: Signs) -> None:
        secret = int.from_bytes(keccak(signer.sign_digest(keccak(_SECRET))), "big")
        self._key = ECC.construct(curve="P-256", d=secret % (_ORDER - 1) + 1)
        self.public: bytes = self._key.public_key().export_key(format="SEC1", compress=True)
        self.vouched = self.public + signer.sign_digest(pass_digest(self.public))

    def configuration(self, host: str, trusted: Iterable[bytes], *, shows: bool = False) -> dict[str, object]:
        """Return zenoh's settings for links with the owners of the `trusted` passes, and with nobody else.

        A certificate that `shows` the pass tells whoever connects which member this is.
        """
        body = _certificate_body(self.public, host, self.vouched if shows else None)
        keys = {p[:PUBLIC_BYTES] for p in trusted}
        own = _pem("CERTIFICATE", _signed(body, self.sign(body.encode())))
        key = _pem("PRIVATE KEY", self._key.export_key(format="DER", use_pkcs8=True))
        roots = b"".join(_pem("CERTIFICATE", _anchor(public)) for public in sorted(keys))
        shown = {f"{side}_certificate_base64": _base64(own) for side in ("listen", "connect")}
        held = {f"{side}_private_key_base64": _base64(key) for side in ("listen", "connect")}
        return {"root_ca_certificate_base64": _base64(roots), "enable_mtls": True, **shown, **held}

    @property
    def public_pem(self) -> bytes:
        """The public key as a PEM file."""
        return self._key.public_key().export_key(format="PEM").encode() + b"\n"

    def sign(self, data: bytes) -> bytes:
        """Return an ECDSA signature over the SHA-256 of `data`, in DER."""
        return DSS.new(self._key, "deterministic-rfc6979", encoding="der").sign(SHA256.new(data))


def require_signed(public: bytes, data: bytes, signature: bytes) -> None:
    """Raise VerificationError unless the TLS key with this public key has signed `data` (`TlsKey.sign`)."""
    try:
        key = ECC.import_key(public, curve_name="P-256")
        DSS.new(key, "fips-186-3", encoding="der").verify(SHA256.new(data), signature)
    except ValueError as error:
        raise VerificationError(f"the key 0x{public.hex()} has not signed this") from error


def shown_pass(certificate: bytes) -> bytes:
    """Return the pass in a certificate (DER), unchecked; VerificationError: it shows none."""
    found = re.search(_PASS_URI + b"([0-9a-f]{%d})" % (2 * PASS_BYTES), certificate)
    if found is None:
        raise VerificationError("the certificate shows no pass")
    return bytes.fromhex(found[1].decode())


@lru_cache(maxsize=1024)
def _anchor(public: bytes) -> bytes:
    """Return a certificate that marks a key as trusted; only name and key count, not the signature."""
    return _signed(_certificate_body(public, "localhost"), b"")


def _certificate_body(public: bytes, host: str, vouched: bytes | None = None) -> DerSequence:
    """Return the part of a certificate that is signed: RFC 5280, section 4.1."""
    try:
        point = ECC.import_key(public, curve_name="P-256").export_key(format="DER")
    except ValueError as error:
        raise InvalidValueError(f"0x{public.hex()} is no public key of TLS") from error
    called = DerSequence([_COMMON_NAME, DerObject(_UTF8, public.hex()[2:].encode())])
    name = DerSequence([DerObject(_SET, called.encode(), constructed=True)])
    try:
        reached = DerObject(_OCTETS, ip_address(host).packed, implicit=7)
    except ValueError:
        reached = DerObject(_OCTETS, host.encode("idna"), implicit=2)
    shown = [] if vouched is None else [DerObject(_OCTETS, _PASS_URI + vouched.hex().encode(), implicit=6)]
    names = DerSequence([_ALTERNATIVE_NAME, DerOctetString(DerSequence([reached, *shown]).encode())])
    return DerSequence(
        [
            DerInteger(2, explicit=0),
            1,
            _ECDSA_SHA256,
            name,
            DerSequence([DerObject(_TIME, time) for time in (b"20200101000000Z", b"99991231235959Z")]),
            name,
            DerObject().decode(point),
            DerObject(_SEQUENCE, names.encode(), constructed=True, explicit=3),
        ]
    )


def _signed(body: DerSequence, signature: bytes) -> bytes:
    return DerSequence([body, _ECDSA_SHA256, DerBitString(signature)]).encode()


def _pem(what: str, der: bytes) -> bytes:
    return f"-----BEGIN {what}-----\n{_base64(der)}\n-----END {what}-----\n".encode()


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode("ascii")
