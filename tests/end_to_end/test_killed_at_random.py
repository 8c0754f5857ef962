"""Five nodes and their chain are killed at random moments, and two nodes stand still for a while.

Whoever was killed is started again by the same command within a second, and may be killed before it is
ready. What a node or the API has once called certified must be in the history at the end, with the same
hashes.
"""

from __future__ import annotations

import json
import random
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import httpx
import pytest
from support.forecast.daily_series import NAMES
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Federation, Running, called, federation
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE

from ledgerfed.errors import NotFoundError
from ledgerfed.node.runtime.storage.member_record import remembered

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]

SEED = 13
NODES, CHAIN = range(5), 5
ROWS, KILLS_IN_A_ROW, ROWS_WITH_A_PAUSE = 10, 3, (3, 7)
"""After each row of kills a new round must be certified by all."""
HASHES = {"model": "model_hash", "manifest": "manifest_hash", "transcript": "transcript"}
"""What the API says of a round, and what an audit calls it."""


class Acknowledged:
    """The rounds that somebody has called certified, each with the hashes that were named of it."""

    def __init__(self) -> None:
        self.rounds: dict[int, dict[str, str]] = {}

    def add(self, number: int, **hashes: str) -> None:
        known = self.rounds.setdefault(number, {})
        for name, value in hashes.items():
            assert known.setdefault(name, value) == value, f"round {number} had another {name} before"


class Processes:
    """The nodes of a federation and its chain; every run's output is kept."""

    def __init__(self, members: Federation, start_chain: Callable[[], Running]) -> None:
        self.members = members
        self.acknowledged = Acknowledged()
        self._start_chain = start_chain
        self._runs: dict[int, list[Running]] = {}

    def start(self, who: int) -> Running:
        run = self._start_chain() if who == CHAIN else self.members.start(who)
        self._runs.setdefault(who, []).append(run)
        return run

    def kill(self, who: int) -> None:
        """Kill a process, which must have run until then."""
        self._runs[who][-1].kill()
        if who != CHAIN:
            self._remember(who)

    def signal(self, who: int, how: signal.Signals) -> None:
        self._runs[who][-1].process.send_signal(how)

    def close(self) -> None:
        """Kill what still runs."""
        for runs in self._runs.values():
            runs[-1].end(signal.SIGKILL)

    def said(self) -> Iterator[dict[str, Any]]:
        """Yield all that nodes have said."""
        for who in NODES:
            for run in self._runs[who]:
                yield from tuple(run.said)

    def certified(self) -> set[int]:
        """Return the rounds that nodes have called certified."""
        return {line["round"] for line in self.said() if line["event"] == "certified"}

    def await_new_round(self, *nodes: int) -> None:
        """Return when these nodes hold a round that no node has called certified before."""
        new = max(self.certified(), default=0) + 1
        for index in nodes:
            self.members.certified(index, new)

    def _remember(self, index: int) -> None:
        """Note the newest round and model that a node's directory names."""
        try:
            data = remembered(self.members.home(index))
        except NotFoundError:  # it was killed before it had written anything
            return
        if data.round is not None and data.model is not None:
            self.acknowledged.add(data.round, model=data.model)


@pytest.mark.threat("K1-K8")
def test_rounds_go_on_while_nodes_and_chain_are_killed_and_no_certified_round_is_lost(tmp_path: Path) -> None:
    chance, port = random.Random(SEED), reserved_port()
    url = f"http://127.0.0.1:{port}"

    def start_chain() -> Running:
        place = ("--dir", str(tmp_path / "chain"), "--port", str(port), "--block-time", "0.3", "--json")
        return Running(*PROGRAM, "devnet", *place)

    with ExitStack() as stack:
        members = stack.enter_context(federation(url, tmp_path, NAMES[: len(NODES)]))
        processes = Processes(members, start_chain)
        stack.callback(processes.close)
        processes.start(CHAIN).expect(lambda line: "url" in line)
        members.found(block_seconds=0.4)
        for index in NODES:
            processes.start(index)
        processes.await_new_round(*NODES)
        place = ("--dir", str(members.home(0)), "--rpc", url, "--port", "0", "--json")
        api = Running(*PROGRAM, "serve", *place)
        stack.callback(api.end, signal.SIGKILL)
        served = api.expect(lambda line: "url" in line)["url"]

        for row in range(ROWS):
            for _ in range(KILLS_IN_A_ROW):
                time.sleep(chance.uniform(0, 3))
                victim = chance.choice((*NODES, CHAIN))
                processes.kill(victim)
                time.sleep(chance.uniform(0, 1))
                processes.start(victim)
            if row in ROWS_WITH_A_PAUSE:
                still = chance.choice(NODES)
                processes.signal(still, signal.SIGSTOP)
                processes.await_new_round(*(index for index in NODES if index != still))
                processes.signal(still, signal.SIGCONT)
            processes.await_new_round(*NODES)
            _ask(f"{served}/v1/federations/{members.contract}/rounds", processes.acknowledged)
        assert api.end() in (0, 130)

        certified = processes.certified()
        for line in processes.said():
            assert "challenge" not in f"{line['event']} {line.get('detail')}", "somebody broke its word"
        audited = _audited(members, url)
        assert audited["disputes"] == []
        history = {r["number"]: r for r in audited["rounds"] if r["phase"] == "certified"}
        assert certified <= set(history)
        for number, hashes in processes.acknowledged.rounds.items():
            assert hashes == {name: history[number][HASHES[name]] for name in hashes}


def _ask(rounds: str, acknowledged: Acknowledged) -> None:
    """Take note of what the API calls certified."""
    answer = httpx.get(rounds, params={"limit": 100}, timeout=PATIENCE)
    assert answer.status_code == 200, answer.text
    for found in answer.json()["items"]:
        if found["phase"] == "CERTIFIED":
            hashes = {name: found[name] for name in HASHES}
            acknowledged.add(found["number"], **hashes)


def _audited(members: Federation, url: str) -> dict[str, Any]:
    """Return what an audit finds in a bundle that a member exports."""
    bundle, genesis = members.directory / "bundle.zip", json.loads(members.file.read_text())
    exported = called(
        "audit", "export", "--dir", str(members.home(0)), "--rpc", url, "-o", str(bundle), "--json"
    )
    assert exported.code == 0, exported.err
    known = ("--genesis", genesis["genesis_transcript"], "--transcript", exported.document["transcript"])
    verified = called("audit", "verify", str(bundle), *known, "--json")
    assert verified.code == 0, verified.out
    return verified.document
