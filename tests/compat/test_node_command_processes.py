"""Processes of `ledgerfed node` certify rounds, survive a kill, and let a fifth member in."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.federations.keystore_nodes import address, key, members_of
from support.harness.node_processes import called, running_devnet
from support.harness.ports import reserved_port

from ledgerfed.ledger.funding import fund
from ledgerfed.ledger.keys import demo_key
from ledgerfed.ledger.rpc import JsonRpc

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_nodes_certify_through_a_kill_and_an_epoch(tmp_path: Path, scheme: str) -> None:
    with running_devnet(0.6) as url, members_of(url, tmp_path, scheme=scheme) as members:
        deployed = members.found("--owner", address(0))
        joiner = {"index": 4, "address": address(4), "url": f"{scheme}://127.0.0.1:{reserved_port()}"}
        following = members.altered(tmp_path / "next.json", lambda d: d["members"].append(joiner))
        for index in range(4):
            members.start(index, "--next", str(following))
        first = members.certified(0, 1)
        started = members.nodes[0].said[0]
        assert started.keys() >= {"event", "node", "address", "contract", "chain_id", "listening", "block"}
        assert started["listening"].startswith("tls://" if scheme == "https" else "tcp://")

        members.nodes[2].kill()
        members.start(2, "--next", str(following))
        members.certified(2, first + 2)

        outbox = ("--dir", str(tmp_path / "owner"))
        assert called("epoch", "propose", str(following), *members.place, *outbox, **key(0)).code == 0
        members.nodes[0].expect(
            lambda _: any(line["event"] == "open epoch" for n in members.nodes.values() for line in n.said),
            240,
        )
        fund(JsonRpc(url), [demo_key(5, 4).address])
        members.file = following
        members.start(4)
        members.certified(4, first, admitted=5)
        assert [node.end() for node in members.nodes.values()] == [130] * 5

        for index in (3, 4):
            report = tmp_path / f"report-{index}.html"
            reported = called("audit", "report", "--dir", str(members.home(index)), "-o", str(report))
            assert reported.code == 0, reported.err
        assert (
            called("audit", "verify", f"{report}.zip", "--genesis", deployed["genesis_transcript"]).code == 0
        )
