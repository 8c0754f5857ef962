"""A chain that runs in a founder's node is no toy: partners read it, and move it only by what they sign."""

from __future__ import annotations

import json
import zlib
from http.client import HTTPConnection
from urllib.parse import urlsplit

import pytest
from starlette.testclient import TestClient
from support.harness.waiting import PATIENCE

from chain_devnet import DevnetServer
from chain_devnet.web import build_app

OWNER = "0x" + "11" * 20
MOVING = [
    ("anvil_impersonateAccount", [OWNER]),
    ("anvil_setBalance", [OWNER, "0x1"]),
    ("evm_mine", []),
    ("eth_sendTransaction", [{"from": OWNER, "to": OWNER}]),
    ("eth_sign", [OWNER, "0x00"]),
]


@pytest.fixture(scope="module")
def running():
    with DevnetServer() as server:
        yield server.chain


def ask(client, method, params, **headers):
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
    return client.post("/", content=body, headers=headers).json()


@pytest.mark.threat("O2")
@pytest.mark.parametrize(("method", "params"), MOVING)
def test_nobody_but_its_own_machine_moves_a_guarded_chain(running, method, params):
    app = build_app(running, guarded=True)
    at_home = TestClient(app, client=("127.0.0.1", 50_000))
    strangers = [
        (TestClient(app, client=("192.0.2.7", 50_000)), {}),
        (at_home, {"origin": "http://evil.example"}),  # a page in the founder's own browser
        (at_home, {"x-forwarded-for": "192.0.2.7"}),  # a proxy that gives the chain a certificate
    ]
    for client, headers in strangers:
        refused = ask(client, method, params, **headers)["error"]
        assert refused["message"] == f"method {method} is switched off for this caller"
        assert "result" in ask(client, "eth_blockNumber", [], **headers)
    known = ask(at_home, method, params)
    assert "switched off" not in known.get("error", {}).get("message", "")


@pytest.mark.parametrize("encoding", ["gzip", "identity"])
def test_each_block_reaches_a_reader_at_once_and_packed_if_it_accepts_that(encoding):
    with DevnetServer(guarded=True) as server:
        reader = HTTPConnection(urlsplit(server.url).netloc, timeout=PATIENCE)
        reader.request("GET", "/blocks", headers={"Accept-Encoding": encoding})
        answer, unpacker = reader.getresponse(), zlib.decompressobj(16 + zlib.MAX_WBITS)
        assert answer.getheader("Content-Encoding", "identity") == encoding
        text, sent = b"", 0
        for count in range(1, 21):
            while text.count(b"}\n") < count:
                part = answer.read1()
                text, sent = (
                    text + (unpacker.decompress(part) if encoding == "gzip" else part),
                    sent + len(part),
                )
            server.chain.mine()
        reader.close()
    assert [int(json.loads(line)["number"], 16) for line in text.split()] == [*range(20)]
    assert sent < len(text) / 4 if encoding == "gzip" else sent == len(text)


def test_only_a_long_answer_is_packed_and_only_for_a_caller_that_accepts_it(running):
    client = TestClient(build_app(running, guarded=True), client=("127.0.0.1", 50_000))
    asked = {"jsonrpc": "2.0", "id": 1, "method": "eth_getBlockByNumber", "params": ["0x0", False]}
    packed, plain = (client.post("/", json=[asked] * 8, headers={"accept-encoding": e}) for e in ("gzip", ""))
    assert (packed.headers["content-encoding"], packed.json()) == ("gzip", plain.json())
    assert "content-encoding" not in plain.headers
    assert "content-encoding" not in client.post("/", json=asked | {"method": "eth_chainId"}).headers
