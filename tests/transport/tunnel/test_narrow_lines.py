"""Members behind a founder's one port on a narrow line: no size ends a link, and short requests pass."""

import os
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from itertools import permutations

import pytest
from support.harness.waiting import PATIENCE, until
from support.lines.relay import Relay
from support.transport.one_port import member

from ledgerfed.errors import WaitTimeoutError
from ledgerfed.protocol.federation import Federation
from ledgerfed.transport.crowd import new_session
from ledgerfed.transport.front import FrontSettings, opened_front
from ledgerfed.transport.peer import Peer
from ledgerfed.transport.zenoh_transport import ZenohTransport

pytestmark = [pytest.mark.integration, pytest.mark.slow]
FEDERATION = Federation(31337, bytes([7]) * 20)
SHARD = os.urandom(1 << 20)


@contextmanager
def star(members, mbit):
    """Yield the nodes, the founder's line, and the line that counts the others' connections."""
    with ExitStack() as stack:
        relay = Relay(2)
        line, callers = relay.lines
        callers.source = "127.0.0.1"
        stack.enter_context(relay)
        settings = FrontSettings(bind=f"127.0.0.1:{line.inner_port}", host="127.0.0.1")
        stack.enter_context(opened_front(member(0).key, settings, ""))
        urls = {0: f"wss://127.0.0.1:{line.port}"}
        peers = [Peer(member(k).address, urls.get(k), tls=member(k).key.vouched) for k in range(members)]
        nodes = []
        for index, peer in enumerate(peers):
            node = ZenohTransport(FEDERATION, index, member(index).signer, peers, new_session(), peer.url)
            nodes.append(stack.enter_context(node))
            node.serve(index, "shard", lambda _sender, _data: SHARD)
            node.serve(index, "echo", lambda _sender, data: data)
            node.subscribe("news", index)
        until(lambda: all(sight.delay for node in nodes for sight in node.sights()))
        relay.throttle(mbit, round_trip_ms=80)
        callers.dialled = 0
        yield nodes, line, callers


def answer_or_none(node, peer, protocol):
    with suppress(WaitTimeoutError):
        return node.request(peer, protocol, b"?", node.index)


@pytest.mark.parametrize(("members", "mbit"), [(8, 20), (4, 1)])
def test_all_pull_a_shard_from_all_while_short_requests_are_answered(members, mbit):
    with star(members, mbit) as (nodes, line, callers), ThreadPoolExecutor(members**2) as pool:
        pulls = [
            pool.submit(asker.request_bulk, author.index, "shard", b"", asker.index, 120)
            for asker, author in permutations(nodes, 2)
        ]
        echoes = []
        while not all(pull.done() for pull in pulls):
            time.sleep(0.5)
            echoes.append(answer_or_none(nodes[1], 2, "echo"))
        assert all(pull.result() == SHARD for pull in pulls)
        assert callers.dialled == 0
        assert echoes.count(None) <= len(echoes) / 10
        assert line.uplink.carried < 1.1 * (members - 1) ** 2 * len(SHARD)


def test_a_message_that_takes_half_a_minute_ends_no_link():
    with star(3, mbit=4) as (nodes, _, callers):
        nodes[1].publish("news", 1, 7 * SHARD)
        for node in (nodes[0], nodes[2]):
            (message,) = until(lambda node=node: node.receive("news", node.index), seconds=30 + PATIENCE)
            assert message.data == 7 * SHARD
        assert callers.dialled == 0


def test_a_document_that_outlasts_a_request_is_continued_by_the_next():
    with star(2, mbit=1) as (nodes, line, _):
        assert answer_or_none(nodes[1], 0, "shard") is None
        assert until(lambda: answer_or_none(nodes[1], 0, "shard")) == SHARD
        assert line.uplink.carried < 1.2 * len(SHARD)


@pytest.mark.parametrize("outage", [0, 60])
def test_a_request_ends_with_its_link_and_goes_on_soon_after_the_line_is_back(outage):
    with star(3, mbit=1) as (nodes, line, _), ThreadPoolExecutor() as pool:
        pull = pool.submit(nodes[1].request_bulk, 2, "shard", b"", 1, 600)
        until(lambda: line.uplink.carried > len(SHARD) / 2)
        back_at = time.monotonic() + outage
        line.is_down = outage > 0
        line.forget_connections()
        with pytest.raises(WaitTimeoutError):
            pull.result(timeout=15)
        time.sleep(max(0, back_at - time.monotonic()))
        line.is_down = False
        until(lambda: answer_or_none(nodes[1], 2, "echo"), seconds=15)
        assert nodes[1].request_bulk(2, "shard", b"", 1, 600) == SHARD
        assert line.uplink.carried < 1.45 * len(SHARD)
