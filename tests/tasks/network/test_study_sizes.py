"""A network study takes each size from its member's client, and its scoring loss from the proposer's."""

import json
from pathlib import Path

import pytest
from support.federations.consortium import on_paper
from support.harness.node_processes import called

from ledgerfed.membership.studies.genesis import configuration_for, configuration_of, planned_configuration
from ledgerfed.protocol.small_federation import caveats, planned_caveats

pytestmark = pytest.mark.slow
TESTS = Path(__file__).parents[2]


@pytest.fixture
def sites(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    source = f"import sys\nsys.path.insert(0, {str(TESTS)!r})\nfrom support.network.sized_clients import *\n"
    Path("clients.py").write_text(source)
    return on_paper(tmp_path)


def run(sites, member, line, client):
    if line.startswith("propose"):
        line += " --privacy open"
    ended = called(*f"study {line} --client clients.py:{client} --option seed=1 --dir {member}".split())
    assert ended.code == 0, ended.err
    sites.share()
    return " ".join((ended.out + ended.err).split())


def test_each_approval_signs_and_shows_a_size(sites):
    assert "you state the size 840" in run(
        sites, "north", "propose net --purpose Try --option rows=840", "Counting"
    )
    assert "north 840 (93 %); south 60 (7 %)" in run(sites, "south", "approve net --yes", "Counting")
    assert "you state the size 100" in run(sites, "east", "approve net --yes --size 100", "Counting")
    assert "will stand for your size" in run(sites, "west", "approve net --yes", "TinyClient")

    shares, unstated, _giant = json.loads(sites.done("north", "study", "show", "net", "--json"))["sizes"]
    assert shares == "north 840 (84 %); south 60 (6 %); east 100 (10 %)"
    assert unstated.startswith("no size is agreed for west (--size)")
    assert shares in sites.done("west", "study", "show", "net")
    record = sites.record("north", "net")
    assert configuration_of(record.possible_charter(record.invited)).training.sizes == (840, 60, 100, 0)


def test_a_network_claims_neither_a_score_of_each_update_nor_a_hiding_sum(sites):
    run(sites, "north", "propose net --purpose Try", "Refitting")
    assert "scores of some or all updates" in sites.done("north", "study", "show", "net", "--json")
    (caveat,) = caveats(configuration_for(sites.record("north", "net").proposal, 3))
    assert caveat.startswith("no fault is tolerated")
    assert planned_caveats(3, is_open=True) == (caveat,)


def test_a_successors_loss_and_default_rule_follow_from_its_proposers_client(sites):
    for line, client, expected in [
        ("a", "Refitting", ("refitted", "mean")),
        ("b --from a", "Counting", ("plain", "centered-clipping")),
        ("c --from b", "Refitting", ("refitted", "mean")),
        ("d --from c --scoring-loss plain --rule median", "Refitting", ("plain", "median")),
        ("e --from d", "Refitting", ("refitted", "median")),
    ]:
        run(sites, "north", f"propose {line} --purpose Try", client)
        config = planned_configuration(sites.record("north", line[0]).proposal)
        assert (config.training.scoring_loss, config.aggregation.rule) == expected, line
