"""What a member's one port lets others ask of its validator."""

import re
from dataclasses import replace
from pathlib import Path

import pytest
import requests
from support.chain.bare_rounds import KEYS
from support.harness.waiting import PATIENCE

import ledgerfed
from ledgerfed.membership.federation_file import FOUNDED, write_federation_file
from ledgerfed.node.runtime.chain.validators.port import MAX_REQUEST_BYTES, METHODS
from ledgerfed.transport import Peer
from ledgerfed.transport.tls import TlsKey
from ledgerfed.transport.tunnel.address import CHAIN
from ledgerfed.transport.tunnel.failures import DialError
from ledgerfed.transport.tunnel.session import session_at

pytestmark = pytest.mark.integration
MANAGING = (
    "qbft_proposeValidatorVote",
    "clique_propose",
    "admin_addPeer",
    "perm_addAccountsToAllowlist",
    "miner_stop",
    "debug_setHead",
    "eth_sendTransaction",
    "eth_sign",
    "eth_accounts",
    "eth_newFilter",
    "evm_revert",
    "ETH_CALL",
    "eth_call ",
)


def post(members, caller=4, **body):
    session, url = session_at(members.port(1), CHAIN, TlsKey(KEYS[caller]))
    with session:
        return session.post(url, timeout=PATIENCE, **body)


def call(method, *params, number=1):
    return {"jsonrpc": "2.0", "id": number, "method": method, "params": params}


def test_no_method_that_manages_the_validator_reaches_it_even_within_a_batch(members):
    methods = ["eth_chainId", *MANAGING, "eth_blockNumber"]
    members.validators[1].forget()
    answers = post(members, json=[call(method, number=at) for at, method in enumerate(methods)]).json()
    assert [answer["id"] for answer in answers] == [*range(len(methods))]
    assert answers[0]["result"] == hex(1337)
    assert int(answers[-1]["result"], 16) == members.server.chain.head.header.number
    assert {answer["error"]["code"] for answer in answers[1:-1]} == {-32601}
    assert members.validators[1].calls().keys() == {"eth_chainId", "eth_blockNumber"}


def test_a_method_that_is_named_twice_reaches_the_validator_as_the_one_that_was_checked(members):
    members.validators[1].forget()
    post(members, data='{"id": 1, "method": "miner_stop", "method": "eth_chainId", "params": []}')
    assert members.validators[1].calls() == {"eth_chainId": 1}


def test_a_contracts_refusal_comes_through_with_its_data(members):
    contract = "0x" + members.file.federation.contract.hex()
    asked = call("eth_call", {"to": contract, "data": "0xdeadbeef"}, "latest")
    direct = requests.post(members.server.url, json=asked, timeout=PATIENCE).json()["error"]
    assert post(members, json=asked).json()["error"] == {"data": None} | direct


@pytest.mark.parametrize(
    "body",
    ["", "[]", "[1]", "{}", '"eth_call"', '{"id": [], "method": "eth_chainId"}', "[" * 100_000, b"\xff\xfe"],
    ids=range(8),
)
def test_a_malformed_request_is_refused(members, body):
    assert post(members, data=body).status_code == 400


def test_a_request_is_bounded(members):
    assert post(members, json=[call("eth_chainId")] * 101).status_code == 400
    assert post(members, data=b" " * (MAX_REQUEST_BYTES + 1)).status_code == 413


def test_a_validator_that_is_away_is_not_named_by_its_url(members):
    members.validators[1].switch(status=502)
    answer = post(members, json=call("eth_chainId"))
    assert (answer.status_code, answer.text) == (503, "")


def test_a_stranger_and_a_former_member_are_not_admitted(members):
    with pytest.raises(DialError, match="member"):
        post(members, caller=6, json=call("eth_chainId"))
    without = replace(members.file, members=(*members.file.members[:4], Peer(KEYS[5].address)))
    write_federation_file(members.homes[1] / FOUNDED, without)
    try:
        with pytest.raises(DialError, match="member"):
            post(members, caller=4, json=call("eth_chainId"))
    finally:
        write_federation_file(members.homes[1] / FOUNDED, members.file)


def test_the_port_has_every_method_that_the_product_calls_on_such_a_chain():
    sources = (path.read_text("utf-8") for path in Path(ledgerfed.__file__).parent.rglob("*.py"))
    named = {method for text in sources for method in re.findall(r'"((?:eth|net|web3)_\w+)"', text)}
    of_development_chains, libraries = {"eth_accounts", "eth_sendTransaction"}, {"eth_account"}
    assert named - of_development_chains - libraries == METHODS | {"eth_coinbase"}
