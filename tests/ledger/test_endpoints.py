"""The client behind endpoints that limit, refuse, lag and vanish, and over WebSocket and IPC."""

from __future__ import annotations

import json
import logging
import os
import socket
import subprocess
import sys
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from tempfile import TemporaryDirectory

import pytest
from support.chain.anvil_process import running_anvil
from support.chain.chains import DEMO_ACCOUNTS
from support.chain.keyed_endpoint import answering
from support.chain.provider_proxy import BESU, provider
from support.harness.ports import reserved_port
from support.harness.waiting import until
from support.transport.rewriting_proxy import rewritten
from support.transport.tls_endpoint import pinned_server, self_signed
from websockets.sync.server import serve

from chain_devnet import DevnetServer
from ledgerfed.errors import ChainAwayError, ChainUnreachableError, LedgerFedError
from ledgerfed.ledger import failover
from ledgerfed.ledger.rpc import JsonRpc, pausing_by
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.protocol.hashing import keccak
from ledgerfed.transport.pins import pin_of

pytestmark = pytest.mark.integration
KEY = "s3cretK3y"
OUTCOME = (keccak(b"manifest"), keccak(b"new model"), keccak(b"new reputations"))
BLOCKS = [("eth_getBlockByNumber", (hex(number), False)) for number in range(13)]


@pytest.fixture(scope="module")
def url():
    with DevnetServer() as server:
        JsonRpc(server.url).call("anvil_mine", hex(len(BLOCKS)))
        yield server.url


def hasty(*urls: str, **options) -> JsonRpc:
    return JsonRpc(",".join(urls), sleep=lambda _: None, **options)


def numbers(rpc: JsonRpc) -> list[int]:
    return [int(block["number"], 16) for block in rpc.batch(BLOCKS)]


@pytest.mark.parametrize(("limit", "status"), [(10, 200), (4, 400), (1, 413)])
def test_a_batch_is_halved_until_it_passes_and_the_size_is_remembered(url, limit, status):
    with provider(url, batch=limit, error_status=status) as proxy:
        rpc = hasty(proxy.url)
        assert numbers(rpc) == list(range(13))
        assert proxy.odd.pop("batch") > 0
        assert numbers(rpc) == list(range(13))
        assert not proxy.odd


def test_a_server_without_batches_gets_single_calls():
    def answer(_path, body):
        call = json.loads(body)
        return (400, "no") if isinstance(call, list) else (200, {"result": {"number": call["params"][0]}})

    with answering(answer) as origin:
        assert numbers(hasty(origin)) == list(range(13))


def test_only_the_calls_of_a_batch_that_met_a_rate_limit_are_repeated(url):
    with provider(url, limited_every=2) as proxy:
        assert numbers(hasty(proxy.url, attempts=3)) == list(range(13))
        assert proxy.calls().total() == 13 + proxy.odd["limited_every"]
        proxy.switch(limited_every=1)
        with pytest.raises(ChainAwayError, match=r"rate limit exceeded \(5 attempts\); try again later"):
            hasty(proxy.url).call("eth_chainId")


@pytest.mark.parametrize("status", [400, 408])
def test_an_error_that_comes_with_an_http_status_is_read(url, status):
    with provider(url, BESU, error_status=status) as proxy, pytest.raises(RpcError) as caught:
        hasty(proxy.url).call("debug_getRawBlock", "0x1")
    assert (caught.value.number, caught.value.unavailable) == (-32604, True)


@pytest.mark.parametrize(
    ("number", "words", "passing", "unavailable"),
    [
        (-32005, "project ID request rate exceeded", True, False),
        (-32005, "query returned more than 10000 results", False, False),
        (-32000, "transaction indexing is in progress", True, False),
        (-32000, "header not found", True, False),
        (-32000, "the method eth_x does not exist/is not available", False, True),
        (3, "execution reverted: unknown block, try again", False, False),
    ],
)
def test_errors_are_told_apart(number, words, passing, unavailable):
    error = RpcError("eth_x", number, words, None)
    assert (error.passing, error.unavailable) == (passing, unavailable)


def test_retry_after_is_obeyed(url):
    with provider(url, busy_every=2, retry_after=1) as proxy:
        pauses = []
        rpc = JsonRpc(proxy.url, sleep=lambda seconds: (pauses.append(seconds), time.sleep(seconds)))
        assert rpc.call("eth_chainId") == rpc.call("eth_chainId")
        assert (pauses, proxy.calls().total()) == ([1], 3)


def test_a_long_retry_after_holds_up_no_thread_that_must_stop(url):
    class Stopped(BaseException):
        pass

    def stop(seconds):
        raise Stopped(seconds)

    with provider(url, busy_every=1, retry_after=100) as proxy, ThreadPoolExecutor() as other:
        rpc = JsonRpc(proxy.url)
        with pausing_by(stop), pytest.raises(Stopped, match="100"):
            rpc.call("eth_chainId")
        with pytest.raises(ChainAwayError, match="has asked for a pause"):
            other.submit(rpc.call, "eth_chainId").result()
        assert proxy.calls().total() == 1


def test_the_next_endpoint_takes_over_and_the_first_is_returned_to(url, monkeypatch):
    with provider(url) as first, provider(url) as second:
        rpc = hasty(f"http://127.0.0.1:{reserved_port()}", f"{first.url}/{KEY}", second.url)
        assert rpc.answered_at is None
        assert numbers(rpc) == list(range(13))
        assert (rpc.shown, rpc.switches, second.calls()) == (first.url, 1, {})
        first.switch(status=503)
        assert numbers(rpc) == list(range(13))
        first.switch(status=None)
        first.forget()
        second.forget()
        before = time.time()
        rpc.call("eth_blockNumber")
        assert (rpc.shown, first.calls(), second.calls()) == (second.url, {}, {"eth_blockNumber": 1})
        assert rpc.answered_at >= before
        monkeypatch.setattr(failover, "RETURN_SECONDS", 0)
        rpc.call("eth_blockNumber")
        until(lambda: rpc.shown == first.url)


@pytest.mark.parametrize(
    ("habits", "leaves"),
    [
        ({"limited_every": 2}, False),
        ({"limited_every": 1}, True),
        ({"busy_every": 1, "retry_after": 100}, True),
        ({"status": 401}, True),
    ],
)
def test_an_endpoint_is_left_when_it_is_busy_for_long_or_refuses_the_key(url, habits, leaves):
    with provider(url) as first:
        rpc = hasty(first.url, url)
        rpc.call("eth_blockNumber")
        first.switch(**habits)
        assert [rpc.call("eth_chainId") for _ in range(4)] == ["0x7a69"] * 4
        assert rpc.shown == (url if leaves else first.url)


def test_an_endpoint_of_another_chain_is_never_used(url):
    with rewritten(url, lambda *_: {"result": "0x5"}) as other, provider(url) as right:
        rpc = hasty(other, right.url)
        rpc.expect(31337)
        assert rpc.call("eth_chainId") == "0x7a69"
        right.switch(status=503)
        with pytest.raises(ChainAwayError, match=f"503; {other} is chain 5, expected chain 31337"):
            rpc.call("eth_blockNumber")


def test_an_endpoint_that_lags_takes_over_only_when_it_has_caught_up_or_after_long(url, monkeypatch):
    with provider(url) as first, provider(url, lag_every=1) as second:
        waiting, giving_up = hasty(first.url, second.url), hasty(first.url, second.url)
        assert waiting.call("eth_blockNumber") == giving_up.call("eth_blockNumber") == hex(13)
        first.switch(status=503)
        with pytest.raises(ChainAwayError, match="is at block 11, behind block 13"):
            waiting.call("eth_blockNumber")
        with monkeypatch.context() as later:
            later.setattr(failover, "CATCH_UP_SECONDS", 0)
            assert giving_up.call("eth_blockNumber") == hex(11)
        second.switch(lag_every=0)
        assert waiting.call("eth_blockNumber") == hex(13)


def test_a_block_that_was_seen_is_asked_for_again_when_a_lagging_node_denies_it(url):
    with provider(url, lag_every=2) as proxy:
        rpc = hasty(proxy.url)
        assert rpc.call("eth_blockNumber") == hex(13)
        assert rpc.call("eth_getBlockByNumber", hex(13), False)["number"] == hex(13)
        assert numbers(rpc) == list(range(13))
        assert proxy.odd["lag_every"] == 2
        proxy.forget()
        assert rpc.call("eth_getBlockByNumber", hex(14), False) is None
        assert proxy.calls().total() == 1


@pytest.mark.ci
def test_a_pinned_endpoint_is_asked_and_one_with_another_key_is_passed_over(tmp_path):
    with pinned_server(tmp_path) as (origin, pin, received):
        with pytest.raises(ChainUnreachableError, match="another key than the pinned one"):
            hasty(origin + pin_of(b"")).call("eth_chainId")
        with pytest.raises(ChainAwayError, match="no certificate that this machine trusts"):
            hasty(origin, attempts=1).call("eth_chainId")
        assert not received
        assert hasty(origin + pin_of(b""), origin + pin).call("eth_chainId") == "0x1"


def test_the_proxy_of_the_environment_is_not_used_for_loopback(url, monkeypatch):
    with provider(url) as proxy:
        monkeypatch.setenv("http_proxy", proxy.url)
        for name in ("no_proxy", "NO_PROXY"):
            monkeypatch.delenv(name, raising=False)
        assert hasty(url).call("eth_chainId") == "0x7a69"
        assert not proxy.calls()
        assert hasty("http://rpc.example").call("eth_chainId") == "0x7a69"
        assert proxy.calls() == {"eth_chainId": 1}


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("way", ["ws", "ipc"])
def test_a_round_is_certified_over_websocket_and_ipc(way, new_scene):
    with TemporaryDirectory() as short, running_anvil("--ipc", f"{short}/anvil.ipc") as http:
        endpoint = http.replace("http", "ws") if way == "ws" else f"{short}/anvil.ipc"
        rpc = hasty(endpoint)
        until(lambda: way == "ws" or os.path.exists(endpoint))
        rpc.batch([("anvil_setBalance", (f"0x{one.hex()}", hex(10**20))) for one in DEMO_ACCOUNTS])
        scene = new_scene(endpoint)
        gateway = scene.gateway()
        scene.seal(gateway)
        scene.score(gateway)
        gateway.certify(scene.nodes[0], 1, *OUTCOME, scene.certificate(gateway))
        assert gateway.state().round == 2
        rpc.call("anvil_mine", hex(13))
        with ThreadPoolExecutor(4) as threads:
            assert list(threads.map(numbers, [rpc] * 8)) == [list(range(13))] * 8
    with pytest.raises(ChainAwayError, match=r"cannot be reached \(5 attempts\)"):
        rpc.call("eth_chainId")


@contextmanager
def websocket_server(handler, **options):
    quiet = logging.Logger("server", logging.CRITICAL)
    with serve(handler, "127.0.0.1", 0, logger=quiet, **options) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server.socket.getsockname()[1]


def test_a_websocket_over_tls_is_opened_again_and_its_key_stays_secret(tmp_path, monkeypatch, caplog):
    def answer_once(connection):
        call = json.loads(connection.recv())
        words = {"code": 1, "message": f"no project {connection.request.path}"}
        connection.send(json.dumps({"id": call["id"], "error": words}))

    caplog.set_level(logging.DEBUG)
    context, _, certificate = self_signed(tmp_path)
    monkeypatch.setenv("SSL_CERT_FILE", str(certificate))
    said = []
    with websocket_server(answer_once, ssl=context) as port:
        rpc = hasty(f"wss://me:{KEY}@localhost:{port}/v2/{KEY}")
        for _ in range(2):
            with pytest.raises(RpcError, match="no project") as caught:
                rpc.call("eth_chainId")
            said += traceback.format_exception(caught.value)
    with pytest.raises(ChainAwayError) as caught:
        rpc.call("eth_chainId")
    assert KEY not in "".join([*said, *traceback.format_exception(caught.value), caplog.text])


def test_a_websocket_or_a_socket_that_stays_silent_is_given_up():
    with (
        websocket_server(list) as port,
        TemporaryDirectory() as short,
        socket.create_server(f"{short}/silent.ipc", family=socket.AF_UNIX),
    ):
        for endpoint in (f"ws://127.0.0.1:{port}", f"{short}/silent.ipc"):
            with pytest.raises(LedgerFedError, match=r"did not answer in time \(one attempt\)"):
                hasty(endpoint, timeout=0.2).call("eth_chainId")


@pytest.mark.ci
def test_an_answer_that_is_nested_too_deeply_does_not_crash_the_process():
    program = "import sys; from ledgerfed.ledger.rpc import JsonRpc; JsonRpc(sys.argv[1]).call('eth_chainId')"
    with websocket_server(lambda connection: connection.send(connection.recv()[:0] + "[" * 500_000)) as port:
        command = [sys.executable, "-c", program, f"ws://127.0.0.1:{port}"]
        ended = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (ended.returncode, "answers, but not in JSON-RPC" in ended.stderr) == (1, True)
