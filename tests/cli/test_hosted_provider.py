"""A federation of processes behind an endpoint that limits, lags and forgets as hosted providers do."""

from __future__ import annotations

import json
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import httpx
import pytest
from support.chain.anvil_process import running_anvil
from support.chain.provider_proxy import HOSTED, Provider, provider
from support.forecast.daily_series import NAMES
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Federation, Running, called, federation, write_tables
from support.harness.waiting import PATIENCE, until
from support.histories.second_verifier import refusal

from ledgerfed.ledger.chain import block_number
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.node.runtime.storage.directory import remember, remembered
from ledgerfed.store.chain_place import remember_chain

pytestmark = [pytest.mark.slow, pytest.mark.integration, pytest.mark.timeout(900)]

MEMBERS = NAMES[:4]
PAUSE_BLOCKS, IDLE_BLOCKS = 1200, 30


def test_rounds_a_restart_and_an_export_succeed_and_idle_readers_ask_little(
    tmp_path: Path, record_property: Callable[[str, object], None]
) -> None:
    with ExitStack() as stack:
        url = stack.enter_context(running_anvil("--block-time", "1"))
        chain, proxy = JsonRpc(url), stack.enter_context(provider(url, HOSTED))
        members = stack.enter_context(federation(url, tmp_path, MEMBERS))
        members.found(block_seconds=1)
        for index, name in enumerate(MEMBERS):
            home = members.home(index)
            remember(home, replace(remembered(home), rpc=f"{proxy.url}/{name}", news_rows=1))
            remember_chain(home, f"{proxy.url}/{name}")
            members.start(index)
        first = max(members.certified(index, 1)["round"] for index in range(len(MEMBERS)))

        stopped_at = block_number(chain)
        members.nodes[1].kill()
        for _ in range(PAUSE_BLOCKS // 100):
            chain.call("anvil_mine", hex(100), "0x0")
        proxy.forget()
        members.start(1).expect(lambda line: line["event"] == "started")
        write_tables(tmp_path, MEMBERS, days=130)
        second = members.certified(1, first + 1)
        ranges = [asked for (asked,) in proxy.asked("eth_getLogs", MEMBERS[1]) if "fromBlock" in asked]
        assert min(int(asked["fromBlock"], 16) for asked in ranges) > stopped_at - 20, "it read all again"

        server = _server(stack, members, f"{proxy.url}/serve")
        page = f"{server.expect(lambda line: 'url' in line)['url']}/v1/federations/{members.contract}"
        until(
            lambda: httpx.get(f"{page}/rounds/{second['round']}", timeout=PATIENCE).status_code == 200,
            pause=0.2,
        )
        for caller, calls in _idle_calls(chain, proxy).items():
            record_property(f"calls of {caller} in {IDLE_BLOCKS} blocks", calls)
            assert 0 < calls <= 2 * IDLE_BLOCKS, (caller, proxy.calls(caller))

        remember_chain(members.home(2), f"{proxy.url}/moved")
        until(lambda: proxy.calls("moved")["eth_getBlockByNumber"] > 2, pause=0.2)
        assert [node.process.poll() for node in members.nodes.values()] == [None] * len(MEMBERS)
        members.close()

        bundle, endpoint = tmp_path / "bundle.zip", ("--rpc", f"{proxy.url}/audit", "--json")
        ended = called("audit", "export", "--dir", str(members.home(1)), "-o", str(bundle), *endpoint)
        assert ended.code == 0, ended.err
        assert json.loads(ended.out)["rounds"] >= 2
        genesis = json.loads(members.file.read_text())["genesis_transcript"]
        ended = called("audit", "verify", str(bundle), "--genesis", genesis, *endpoint)
        assert ended.code == 0, ended.out
        assert {step["status"] for step in json.loads(ended.out)["steps"]} == {"PASS"}
        assert refusal(bundle) is None
        assert all(proxy.odd[habit] for habit in ("log_range", "busy_every", "lag_every")), proxy.odd


def _server(stack: ExitStack, members: Federation, url: str) -> Running:
    remember_chain(members.home(2), url)
    server = Running(*PROGRAM, "serve", "--dir", str(members.home(2)), "--port", "0", "--json")
    stack.callback(server.end)
    return server


def _idle_calls(chain: JsonRpc, proxy: Provider) -> dict[str, int]:
    """Return the calls of each node and of the server in IDLE_BLOCKS blocks, refused ones too."""
    start = block_number(chain) + 20  # the round's last messages have come
    until(lambda: block_number(chain) >= start, pause=0.2)
    proxy.forget()
    until(lambda: block_number(chain) >= start + IDLE_BLOCKS, pause=0.2)
    return {caller: proxy.calls(caller).total() for caller in (*MEMBERS, "serve")}
