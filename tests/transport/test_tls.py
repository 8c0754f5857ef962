"""A node's TLS key: it is the one of earlier releases, and serves pinned clients."""

from __future__ import annotations

import hashlib
import json
import socket
import ssl
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from ledgerfed.errors import VerificationError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.transport.tls import TlsKey, require_signed

RELEASED = json.loads(Path(__file__).with_name("released_tls.json").read_text("utf-8"))
"""What the release f92c6ee makes of the first key."""
FIRST, SECOND = TlsKey(demo_key(3, 0)), TlsKey(demo_key(3, 1))


def test_pass_and_signatures_are_those_of_earlier_releases() -> None:
    assert (FIRST.vouched.hex(), FIRST.sign(b"x").hex()) == (RELEASED["pass"], RELEASED["signature_of_x"])
    require_signed(FIRST.public, b"x", FIRST.sign(b"x"))
    for public, signature in ((SECOND.public, FIRST.sign(b"x")), (b"no key", b""), (FIRST.public, b"junk")):
        with pytest.raises(VerificationError):
            require_signed(public, b"x", signature)


def test_a_server_shows_the_key_of_its_pin_and_leaves_no_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    server, client = FIRST.server_context(), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    client.check_hostname, client.verify_mode = False, ssl.CERT_NONE
    here, there = socket.socketpair()
    with ThreadPoolExecutor(1) as pool:
        served = pool.submit(server.wrap_socket, there, server_side=True)
        with client.wrap_socket(here) as secured, served.result():
            key = x509.load_der_x509_certificate(secured.getpeercert(binary_form=True)).public_key()
    digest = hashlib.sha256(key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo))
    assert FIRST.pin == f"#sha256={digest.hexdigest()}" != SECOND.pin
    assert not list(tmp_path.iterdir())
