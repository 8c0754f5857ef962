"""A one port gives its services to members and invitees, and nothing to anybody else."""

import os
from contextlib import closing
from types import SimpleNamespace

import pytest
import requests
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE, until
from support.transport.one_port import INVITATION, echoed, member

from ledgerfed.errors import ChainAwayError, WrongServerError
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.node.runtime.chain.hosting import Hosting
from ledgerfed.node.runtime.own_port import opened_port
from ledgerfed.node.runtime.storage.directory import own_signer
from ledgerfed.transport import front
from ledgerfed.transport.tls import TlsKey
from ledgerfed.transport.tunnel import services
from ledgerfed.transport.tunnel.address import CHAIN, JOIN_ENDPOINT, LINK
from ledgerfed.transport.tunnel.failures import Cause, DialError
from ledgerfed.transport.tunnel.session import session_at

pytestmark = pytest.mark.integration


def refusal(url, credential, service=CHAIN):
    with pytest.raises(DialError) as raised:
        echoed(url, credential, service)
    return raised.value.cause


def passing_as(admitted, inside):
    """Return who gets past the port as `admitted`, as a proxy that opens TLS can, and then shows `inside`."""
    return SimpleNamespace(vouched=admitted.vouched, sign=admitted.sign, client_context=inside)


def test_megabytes_pass_unchanged_both_ways(port):
    data = os.urandom(3_000_000)
    assert echoed(port.url, member(1).key, data=data) == data
    assert echoed(port.url, INVITATION, JOIN_ENDPOINT) == b"hello"


@pytest.mark.threat("G1")
def test_a_stranger_gets_neither_chain_nor_door(port):
    stranger = member(3).key
    assert refusal(port.url, stranger) is Cause.NOT_A_MEMBER
    assert refusal(port.url, INVITATION) is Cause.NOT_A_MEMBER
    assert refusal(port.url, stranger, JOIN_ENDPOINT) is Cause.NOT_INVITED
    assert refusal(port.url, b"\x02" * 32, JOIN_ENDPOINT) is Cause.NOT_INVITED
    assert refusal(port.url, member(1).key, LINK) is Cause.NOT_OFFERED


@pytest.mark.threat("G1")
def test_a_members_pass_is_worth_nothing_without_its_key(port):
    stranger, vouched = member(3).key, member(1).key.vouched
    for shown in (vouched, stranger.public + vouched[33:], stranger.public, stranger.vouched + b"\0"):
        forged = SimpleNamespace(vouched=shown, sign=stranger.sign, client_context=stranger.client_context)
        assert refusal(port.url, forged) is Cause.NOT_A_MEMBER


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("path", ["/", "/v1/join", "/metrics", "/chain/", "/chain?x", "//chain"])
@pytest.mark.filterwarnings("ignore::urllib3.exceptions.InsecureRequestWarning")
def test_other_paths_are_not_found(port, path):
    with requests.Session() as session:
        session.trust_env = False
        answer = session.get(f"https://{port.place}{path}", verify=False, timeout=PATIENCE)
    assert (answer.status_code, answer.text, answer.headers.get("Server")) == (404, "not found\n", None)


@pytest.mark.threat("G2")
def test_who_takes_over_an_admitted_connection_fails_at_the_inner_tls(port):
    assert echoed(port.url, member(2).key) == b"hello"
    port.members.remove(member(2).address)
    for inside in (lambda: None, member(3).key.client_context, member(2).key.client_context):
        with pytest.raises(requests.RequestException):
            echoed(port.url, passing_as(member(1).key, inside))
    assert echoed(port.url, passing_as(member(1).key, member(1).key.client_context)) == b"hello"


@pytest.mark.threat("G2")
def test_a_port_that_passes_a_caller_to_another_key_gets_no_request(port):
    settings = front.FrontSettings(bind="127.0.0.1:0", host="127.0.0.1")
    claimed, (_, door) = member(3).key, services.offered(member(0).key.pin, JOIN_ENDPOINT)
    with (
        closing(front.Front(claimed, settings, "")) as other,
        services.offering(claimed, JOIN_ENDPOINT, door),
        pytest.raises(WrongServerError),
    ):
        echoed(f"wss://127.0.0.1:{other.port}{claimed.pin}", INVITATION, JOIN_ENDPOINT)


@pytest.mark.threat("G3")
@pytest.mark.parametrize("service", [CHAIN, JOIN_ENDPOINT])
def test_a_removed_member_or_revoked_invitation_loses_an_open_connection(port, monkeypatch, service):
    monkeypatch.setattr(front, "CHECK_SECONDS", 0.01)
    session, place = session_at(port.url, service, member(1).key if service == CHAIN else INVITATION)

    def is_refused():
        try:
            session.post(place, b"hello", timeout=PATIENCE)
        except (DialError, requests.RequestException) as error:
            return isinstance(error, DialError)
        return False

    with session:
        assert not is_refused()
        port.members.clear()
        port.invitations.clear()
        until(is_refused)


@pytest.mark.ci
@pytest.mark.threat("G1")
@pytest.mark.parametrize("is_beside", [False, True])
def test_the_embedded_chain_takes_no_forwarded_caller_for_a_local_one(tmp_path, is_beside):
    signer, address = own_signer(tmp_path), f"wss://127.0.0.1:{reserved_port()}"
    key = TlsKey(signer)
    served = f"127.0.0.1:{reserved_port()}" if is_beside else address
    hosting = Hosting(tmp_path, served, number=0, file=None, signer=signer)
    with opened_port(tmp_path, signer, address, ""):
        hosting.start()
        try:
            assert refusal(address + key.pin, member(1).key) is Cause.NOT_A_MEMBER
            asked = b'{"jsonrpc": "2.0", "id": 1, "method": "%b", "params": []}'
            assert b'"result"' in echoed(address + key.pin, key, data=asked % b"eth_blockNumber")
            assert b'"error"' in echoed(address + key.pin, key, data=asked % b"evm_mine")
            with pytest.raises(RpcError):
                JsonRpc(address + key.pin).call("evm_mine")
        finally:
            hosting.stop()
    assert is_beside or hosting.url == hosting.own_url == address + key.pin


def test_a_command_dials_with_the_key_of_the_directory_that_it_has_opened(port, tmp_path, monkeypatch):
    monkeypatch.setattr(
        "ledgerfed.transport.tunnel.session.offered", lambda *_: None
    )  # the port is another process's
    with pytest.raises(ChainAwayError, match="has no member's key; name a member's directory with --dir"):
        JsonRpc(port.url).call("eth_chainId")
    address = own_signer(tmp_path).address
    with pytest.raises(ChainAwayError, match="refuses this key: it is not a member's"):
        JsonRpc(port.url).call("eth_chainId")
    port.members.add(address)
    assert echoed(port.url, None) == b"hello"
