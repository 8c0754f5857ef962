"""Studies run side by side in real nodes: one fails, members leave, and the others go on.

The tests share one consortium, and each goes on from the one before. North runs the chain.
"""

import signal
import sys
from dataclasses import replace

import pytest
from support.federations import consortium, recorded_nodes
from support.federations.study_secrecy import assert_unread
from support.harness.node_processes import write_tables
from support.harness.waiting import until
from support.statistics import generated_studies as studies

from ledgerfed.ledger.chain import block_number
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import write_federation_file
from ledgerfed.node.runtime.health.standing import read_sight
from ledgerfed.node.runtime.storage.directory import founded, remember, remembered
from ledgerfed.node.runtime.studies.proposals.answering import answer_study
from ledgerfed.protocol.charter import Stance
from ledgerfed.store.chain_place import remembered_chain

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1200)]
ALL = consortium.NAMES
PARTNERS = ALL[1:]


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    """Four nodes with three studies: `line` without north, which has declined it, `riders` and `deaths`."""
    root = tmp_path_factory.mktemp("nodes")
    (root / "records").mkdir()
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(recorded_nodes.RECORDS, str(root / "records"))
        patch.setattr(consortium, "PROGRAM", (sys.executable, "-P", recorded_nodes.__file__))
        with consortium.running(root) as sites:
            studies.propose(sites, "line", "statistics", PARTNERS, least=2, invited=ALL)
            answer_study(sites.home("north"), "line", Stance.DECLINE)
            studies.approve(sites, "line", "statistics", PARTNERS[1:])
            studies.start(sites, "riders", "forecast", ALL, least=3)
            studies.start(sites, "deaths", "risk", ALL, least=2, privacy="open")
            studies.reaches(sites, "line", "finished", PARTNERS, certified=1)
            studies.await_ends(sites, {"riders": "forecast", "deaths": "risk"})
            yield sites


def folder(sites, name, study):
    return sites.home(name) / "studies" / study


def await_members(sites, study, members):
    def found():
        return {name: [*founded(folder(sites, name, study)).places] for name in members}

    until(
        lambda: all(places == [*members] for places in found().values()),
        lambda: f"{study} to have {members}: {found()} {sites.nodes[members[0]].last_words()}",
        seconds=studies.SECONDS,
    )


def add_rows(sites, study, members, days):
    write_tables(sites.root / "tables" / study, members, days)


def said(sites, name, event, study, after=0):
    lines = sites.nodes[name].said[after:]
    return [line for line in lines if (line["event"], line.get("study")) == (event, study)]


def test_studies_of_three_tasks_run_at_once_and_name_themselves(nodes):
    started = nodes.hear("west", "started", "line")
    assert started["detail"].startswith("line: west is in the federation 0x")
    assert " of 3 members" in started["detail"]
    assert started["node"] == 2
    lines = [line for node in nodes.nodes.values() for line in node.said]
    assert {line.get("study") for line in lines if line["event"] == "certified"} == {
        "line",
        "riders",
        "deaths",
    }
    assert not [line for line in lines if line["event"] in ("trouble", "failed")]


@pytest.mark.threat("E1")
def test_the_member_that_declined_holds_none_of_the_studys_messages(nodes):
    assert studies.condition(nodes, "north", "line").state == "not here"
    assert {path.name for path in folder(nodes, "north", "line").iterdir()} == {"proposal.json", "signed"}
    assert_unread(nodes.root, "line", outsider=nodes.home("north"), member=nodes.home("east"))


def test_a_failing_study_stops_no_other_and_other_files_restart_it_alone(nodes):
    table, place = nodes.root / "tables" / "riders" / "west.csv", folder(nodes, "west", "riders")
    assert nodes.nodes["west"].end() == 130
    moved = table.rename(table.with_name("moved.csv"))
    (folder(nodes, "west", "deaths") / "ledgerfed.sqlite").rename(kept := nodes.root / "kept.sqlite")
    (folder(nodes, "west", "deaths") / "ledgerfed.sqlite").write_text("no database" * 100)
    nodes.start("west")
    assert "west.csv" in nodes.hear("west", "failed", "riders")["reason"]
    assert "west.csv" in studies.reaches(nodes, "riders", "failed", ["west"])["west"].reason
    assert "database" in studies.reaches(nodes, "deaths", "failed", ["west"])["west"].reason
    nodes.hear("west", "started", "line")

    kept.replace(folder(nodes, "west", "deaths") / "ledgerfed.sqlite")
    before = len(nodes.nodes["west"].said)
    startup = remembered(place)
    remember(place, replace(startup, source=replace(startup.source, place=str(moved))))
    studies.reaches(nodes, "riders", "running", ["west"])
    studies.reaches(nodes, "deaths", "finished", ["west"])
    assert not said(nodes, "west", "started", "line", before)
    assert len(said(nodes, "west", "failed", "riders")) == 1


def test_only_a_quorum_changes_a_study(nodes):
    file = founded(folder(nodes, "north", "deaths"))
    gates = replace(file.config.gates, max_payload_bytes=file.config.gates.max_payload_bytes + 1)
    amended = nodes.root / "amended.json"
    write_federation_file(amended, replace(file, configuration=replace(file.config, gates=gates)))
    nodes.done("north", "config", "propose", amended, "--study", "deaths")
    nodes.hear("east", "motion", "deaths")
    assert founded(folder(nodes, "north", "deaths")).config == file.config
    for name in ("south", "east"):
        nodes.done(name, "config", "propose", amended, "--study", "deaths")
    until(
        lambda: all(founded(folder(nodes, name, "deaths")).config != file.config for name in ALL),
        nodes.nodes["north"].last_words,
        seconds=studies.SECONDS,
    )


def test_a_leaver_is_removed_and_too_few_members_pause_the_study(nodes):
    before = studies.condition(nodes, "north", "riders").certified
    (nodes.root / "tables" / "riders" / "moved.csv").unlink()
    answer_study(nodes.home("west"), "riders", Stance.LEAVE)
    await_members(nodes, "riders", ALL[:3])
    studies.reaches(nodes, "riders", "left", ["west"])
    add_rows(nodes, "riders", ALL[:3], 130)
    studies.reaches(nodes, "riders", "running", ALL[:3], certified=before + 1)

    answer_study(nodes.home("east"), "riders", Stance.LEAVE)  # among three, its own vote is needed
    await_members(nodes, "riders", ALL[:2])
    studies.reaches(nodes, "riders", "left", ["east"])
    assert "approved for 3 members" in studies.reaches(nodes, "riders", "paused", ALL[:2])["south"].reason
    nodes.hear("south", "paused", "riders")
    for name in ("west", "east"):
        nodes.hear(name, "study left", "riders")
        troubles = said(nodes, name, "trouble", "riders")  # this test has moved and rewritten tables
        assert not [line for line in troubles if ".csv" not in line["detail"]]


def test_the_chain_stays_awake_for_a_study_without_its_host(nodes):
    studies.start(nodes, "pair", "forecast", ("south", "east"))
    studies.reaches(nodes, "pair", "running", ("south", "east"), certified=1)
    chain, heads = JsonRpc(remembered_chain(nodes.home("north"))), []
    until(
        lambda: heads.append(block_number(chain)) or (len(heads) > 8 and heads[-9] == heads[-1]),
        "the chain to rest",
        seconds=2 * studies.SECONDS,
        pause=1,
    )
    nodes.nodes["east"].process.send_signal(signal.SIGSTOP)  # so no transaction wakes the chain
    try:
        add_rows(nodes, "pair", ["south"], 130)
        add_rows(nodes, "riders", ALL[:2], 140)
        before = len(nodes.nodes["south"].said)
        until(
            lambda: block_number(chain) > heads[-1] + 60, "more blocks than at rest", seconds=studies.SECONDS
        )
    finally:
        nodes.nodes["east"].process.send_signal(signal.SIGCONT)
    assert not said(nodes, "south", "commit", "riders", before), "it is paused"


def test_a_member_removed_from_the_consortium_is_removed_from_its_studies(nodes):
    for name in ALL[:3]:
        nodes.done(name, "remove", "west")
    await_members(nodes, "deaths", ALL[:3])
    until(lambda: "west" not in founded(nodes.home("south")).places, seconds=studies.SECONDS)
    assert studies.condition(nodes, "south", "line").state == "finished"


def test_a_closed_study_stops(nodes):
    for name in ("south", "east"):
        answer_study(nodes.home(name), "pair", Stance.CLOSE)
    studies.reaches(nodes, "pair", "closed", ("south", "east"))
    until(lambda: not read_sight(folder(nodes, "south", "pair")).runs, seconds=studies.SECONDS)
    assert read_sight(folder(nodes, "south", "line")).runs
