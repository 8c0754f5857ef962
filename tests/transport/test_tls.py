"""A node's TLS key: it is the one of earlier releases, links with their nodes, and serves pinned clients."""

from __future__ import annotations

import hashlib
import json
import socket
import ssl
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from support.harness.ports import reserved_port
from support.harness.waiting import until

from ledgerfed.errors import VerificationError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.transport.tls import TlsKey, require_signed
from ledgerfed.transport.wire import Plan, Wire

RELEASED = json.loads(Path(__file__).with_name("released_tls.json").read_text("utf-8"))
"""What the release f92c6ee makes of the first key, with the second as the other member."""
FIRST, SECOND = TlsKey(demo_key(3, 0)), TlsKey(demo_key(3, 1))


def test_pass_and_signatures_are_those_of_earlier_releases() -> None:
    assert (FIRST.vouched.hex(), FIRST.sign(b"x").hex()) == (RELEASED["pass"], RELEASED["signature_of_x"])
    require_signed(FIRST.public, b"x", FIRST.sign(b"x"))
    for public, signature in ((SECOND.public, FIRST.sign(b"x")), (b"no key", b""), (FIRST.public, b"junk")):
        with pytest.raises(VerificationError):
            require_signed(public, b"x", signature)


@pytest.mark.parametrize("released_listens", [True, False])
def test_a_node_links_with_a_released_one(released_listens: bool) -> None:
    both, url = [FIRST.vouched, SECOND.vouched], f"tls://127.0.0.1:{reserved_port()}"
    shown = {f"{side}_certificate_base64": RELEASED["certificate"] for side in ("listen", "connect")}
    old = FIRST.configuration("127.0.0.1", both) | shown | {"root_ca_certificate_base64": RELEASED["trusted"]}
    new = SECOND.configuration("127.0.0.1", both)
    with closing(Wire()) as listening, closing(Wire()) as dialling:
        listening.follow(Plan(url, (), old if released_listens else new))
        dialling.follow(Plan(None, (url,), new if released_listens else old))
        until(lambda: dialling.neighbours() == {listening.identity})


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
