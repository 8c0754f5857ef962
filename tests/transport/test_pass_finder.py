"""Members whose federation file has no TLS passes learn them from each other's certificates."""

from __future__ import annotations

import os
from contextlib import ExitStack

import pytest
import zenoh
from support.harness.ports import reserved_port
from support.harness.waiting import until

from ledgerfed.ledger.keys import demo_key
from ledgerfed.protocol.federation import Federation
from ledgerfed.transport import Peer
from ledgerfed.transport.pass_finder import PassFinder
from ledgerfed.transport.tls import TlsKey
from ledgerfed.transport.wire import Plan
from ledgerfed.transport.zenoh_transport import ZenohTransport

pytestmark = pytest.mark.integration
FEDERATION = Federation(31337, bytes([7]) * 20)
KEYS = [demo_key(3, index) for index in range(3)]


@pytest.mark.ci
def test_members_without_passes_meet_over_mutual_tls() -> None:
    peers = [Peer(key.address, f"tls://127.0.0.1:{reserved_port()}") for key in KEYS]
    with ExitStack() as stack:
        nodes = [
            stack.enter_context(
                ZenohTransport(FEDERATION, index, KEYS[index], peers, os.urandom(32), peer.url)
            )
            for index, peer in enumerate(peers)
        ]
        until(lambda: all(sight.is_linked for node in nodes for sight in node.sights()))
        assert [node.trouble for node in nodes] == [None] * 3


@pytest.mark.parametrize("shows", [True, False], ids=["the pass of another key", "no pass, as a proxy"])
def test_whoever_else_answers_at_a_members_url_is_not_trusted(
    shows: bool, caplog: pytest.LogCaptureFixture
) -> None:
    url, other, found = f"tls://127.0.0.1:{reserved_port()}", TlsKey(KEYS[2]), []
    plan = Plan(url, tls=other.configuration("127.0.0.1", [other.vouched], shows=shows))
    with zenoh.open(plan.configuration()):
        finder = PassFinder(0, found.append)
        until(lambda: finder.look([Peer(KEYS[0].address), Peer(KEYS[1].address, url)]) or caplog.messages)
    assert found == []
    (warning,) = caplog.messages
    assert "not that of member 1's node; a proxy there must pass TCP" in warning
