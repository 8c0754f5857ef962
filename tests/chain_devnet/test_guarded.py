"""A chain that runs in a founder's node is no toy: partners read it, and move it only by what they sign."""

from __future__ import annotations

import json

import pytest
from starlette.testclient import TestClient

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
