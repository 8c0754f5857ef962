"""Members that were away get a study's evidence from real nodes at which it rests or is closed.

The tests share one consortium. North runs the chain, and west is away.
"""

import json
import shutil
from pathlib import Path

import pytest
from support.federations import consortium
from support.harness.command_line import ledgerfed
from support.harness.waiting import until
from support.histories.second_verifier import second_verifier, verify_bundle
from support.statistics import generated_studies as studies

import ledgerfed as lf
from ledgerfed.membership.ballot_box import BallotBox
from ledgerfed.membership.motions import Removal
from ledgerfed.node.runtime.studies.ending.final_bundle import FINAL, read_final_note

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]
ALL = consortium.NAMES
STAYING = ALL[:3]
TESTS = Path(__file__).parents[2]


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with consortium.running(tmp_path_factory.mktemp("nodes"), ALL) as sites:
        yield sites


def folder(sites, name, study):
    return sites.home(name) / "studies" / study


def final_bundle(sites, name, study, *, is_whole=True):
    def is_written():
        note = read_final_note(folder(sites, name, study))
        return note is not None and (note.lacking is None) == is_whole

    until(is_written, sites.nodes[name].last_words, seconds=studies.SECONDS)
    return folder(sites, name, study) / FINAL


def erase(sites, name, study, *words):
    return ledgerfed("study", "close", study, "--erase", *words, "--dir", str(sites.home(name)), timeout=200)


def troubles(sites):
    said = (line for node in sites.nodes.values() for line in node.said)
    return [line for line in said if line["event"] in ("trouble", "failed")]


def start_without_west(sites, study, approve):
    """West approves, and is away before the last approval starts the study."""
    for name in ALL[1:]:
        sites.hear(name, "proposed", study)
    approve("west")
    until(lambda: len(sites.record("north", study).answers) == 2, "west's approval", seconds=studies.SECONDS)
    sites.nodes["west"].end()
    for name in STAYING[1:]:
        approve(name)


def test_the_last_holder_completes_a_short_final_bundle_after_its_restart(nodes):
    studies.propose(nodes, "riders", "forecast", ALL, privacy="open")
    start_without_west(nodes, "riders", lambda name: studies.approve(nodes, "riders", "forecast", [name]))
    studies.reaches(nodes, "riders", "running", STAYING, certified=1)
    for name in STAYING:
        nodes.done(name, "study", "close", "riders")
    for name in STAYING:
        final_bundle(nodes, name, "riders")

    assert "Not known to have the evidence of 'riders': west." in erase(nodes, "north", "riders").err
    erased = erase(nodes, "north", "riders", "--yes", "--json")
    assert erased.document["without_evidence"] == ["west"]
    assert "Not known to have the evidence of 'riders': west." in erased.err
    study = lf.consortium(nodes.home("east")).studies["riders"]
    assert study.close(erase=True).without_evidence == ("north", "west")

    nodes.nodes["south"].end()
    nodes.start("west")
    short = final_bundle(nodes, "west", "riders", is_whole=False)
    assert "0 certified; INCOMPLETE: it lacks 1 certified round" in verify_bundle(short).verdict
    assert "INCOMPLETE: it lacks 1 certified round" in [*second_verifier().verify(short)][-1][1]

    nodes.start("south")
    whole = verify_bundle(final_bundle(nodes, "west", "riders"))
    assert (whole.passed, len(whole.manifests), whole.lacking_rounds) == (True, 1, ())
    assert lf.consortium(nodes.home("south")).studies["riders"].without_evidence() == ("north", "east")
    left = {path.name for path in folder(nodes, "north", "riders").iterdir()}
    assert left == {"proposal.json", "signed", "study.lock"}
    assert not troubles(nodes)


def test_a_member_gets_model_and_bundle_after_all_have_moved_and_closed_a_training(nodes):
    clients = nodes.root / "clients.py"
    clients.write_text(
        f"import sys\nsys.path.insert(0, {str(TESTS)!r})\nfrom support.network.node_clients import *\n"
    )

    def client(name):
        return "--client", f"{clients}:TinyClient", "--option", f"seed={ALL.index(name)}"

    def exported(name):
        path = nodes.root / f"{name}.safetensors"
        nodes.done(name, "models", "--study", "tiny", "--export", path)
        return path.read_bytes()

    plan = "--rounds", 2, "--privacy", "open"
    nodes.done("north", "study", "propose", "tiny", *client("north"), *plan, "--purpose", "Try")
    start_without_west(
        nodes, "tiny", lambda name: nodes.done(name, "study", "approve", "tiny", *client(name), "--yes")
    )
    studies.reaches(nodes, "tiny", "finished", STAYING, certified=2)
    for name in STAYING:
        bundle = nodes.root / f"{name}.zip"
        moved = json.loads(nodes.done(name, "audit", "move", "--study", "tiny", "-o", bundle, "--json"))
        assert (moved["kept"], moved["shards"]) == (0, 2 * len(STAYING))
    model = exported("south")
    for name in STAYING:
        nodes.done(name, "study", "close", "tiny")

    nodes.start("west")
    assert len(verify_bundle(final_bundle(nodes, "west", "tiny")).manifests) == 2
    assert exported("west") == model
    assert not troubles(nodes)


def test_a_resting_study_serves_without_its_agent_and_resumes_for_a_vote(nodes):
    studies.start(nodes, "line", "statistics", ALL, least=3, privacy="open")
    studies.reaches(nodes, "line", "finished", ALL, certified=1)
    nodes.nodes["west"].end()
    lost = folder(nodes, "west", "line")
    for name in ("blobs", "statistics"):
        shutil.rmtree(lost / name)
    for journal in lost.glob("ledgerfed.sqlite*"):  # so it needs the validators' word, too
        journal.unlink()
    open_journals = [folder(nodes, name, "line") / "ledgerfed.sqlite-wal" for name in STAYING]
    until(lambda: not any(map(Path.exists, open_journals)), "the study to rest", seconds=studies.SECONDS)

    nodes.start("west")
    model = folder(nodes, "north", "line") / "statistics" / "model.bin"
    regained = lost / "statistics" / "model.bin"
    until(
        lambda: regained.exists() and regained.read_bytes() == model.read_bytes(),
        nodes.nodes["west"].last_words,
        seconds=studies.SECONDS,
    )
    assert not any(map(Path.exists, open_journals))

    BallotBox(folder(nodes, "south", "line")).cast(Removal(3))
    nodes.hear("north", "motion", "line")
    assert not troubles(nodes)
