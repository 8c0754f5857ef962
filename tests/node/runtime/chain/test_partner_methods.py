"""The chain inside a member's node answers partners only the listed methods, whichever way they come."""

import re
import runpy
from contextlib import ExitStack
from pathlib import Path

import pytest
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE

import ledgerfed
from chain_devnet.rpc import dispatch, ledger
from chain_devnet.rpc.dispatch import FOR_PARTNERS, METHOD_NOT_FOUND, METHODS, SESSION_METHODS
from ledgerfed.node.runtime.chain.hosting import Hosting
from ledgerfed.node.runtime.own_port import opened_port
from ledgerfed.node.runtime.storage.directory import own_signer
from ledgerfed.store.privacy import keep_private
from ledgerfed.transport.tls import TlsKey
from ledgerfed.transport.tunnel.address import CHAIN
from ledgerfed.transport.tunnel.session import session_at

pytestmark = pytest.mark.integration

UNLISTED = sorted({*METHODS, *SESSION_METHODS} - set(FOR_PARTNERS))
WEBSOCKET_HANDSHAKE = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "A" * 22 + "==",
}


@pytest.fixture(scope="module", params=["its own port", "the one port", "a one port beside its own"])
def partner(request, tmp_path_factory):
    """A member's session with a host's chain, and the URL that its requests name."""
    home = tmp_path_factory.mktemp("host")
    keep_private(home)
    signer = own_signer(home)
    key, one_port = TlsKey(signer), f"wss://127.0.0.1:{reserved_port()}"
    address = one_port if request.param == "the one port" else f"127.0.0.1:{reserved_port()}"
    hosting = Hosting(home, address, number=0, file=None, signer=signer)
    with ExitStack() as stack:
        url = hosting.url
        if request.param != "its own port":
            stack.enter_context(opened_port(home, signer, one_port, ""))
            url = one_port + key.pin
        hosting.start()
        stack.callback(hosting.stop)
        session, place = session_at(url, CHAIN, key)
        yield stack.enter_context(session), place


def call(method):
    return {"jsonrpc": "2.0", "id": method, "method": method, "params": []}


def post(partner, body):
    session, place = partner
    return session.post(place, json=body, timeout=PATIENCE).json()


def refusal(method):
    error = {"code": METHOD_NOT_FOUND, "message": f"method {method} is switched off for this caller"}
    return {"jsonrpc": "2.0", "id": method, "error": error}


def test_every_method_outside_the_list_is_refused(partner):
    assert {"eth_newFilter", "eth_subscribe", "eth_createAccessList", "txpool_content"} <= set(UNLISTED)
    for method in UNLISTED:
        assert post(partner, call(method)) == refusal(method)


def test_a_batch_gets_the_listed_methods_and_no_other(partner):
    answers = post(partner, [call(method) for method in (*FOR_PARTNERS, *UNLISTED)])
    refused = [answer for answer in answers if answer.get("error", {}).get("code") == METHOD_NOT_FOUND]
    assert refused == [refusal(method) for method in UNLISTED]
    assert len(answers) == len(FOR_PARTNERS) + len(UNLISTED)


def test_there_is_no_websocket_but_the_stream_of_blocks(partner):
    session, place = partner
    with session.get(place, headers=WEBSOCKET_HANDSHAKE, stream=True, timeout=PATIENCE) as handshake:
        assert handshake.status_code == 403
    with session.get(f"{place}/blocks", stream=True, timeout=PATIENCE) as stream:
        assert b'"number":"0x0"' in next(stream.iter_lines())


def test_a_method_that_the_devnet_gains_is_not_for_partners(monkeypatch):
    monkeypatch.setitem(ledger.METHODS, "eth_getNews", ledger.eth_block_number)
    tables = runpy.run_path(dispatch.__file__)
    assert "eth_getNews" in tables["METHODS"]
    assert tables["FOR_PARTNERS"].keys() == FOR_PARTNERS.keys()


def test_the_list_has_what_the_product_calls_and_nothing_else():
    sources = (path.read_text("utf-8") for path in Path(ledgerfed.__file__).parent.rglob("*.py"))
    named = {name for text in sources for name in re.findall(r'"(\w+)"', text) if name in METHODS}
    of_development_chains, of_validators = {"anvil_mine", "evm_mine", "eth_sendTransaction"}, {"eth_coinbase"}
    assert named - of_development_chains - of_validators == set(FOR_PARTNERS)
