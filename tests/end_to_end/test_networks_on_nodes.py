"""Node processes train numpy clients while a client hangs, a node is killed, and members and rules change."""

from __future__ import annotations

import json
import re
import signal
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called
from support.harness.ports import reserved_port
from support.histories.second_verifier import refusal as second_refusal
from support.network.networks import accuracy, generated

import ledgerfed as lf
from ledgerfed.data.safetensors import read_stored
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.store.chain_place import OWN_CHAIN
from ledgerfed.tasks.network.member import open_network

SECONDS = 300
TESTS = Path(__file__).parents[1]
PARTNERS = ("south", "east", "west")

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1500)]


def done(line: str) -> str:
    ended = called(*line.split())
    assert ended.code == 0, ended.err
    return ended.out


def refusal(line: str) -> str:
    ended = called(*line.split())
    *_, last = ended.err.splitlines()
    assert (ended.code in (2, 4), last.startswith("ledgerfed: ")) == (True, True), ended.err
    return last


def settle(**settings: object) -> None:
    file = Path("federation.toml")
    for name, value in settings.items():
        text, count = re.subn(rf"(?m)^{name} = .*", f"{name} = {json.dumps(value)}", file.read_text())
        assert count == 1, name
        file.write_text(text)


class Nodes(dict[str, Running]):
    """The processes by member; the founder is "north", in the default directory."""

    def start(self, name: str, line: str) -> None:
        home = "ledgerfed-node" if name == "north" else name
        self[name] = Running(*PROGRAM, *line.split(), "--dir", home, "--poll", "0.3", "--json")

    def join(self, name: str, options: str) -> None:
        self.start(name, f"{done(f'invite {name}').removeprefix('ledgerfed ')} {options}")

    def found(self, options: dict[str, str]) -> None:
        self.start("north", "up")
        for name, own in options.items():
            self.join(name, own)
        for name in options:
            self.hear(name, "asked")
        done(f"approve {' '.join(options)} --yes")

    def hear(self, name: str, event: str, words: str = "", *, anew: bool = False) -> dict:
        node = self[name]
        return node.expect(
            lambda line: line["event"] == event and re.search(words, line["detail"]) is not None,
            SECONDS,
            len(node.said) * anew,
        )

    def stop(self) -> None:
        for node in reversed(self.values()):
            node.end()
            assert "Traceback" not in "".join(node.errors)


@pytest.fixture
def nodes(tmp_path, monkeypatch) -> Iterator[Nodes]:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    source = f"import sys\nsys.path.insert(0, {str(TESTS)!r})\nfrom support.network.node_clients import *\n"
    Path("clients.py").write_text(source)
    running = Nodes()
    yield running
    for node in running.values():
        node.end(signal.SIGKILL)


def tiny(seed: int, name: str = "TinyClient") -> str:
    return f"--client clients.py:{name} --option seed={seed}"


def verified(home: str) -> None:
    done(f"audit export --dir {home} -o bundle.zip")
    assert "VERIFIED: " in done("audit verify bundle.zip")


@pytest.mark.ci
def test_rounds_go_on_through_a_hang_a_kill_a_newcomer_and_new_rules(nodes: Nodes, monkeypatch) -> None:
    done(f"init {tiny(0)} --top-k 0.5 --privacy open")
    west = f"{tiny(3, 'HangsOnRequest')} --time-limit 5"
    nodes.found({"south": tiny(1), "east": tiny(2), "west": west})
    nodes.hear("south", "round", "^4 members trained together")
    assert "accuracy" in nodes.hear("south", "loss")["detail"]

    Path("hang").touch()
    nodes.hear("west", "sit out", "took more than 5 s")
    nodes.hear("south", "round", "^without west", anew=True)
    Path("hang").unlink()
    nodes.hear("south", "round", "^4 members trained together", anew=True)

    done("backup east.backup --dir east --no-passphrase")
    nodes["east"].kill()
    nodes.hear("south", "round", "^without east", anew=True)
    here, joined = Path.cwd(), Path("east/joined.json").read_bytes()
    assert "has no 'Typo'" in refusal("up --dir east --client clients.py:Typo")
    assert Path("east/joined.json").read_bytes() == joined
    with monkeypatch.context() as elsewhere:  # the client's relative path was resolved when it joined
        elsewhere.chdir(here / "south")
        nodes["east"] = Running(*PROGRAM, "up", "--dir", str(here / "east"), "--json", "--option", "steps=2")
    nodes.hear("south", "round", "^4 members trained together", anew=True)

    line = done("invite late").removeprefix("ledgerfed ")
    assert "the shape [9, 3]" in refusal(f"{line} --dir late {tiny(4, 'Wider')}")
    assert not Path("late/key.json").exists()
    nodes.join("late", tiny(4))
    assert "reconstructed" in nodes.hear("late", "privacy")["detail"]
    nodes.hear("late", "asked")
    assert "has asked to join, and is not admitted yet" in refusal("status --dir late")
    nodes.hear("north", "partners", "`ledgerfed approve late` is your vote for it")
    nodes["late"].kill()
    assert "run its `ledgerfed join` line again" in refusal("up --dir late")
    nodes.join("late", tiny(4))
    nodes.hear("late", "asked")
    for voter in ("ledgerfed-node", "south", "east"):
        done(f"approve late --yes --dir {voter}")
    nodes.hear("late", "round", "^5 members trained together")

    for voter in ("ledgerfed-node", *PARTNERS):
        done(f"config propose --rule median --top-k 1 --bits 16 --dir {voter}")
    nodes.hear("late", "round", "trained together", anew=True)
    while open_network("late").manifests()[-1].aggregation.rule != "median":
        nodes.hear("late", "round", "trained together", anew=True)
    assert "top_k = 1.0, bits = 16" in done("config show --dir late")
    assert json.loads(done("status --dir late --json"))["task"] == "network"
    verified("late")
    nodes.stop()

    assert accuracy(np.concatenate([array.ravel() for array in lf.open("late").parameters()])) > 0.8
    last = json.loads(done("models --dir south --export south.safetensors --json"))["round"]
    assert (
        read_stored(Path("south.safetensors"))["0"].tolist() == lf.open("south").parameters(last)[0].tolist()
    )
    done("restore east.backup --dir restored")
    done("models --dir restored --export restored.safetensors")
    for command in ("forecast", "accuracy", "predict", "model"):
        assert "models --export" in refusal(f"{command} --dir south")
    assert "never written over" in refusal("models --dir south --export clients.py")


def test_fedadams_state_reaches_a_newcomer_and_a_restored_member_and_is_audited(nodes: Nodes) -> None:
    own = [tiny(seed, "NeedsProximalWeight") for seed in range(4)]
    done(f"init {own[0]} --members 3 --optimizer fedadam --proximal-mu 0.25 --privacy open")
    nodes.found({"south": own[1], "east": own[2]})
    nodes.hear("east", "round", "^3 members trained together")
    nodes.join("late", own[3])
    nodes.hear("late", "asked")
    done("approve late --yes")
    nodes.hear("late", "round", "^4 members trained together")

    done("backup east.backup --dir east --no-passphrase")
    nodes.pop("east").end()
    done("restore east.backup --dir restored")
    nodes.start("restored", "up")
    nodes.hear("restored", "round", "^4 members trained together")

    assert "its state is part of the model" in refusal("config propose --optimizer fedyogi")
    done("config propose --server-learning-rate 0.02")
    while "server_learning_rate = 0.02" not in done("config show --dir late"):
        nodes.hear("late", "round", "trained together", anew=True)
    nodes.hear("late", "round", "trained together", anew=True)
    done("audit export --dir late -o bundle.zip")
    nodes.stop()
    assert "server_learning_rate 0.02" in done(
        "audit verify bundle.zip --details --weights audited.safetensors"
    )
    assert second_refusal(Path("bundle.zip")) is None
    weights = read_stored(Path("audited.safetensors"))
    assert accuracy(np.concatenate([weights[name].ravel() for name in "01"])) > 0.8


def test_neighbours_on_a_ring_gossip_between_rounds(nodes: Nodes) -> None:
    done(f"init {tiny(0)} --gossip-steps 2 --privacy open")
    settle(topology="ring")
    nodes.found({name: tiny(seed) for seed, name in enumerate(PARTNERS, 1)})
    assert "no audit covers" in nodes.hear("east", "privacy")["detail"]
    nodes.hear("east", "gossip", "averaged with 2, 2 of 2 neighbours")
    nodes.hear("east", "round", "^4 members trained together", anew=True)
    assert require_founded(Path("east")).config.training.gossip_steps == 2
    verified("east")
    nodes.stop()


def test_four_architectures_distil_on_a_public_set_while_the_chain_moves(nodes: Nodes) -> None:
    public, labels = generated(77, 90)
    np.save("public.npy", public)
    np.save("other.npy", public[1:])

    def own(seed: int, file: str = "public.npy") -> str:
        return f"{tiny(seed, 'Distilling')} --option width={10 + 2 * seed} --public {file}"

    done(f"init {own(0)} --privacy open")
    partners = {name: own(seed) for seed, name in enumerate(PARTNERS, 1)}
    nodes.found(partners | {"south": f"{own(1)} --listen 127.0.0.1:{reserved_port()}"})
    line = done("invite late").removeprefix("ledgerfed ")
    assert "get a copy of the founder's file" in refusal(f"{line} --dir late {own(4, 'other.npy')}")
    nodes["west"].expect(lambda line: line["event"] == "round" and line["round"] >= 3, SECONDS)
    for home in PARTNERS:
        done(f"chain move south --dir {home}" + f" --listen 127.0.0.1:{reserved_port()}" * (home == "south"))
    nodes.hear("west", "started", anew=True)
    nodes.hear("west", "round", "trained together", anew=True)
    assert Path("south", OWN_CHAIN).exists()
    verified("west")
    nodes.stop()
    (predictions,) = lf.open("west").parameters()
    assert (predictions.argmax(axis=1) == labels).mean() > 0.75
    assert read_stored(lf.open("west").own_model)["0"].shape == (16, 3)
