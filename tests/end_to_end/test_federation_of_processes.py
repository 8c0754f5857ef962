"""Found, run, kill, serve, export and verify a federation of processes on two chains, by URL alone."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import httpx
import pytest
from support.chain.anvil_process import running_anvil
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called, federation, running_devnet
from support.harness.waiting import PATIENCE, until

from chain_devnet import DevnetServer
from ledgerfed.ledger.chain import block_number, mine_towards
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import read_federation_file

pytestmark = pytest.mark.slow

BLOCK_TIME = 0.3
CHAINS = {
    "devnet": lambda: running_devnet(BLOCK_TIME),
    "anvil": lambda: running_anvil("--block-time", str(BLOCK_TIME)),
}


@pytest.fixture(params=[pytest.param("devnet", marks=pytest.mark.ci), "anvil"])
def chain_url(request: pytest.FixtureRequest) -> Iterator[str]:
    with CHAINS[request.param]() as url:
        yield url


def test_a_federation_certifies_while_one_node_is_killed_and_its_history_is_verified(
    chain_url: str, tmp_path: Path
) -> None:
    with federation(chain_url, tmp_path) as members:
        members.found()
        for index in range(4):
            members.start(index)
        victim = members.nodes[2]
        victim.expect(lambda line: line["event"] == "score")
        victim.kill()
        members.start(2)
        first = members.certified(0, 1)["round"]
        assert {members.certified(index, first)["round"] for index in range(4)} == {first}
        # what it lost by dying it has again: it takes part like anybody else
        second = members.nodes[2].expect(
            lambda line: line.get("round", 0) > first and line["detail"] == "4 admitted"
        )["round"]

        codes = [members.nodes[index].end() for index in (0, 2, 3)]
        rounds = _served_rounds(members.home(1), chain_url, members.contract, second)
        certified = [r["number"] for r in rounds if r["phase"] == "CERTIFIED"]
        assert {first, second} <= set(certified)
        assert [*codes, members.nodes[1].end()] == [130] * 4
    _verify(members.home(3), chain_url, json.loads(members.file.read_text()), rounds)


@contextmanager
def _blocks(url: str) -> Iterator[threading.Event]:
    """Let a chain make blocks while the event is set; how long processes take to start costs none then."""
    chain, going, over = JsonRpc(url), threading.Event(), threading.Event()

    def mine() -> None:
        while not over.wait(BLOCK_TIME):
            if going.is_set():
                chain.call("evm_mine")

    going.set()
    miner = threading.Thread(target=mine)
    miner.start()
    try:
        yield going
    finally:
        over.set()
        miner.join()


@pytest.mark.ci
def test_a_round_is_certified_although_all_nodes_were_killed_in_the_middle_of_it(tmp_path: Path) -> None:
    """They start so late in the window that nodes which had run all the time would wait for nobody."""
    with (
        DevnetServer() as devnet,
        federation(devnet.url, tmp_path) as members,
        _blocks(devnet.url) as going,
    ):
        members.found(block_seconds=0.13)
        window = read_federation_file(members.file).config.windows.score
        for index in range(4):
            members.start(index)
        under_way = members.nodes[0].expect(lambda line: line["event"] == "open")["round"]
        going.clear()
        for node in members.nodes.values():
            node.process.kill()
        chain = JsonRpc(devnet.url)
        mine_towards(chain, block_number(chain) + window // 4)
        for index in range(4):
            members.nodes[index].kill()
            members.start(index)
        for node in members.nodes.values():
            node.expect(lambda line: line["event"] == "started")
        going.set()
        for index in range(4):
            done = members.certified(index, under_way)
            assert (done["round"], done["detail"]) == (under_way, "4 admitted")


def _served_rounds(home: Path, url: str, contract: str, last: int) -> list[dict[str, object]]:
    """What the API says of the rounds, oldest first, while the node of the directory runs."""
    arguments = ("--dir", str(home), "--rpc", url, "--port", "0", "--json")
    server = Running(*PROGRAM, "serve", *arguments)
    try:
        base = f"{server.expect(lambda line: 'url' in line)['url']}/v1/federations/{contract}"

        def has_model() -> bool:
            answer = httpx.get(f"{base}/rounds/{last}", timeout=PATIENCE)
            return answer.status_code == 200 and answer.json()["round"].get("model")

        until(has_model, needs=[server.process], pause=0.1)
        found = httpx.get(f"{base}/rounds", timeout=PATIENCE).json()["items"]
        return sorted(found, key=lambda r: r["number"])
    finally:
        assert server.end() in (0, 130)


def _verify(home: Path, url: str, file: dict[str, object], rounds: list[dict[str, object]]) -> None:
    bundle = home / "bundle.zip"
    exported = called("audit", "export", "--dir", str(home), "--rpc", url, "-o", str(bundle), "--json")
    assert exported.code == 0, exported.err
    genesis = str(file["genesis_transcript"])
    known = ("--genesis", genesis, "--transcript", exported.document["transcript"])
    verified = called("audit", "verify", str(bundle), *known, "--json")
    assert verified.code == 0, verified.out
    models = {r["number"]: r["model_hash"] for r in verified.document["rounds"]}
    served = {r["number"]: r["model"] for r in rounds if r["phase"] == "CERTIFIED"}
    assert served == {number: models[number] for number in served}
