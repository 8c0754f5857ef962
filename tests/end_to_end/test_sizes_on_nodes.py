"""On real nodes, stated sizes bound the claims of founders and newcomers, and only a quorum exempts."""

# ruff: noqa: F811
import re
from pathlib import Path

import pytest
from end_to_end.test_networks_on_nodes import Nodes, done, nodes, refusal, settle, tiny  # noqa: F401
from support.federations.consortium import running
from support.federations.founding_settings import let_founder_own
from support.histories.second_verifier import refusal as second_refusal

from ledgerfed.node.runtime.storage.directory import require_founded

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1500)]


@pytest.fixture(autouse=True)
def sized_clients(nodes: Nodes) -> None:
    clients = Path("clients.py")
    clients.write_text(f"{clients.read_text()}from support.network.sized_clients import *\n")


def require_replayed() -> None:
    assert "without a vote" not in done("audit verify bundle.zip --details")
    assert second_refusal(Path("bundle.zip")) is None


def test_sizes_bound_founders_and_newcomers_and_a_quorum_exempts(nodes: Nodes) -> None:
    done(f"init {tiny(0, 'Counting')} --option rows=600 --size 480 --privacy open")
    settle(member="north")
    let_founder_own()
    nodes.found({"south": tiny(1, "Counting"), "east": tiny(2, "Counting"), "west": tiny(3)})
    nodes.hear("south", "size", "^you state the size 60,")
    nodes.hear("west", "note", "will stand for your size.*--size N")
    nodes.hear("south", "sizes", r"^north 480 \(80 %\); south 60 \(10 %\); east 60 \(10 %\)$")
    nodes.hear("south", "sizes", "^no size is agreed for west")
    nodes.hear("south", "sizes", "^north has the agreed size 480: .*backdoor.*checked like any other")
    nodes.hear("south", "sizes", "^of north's claim, 480 of 600 examples counted")
    assert "north 480 (80 %)" in done("status --dir west")

    assert "there are north, south" in refusal("config propose --exempt nobody")
    vote = "config propose --exempt north --size north=300"
    assert re.search(r"gets the size 300.*--exempt north: .*ruin the model.*: 1 of 3 votes", done(vote))
    nodes.hear("south", "motion", "ruin the model")
    assert require_founded(Path("south")).config.training.exempt == ()
    for voter in ("south", "east"):
        done(f"{vote} --dir {voter}")
    nodes.hear("west", "sizes", "^north is exempt")
    nodes.hear("north", "members", "^epoch 1")

    nodes.join("late", f"{tiny(4)} --size 40")
    nodes.hear("late", "warning", "^member 0 is exempt")
    nodes.hear("late", "asked")
    done("approve late --yes")
    nodes.hear("north", "carried", "late gets the size 40")
    nodes.hear("west", "sizes", "claim, 40 of 60 examples counted")
    for command in ("config show", "status"):
        assert re.search(r"(?s)late 40 \(9 %\).*north is exempt", done(f"{command} --dir late"))

    for voter in ("south", "east", "west", "late"):
        done(f"config propose --no-exempt north --dir {voter}")
    nodes.hear("south", "members", "^epoch 3")
    assert require_founded(Path("south")).config.training.exempt == ()
    done("audit export --dir south -o bundle.zip")
    nodes.stop()
    require_replayed()


@pytest.mark.parametrize("partners", [("south", "east"), ("south", "east", "west")])
def test_a_new_key_is_exempt_only_by_a_quorum(nodes: Nodes, partners: tuple[str, ...]) -> None:
    done(f"init {tiny(0, 'Refitting')} --members {len(partners) + 1} --privacy open")
    settle(member="north", commit_seconds=15, score_seconds=20, certify_seconds=20)  # one round must time out
    nodes.found({name: tiny(seed, "Refitting") for seed, name in enumerate(partners, 1)})
    for name in nodes:
        nodes.hear(name, "certified")
    assert "1 of 3 votes" in done("config propose --scoring-loss plain")
    for home in ("ledgerfed-node", "south", "east"):
        done(f"config propose --exempt east --dir {home}")
    for name in nodes:
        nodes.hear(name, "members", "^epoch 1")
    nodes.pop("east").end()

    line = done("invite east --new-key").removeprefix("ledgerfed ")
    nodes.start("renewed", f"{line} {tiny(2, 'Refitting')}")
    nodes.hear("renewed", "asked")
    votes = done("approve east --yes")
    has_quorum = "west" in partners
    if has_quorum:
        assert re.search(r"is exempt too.*1 of 3 votes", votes)
        for voter in ("south", "west"):
            done(f"approve east --yes --dir {voter}")
    nodes.hear("south", "members", "^epoch 2")
    nodes.hear("renewed", "certified", anew=True)
    for home in ("south", "renewed"):
        assert ("east is exempt" in done(f"config show --dir {home}")) == has_quorum
    done("audit export --dir south -o bundle.zip")
    nodes.stop()
    require_replayed()


def test_a_study_starts_with_the_approved_sizes_and_votes_on_its_scoring(tmp_path: Path) -> None:
    with running(tmp_path, ("north", "south", "east")) as sites:
        client = f"{tiny(0, 'Refitting')} --option rows=480"
        done(f"study propose net {client} --privacy open --purpose Try --dir north")
        for seed, name in enumerate(("south", "east"), 1):
            sites.hear(name, "proposed", "net")
            done(f"study approve net {tiny(seed, 'Refitting')} --yes --dir {name}")
        for name in sites.names:
            sites.hear(name, "certified", "net")
            votes = done(f"config propose --exempt north --scoring-loss plain --study net --dir {name}")
            assert "the default is --rule centered-clipping" in votes
        sites.hear("east", "members", "net")
        Nodes(sites.nodes).hear("east", "certified", anew=True)
        assert re.search(r"(?s)north 480 \(80 %\).*north is exempt", done("study show net --dir east"))
        done("audit export --study net --dir east -o bundle.zip")
    require_replayed()
