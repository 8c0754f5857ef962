"""The chain's client behind a firewall that forgets connections, and tells neither end."""

import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
from support.chain.keyed_endpoint import answering
from support.harness.waiting import PATIENCE
from support.lines.relay import LOOPBACK, Relay

from chain_devnet import DevnetServer
from ledgerfed.ledger import block_feed, providers
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.ledger.shared_rpc import SharedRpc

pytestmark = pytest.mark.integration


@pytest.fixture
def remote_chain(monkeypatch):
    """A chain, its URL, and the line through which this process dials it."""
    with Relay(2) as relay:
        host, member = relay.lines
        connect = socket.socket.connect

        def connect_through_line(endpoint, address):
            if address[1] == host.port:
                endpoint.bind((member.source, 0))
            connect(endpoint, address)

        monkeypatch.setattr(socket.socket, "connect", connect_through_line)
        relay.throttle(mbit=20, round_trip_ms=40)
        with DevnetServer(port=host.inner_port, guarded=True) as server:
            yield server.chain, f"http://{LOOPBACK}:{host.port}", member


def test_one_call_gets_past_all_forgotten_connections(remote_chain, monkeypatch):
    _, url, line = remote_chain
    monkeypatch.setattr(providers, "SILENT_SECONDS", 0.2)
    rpc = JsonRpc(url, attempts=1)
    with ThreadPoolExecutor(4) as threads:
        assert set(threads.map(rpc.call, ["eth_blockNumber"] * 4)) == {"0x0"}
    line.forget_connections()
    assert rpc.call("eth_blockNumber") == "0x0"


@pytest.mark.slow
def test_a_silent_stream_costs_seconds(remote_chain):
    chain, url, line = remote_chain
    rpc, live, woken = SharedRpc(url, may_feed=True), threading.Event(), threading.Event()
    rpc.call("eth_chainId")
    rpc.watch(0, 0, live.set)
    assert live.wait(PATIENCE)
    rpc.watch(0, 1, woken.set)
    line.forget_connections()
    chain.mine()
    assert woken.wait(2 * block_feed.LIVE_SECONDS)
    assert rpc.call("eth_blockNumber") == "0x1"
    rpc.close_feed()


@pytest.mark.parametrize(
    ("method", "repeats"), [("eth_getLogs", 1), ("evm_mine", 0), ("eth_sendTransaction", 0)]
)
def test_a_server_that_turns_slow_gets_one_harmless_call_twice_at_most(monkeypatch, method, repeats):
    monkeypatch.setattr(providers, "SILENT_SECONDS", 0.05)
    calls, clock = [], SimpleNamespace(now=0.0)
    monkeypatch.setattr(providers, "time", SimpleNamespace(monotonic=lambda: clock.now))

    def answer(_path, body):
        calls.append(body)
        if len(calls) > 1:
            time.sleep(0.3)  # long enough for a hedge
            clock.now += PATIENCE / 8  # what the client measures, so that no real delay matters beside it
        return 200, {"result": "0x1"}

    with answering(answer) as origin:
        rpc = JsonRpc(origin, timeout=PATIENCE)
        assert [rpc.call(method) for _ in range(3)] == ["0x1"] * 3
    assert len(calls) <= 3 + repeats


def test_the_late_answer_of_a_busy_server_counts_if_it_refuses_the_second_try(monkeypatch):
    monkeypatch.setattr(providers, "SILENT_SECONDS", 0.05)
    calls, refused = [], threading.Event()

    def answer(_path, body):
        calls.append(body)
        if len(calls) == 3:
            refused.set()
            return 503, "busy"
        if len(calls) == 2:
            refused.wait(PATIENCE)
            time.sleep(0.1)
        return 200, {"result": "0x1"}

    with answering(answer) as origin:
        rpc = JsonRpc(origin, attempts=1)
        assert [rpc.call("eth_chainId") for _ in range(2)] == ["0x1"] * 2
