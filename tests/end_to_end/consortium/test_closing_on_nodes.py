"""Real nodes close studies: final bundles, a leaver's shorter one, erasing, and exports without a node."""

import json
import zipfile

import pytest
from support.federations import consortium
from support.harness.node_processes import write_tables
from support.harness.waiting import until
from support.histories.second_verifier import verify_bundle
from support.statistics import generated_studies as studies

from ledgerfed.node.runtime.storage.directory import founded
from ledgerfed.node.runtime.studies.ending.final_bundle import FINAL

pytestmark = [pytest.mark.integration, pytest.mark.slow]
ALL = "north", "south", "west"
STAYING = ALL[:2]
KEPT = {"proposal.json", "signed", "study.lock"}


def close(sites, name, study, *words):
    return json.loads(sites.done(name, "study", "close", study, *words, "--json"))


def verified(path):
    report = verify_bundle(path)
    assert report.passed, report.verdict
    return report


def certified(report):
    return sum(one.phase == "certified" for one in report.rounds)


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with consortium.running(tmp_path_factory.mktemp("nodes"), ALL) as sites:
        yield sites


def troubles(sites):
    return [
        line for node in sites.nodes.values() for line in node.said if line["event"] in ("trouble", "failed")
    ]


def test_a_quorum_closes_a_study_and_a_leavers_bundle_ends_where_it_left(nodes):
    studies.start(nodes, "riders", "forecast", ALL, least=2, privacy="open")
    studies.reaches(nodes, "riders", "running", ALL, certified=1)
    nodes.done("west", "study", "leave", "riders", "--reason", "no staff")
    before = studies.reaches(nodes, "riders", "left", ["west"])["west"].certified
    write_tables(nodes.root / "tables" / "riders", ALL, days=130)
    studies.reaches(nodes, "riders", "running", STAYING, certified=before + 1)
    left = close(nodes, "west", "riders")
    assert (left["state"], left["final"]["rounds"]) == ("closed here", before)
    assert left["final"]["lacking"] is not None
    assert certified(verified(nodes.record("west", "riders").folder / FINAL)) == before

    assert close(nodes, "south", "riders")["state"] == "voted"
    until(lambda: nodes.record("north", "riders").closers, "north to hear south's vote")
    assert close(nodes, "north", "riders")["state"] == "closed"
    nodes.hear("south", "final bundle", "riders")
    whole = verified(nodes.record("south", "riders").folder / FINAL)
    assert certified(whole) > before
    assert sorted(act.did for act in whole.charter.acts[4:]) == ["left", *["voted to close"] * 2]
    assert nodes.done("south", "forecast", "--study", "riders")
    assert not troubles(nodes)


def test_a_study_that_is_erased_under_a_running_node_stays_erased(nodes):
    studies.start(nodes, "line", "statistics", ALL, privacy="open")
    studies.reaches(nodes, "line", "finished", ALL, certified=1)
    folder, copy = nodes.record("west", "line").folder, nodes.root / "line.zip"
    assert "ledgerfed.sqlite" in close(nodes, "west", "line", "--erase", "--yes", "-o", copy)["erased"]
    assert verified(copy).study is not None
    assert not troubles(nodes)
    nodes.nodes["west"].end()
    nodes.start("west")
    nodes.hear("west", "started")
    assert close(nodes, "south", "line")["state"] == "closed here"
    until(lambda: len(nodes.record("west", "line").closers) == 2, "west to hear south's vote")
    assert {path.name for path in folder.iterdir()} == KEPT
    assert (nodes.root / "tables" / "line" / "west.csv").exists()
    assert "line" in nodes.done("south", "results", "--study", "line")
    assert not troubles(nodes)


def test_stopped_nodes_export_a_study_without_a_trace_of_another(nodes):
    """It needs the studies of the tests above."""
    for node in nodes.nodes.values():
        node.end()
    other = founded(nodes.record("north", "riders").folder)
    for name in ("south", "north"):  # from a copy of the chain, then from the host's
        nodes.done(name, "audit", "export", "--study", "line", "-o", path := nodes.root / f"{name}.zip")
        assert certified(verified(path)) == certified(verified(nodes.root / "line.zip"))
        with zipfile.ZipFile(path) as archive:
            held = b"".join(map(archive.read, archive.namelist()))
        for foreign in (other.federation.contract, other.config.charter):
            assert foreign not in held
            assert foreign.hex().encode() not in held
        assert b"riders" not in held
    nodes.done("north", "audit", "export", "--study", "consortium", "-o", nodes.root / "members.zip")
    assert verified(nodes.root / "members.zip").personal_data.holds == "members"
