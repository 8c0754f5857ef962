"""Closing and erasing a study, among directories whose nodes do not run; the history is a generated one."""

import json
import shutil
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.federations.consortium import copied
from support.histories.chartered import StudyWalk, answer
from support.histories.second_verifier import verify_bundle

from ledgerfed.errors import (
    ChainUnreachableError,
    ConflictError,
    LedgerFedError,
    NotFoundError,
    StoreError,
    VerificationError,
    WaitTimeoutError,
)
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.membership.studies.record import Stage
from ledgerfed.node.runtime.storage import audit_export
from ledgerfed.node.runtime.storage.directory import JOINED, require_founded
from ledgerfed.node.runtime.studies.condition import StudyCondition, StudyState
from ledgerfed.node.runtime.studies.ending import closing, erasing
from ledgerfed.node.runtime.studies.ending.closing import close_study
from ledgerfed.node.runtime.studies.ending.final_bundle import FINAL
from ledgerfed.node.runtime.studies.proposals.answering import answer_study
from ledgerfed.protocol.charter import Stance
from ledgerfed.store.study_folders import study_held

TABLES = Path(__file__).parents[3] / "docs" / "tutorial"
HELD = "blobs/ab/cd/abcd", "shares/1", "ledgerfed.sqlite", "totals/model.bin", "encodings/x", "of-a-plug-in"
KEPT = {"proposal.json", "signed", "study.lock"}


@pytest.fixture(scope="module")
def walk():
    walk = StudyWalk()
    walk.run_round()
    return walk


@pytest.fixture(scope="module")
def begun(founded_on_paper, tmp_path_factory, walk):
    """The study `visits` has started with four members, and north holds its files."""
    sites = copied(founded_on_paper, tmp_path_factory.mktemp("begun"))
    sites.propose("south", "visits", TABLES / "south.csv", target="visits")
    sites.share()
    for name in ("north", "east", "west"):
        sites.approve(name, "visits", TABLES / f"{name}.csv")
    sites.start_on_paper("south", "visits")
    folder, peers = sites.record("north", "visits").folder, require_founded(sites.home("north")).members[:4]
    file = FederationFile(walk.federation, 3, walk.now.genesis.transcript, walk.config, peers)
    write_federation_file(folder / FOUNDED, file)
    for path in (folder / name for name in HELD):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("held")
    return sites


@pytest.fixture
def north(begun, walk, tmp_path, monkeypatch):
    """North's directory; `told` is what its chain and its store give, or raise."""
    sites = copied(begun, tmp_path / "sites")
    home = sites.home("north")
    site = SimpleNamespace(sites=sites, home=home, folder=home / "studies" / "visits")
    site.told, site.close = (walk.history(), None), lambda **more: close_study(home, "visits", **more)

    def read_held(*_):
        if isinstance(site.told, Exception):
            raise site.told
        return site.told

    monkeypatch.setattr(audit_export, "read_held", read_held)
    return site


def leave(north):
    answer_study(north.home, "visits", Stance.LEAVE)


def names_in(folder):
    return {path.name for path in folder.iterdir()}


def is_whole(folder):
    return all((folder / name).exists() for name in (*HELD, FOUNDED, JOINED))


def test_the_vote_that_makes_the_quorum_writes_a_final_bundle_that_verifies(north):
    first = north.close(reason="enough")
    assert (first.state, first.votes, first.needed, first.bundle) == ("voted", 1, 3, None)
    assert north.close() == first
    for name in ("south", "east"):
        close_study(north.sites.home(name), "visits")
    north.sites.share()
    closed = north.close()
    assert (closed.state, closed.votes, closed.bundle) == ("closed", 3, north.folder / FINAL)
    assert json.loads(json.dumps(closed.document()))["final"]["rounds"] == 1
    assert "VERIFIED: 1 rounds, 1 certified" in "\n".join(closed.lines())
    assert verify_bundle(closed.bundle).passed
    assert is_whole(north.folder)


@pytest.mark.parametrize("state", [StudyState.FINISHED, StudyState.PAUSED])
def test_a_study_that_has_ended_closes_here_at_once_and_goes_on_elsewhere(north, monkeypatch, state):
    monkeypatch.setattr(closing, "study_condition", lambda _: StudyCondition(state=state))
    assert (north.close().state, north.close().votes) == ("closed here", 1)
    north.sites.share()
    stages = [north.sites.record(name, "visits").stage for name in ("north", "south")]
    assert stages == [Stage.CLOSED, Stage.STARTED]


def test_nothing_is_erased_under_a_study_that_runs(north, monkeypatch):
    with pytest.raises(ConflictError, match=r"your vote .* is signed.* Nothing is erased"):
        north.close(erase=True)
    leave(north)
    monkeypatch.setattr(closing, "STOP_SECONDS", 0)
    with study_held(north.folder), pytest.raises(WaitTimeoutError, match="the node still works in"):
        north.close(erase=True)
    assert is_whole(north.folder)


def test_erasing_leaves_the_signed_documents_the_copy_and_all_that_is_not_the_studys(north, tmp_path):
    (outside := tmp_path / "scans").mkdir()
    (outside / "one.png").write_text("mine")
    (north.folder / "scans").symlink_to(outside)
    spent = {path: path.read_bytes() for path in (north.home / "patients").glob("*.json")}
    assert spent
    leave(north)
    before = {path for path in tmp_path.rglob("*") if north.folder not in path.parents}
    done = north.close(erase=True, output=tmp_path / "final.zip")
    assert names_in(north.folder) == KEPT
    assert before <= {*tmp_path.rglob("*")}
    assert {path: path.read_bytes() for path in spent} == spent
    assert verify_bundle(tmp_path / "final.zip").passed
    said = "\n".join(done.lines())
    assert f"the final bundle is kept only as {tmp_path / 'final.zip'}" in said
    assert all(words in said for words in ("at the other members", "on the chain", "backups", "patients/"))
    record = north.sites.record("north", "visits")
    assert (record.is_erased, len(record.answers), len(record.founders)) == (True, 5, 4)
    with pytest.raises(NotFoundError, match="is erased at this site"):
        north.close(output=tmp_path / "again.zip")


def test_erasing_without_a_copy_needs_no_chain_and_says_that_no_bundle_is_kept(north):
    leave(north)
    north.close()
    north.told = ChainUnreachableError("away")
    done = north.close(erase=True)
    assert FINAL in done.erased
    assert "no final bundle is kept here" in "\n".join(done.lines())
    assert "nothing was left to erase" in north.close(erase=True).lines()


def test_an_erasure_that_was_interrupted_runs_nothing_and_can_be_finished(north, monkeypatch):
    def refuse(path):
        raise PermissionError(13, "Permission denied", path)

    monkeypatch.setattr(closing, "study_condition", lambda _: StudyCondition(state=StudyState.FINISHED))
    monkeypatch.setattr(erasing, "shutil", SimpleNamespace(rmtree=refuse))
    with pytest.raises(StoreError, match="blobs cannot be erased"):
        north.close(erase=True)
    monkeypatch.setattr(erasing, "shutil", shutil)
    assert not (north.folder / FOUNDED).exists()
    assert not north.sites.record("north", "visits").runs_at(north.sites.address("north"))
    assert "blobs" in north.close(erase=True).erased
    assert names_in(north.folder) == KEPT


@pytest.mark.parametrize("user", ["visits", pytest.param("other", marks=pytest.mark.slow)])
def test_a_members_own_table_in_the_folder_stops_the_erasure_before_any_vote(north, user):
    table = Path(shutil.copy(TABLES / "north.csv", north.folder / "mine.csv"))
    if user == "other":
        north.sites.propose("north", "other", TABLES / "north.csv", target="visits")
    joined = north.home / "studies" / user / JOINED
    told = json.loads(joined.read_text())
    joined.write_text(json.dumps(told | {"source": told["source"] | {"place": str(table)}}))
    with pytest.raises(ConflictError, match=r"your own file .*mine\.csv lies in"):
        north.close(erase=True)
    assert table.exists()
    assert not north.sites.record("north", "visits").closers


@pytest.mark.slow
def test_a_copy_goes_neither_into_a_study_nor_over_a_file_of_the_node(north):
    leave(north)
    for output in (
        north.folder / "a.zip",
        north.home / "key.json",
        TABLES / "north.csv",
        Path("no/where.zip"),
    ):
        with pytest.raises(LedgerFedError, match=r"choose another file|a folder that exists"):
            north.close(erase=True, output=output)
    assert is_whole(north.folder)


@pytest.mark.slow
def test_an_export_from_a_studys_folder_spares_the_consortiums_key(north):
    with pytest.raises(AssertionError, match="choose another file"):
        north.sites.done("north", "audit", "export", "--study", "visits", "-o", north.home / "key.json")


def test_without_a_bundle_that_verifies_nothing_is_copied_or_erased(north, tmp_path):
    leave(north)
    history, asked = north.told[0], {"erase": True, "output": tmp_path / "final.zip"}
    north.told = ChainUnreachableError("the chain is away")
    with pytest.raises(ChainUnreachableError, match=r"closed at this site.* no final bundle yet"):
        north.close(**asked)
    north.told = replace(history, answers=(answer(4, Stance.CLOSE),)), None
    with pytest.raises(VerificationError, match=r"REJECTED at step 19.* it is kept"):
        north.close(**asked)
    assert is_whole(north.folder)
    assert not asked["output"].exists()


@pytest.mark.slow
def test_the_final_bundle_follows_a_later_history_and_never_an_earlier_one(north, walk):
    leave(north)
    whole, early = north.told, (StudyWalk().history(), 1)
    north.told = early
    assert "it ends before round 1, whose documents are not here" in "\n".join(north.close().lines())
    north.told = whole
    final = north.close().final
    assert (final.rounds, final.lacking) == (1, None)
    for north.told in (early, ChainUnreachableError("away")):
        assert north.close().final == final
    (north.folder / FINAL).write_bytes(b"damaged")
    with pytest.raises(ChainUnreachableError):
        north.close()
    north.told = whole
    assert verify_bundle(north.close().bundle).passed


@pytest.mark.slow
def test_before_the_start_a_proposer_withdraws_and_who_has_declined_forgets_its_files(sites):
    sites.propose("south", "visits", TABLES / "south.csv", target="visits")
    sites.share()
    sites.approve("north", "visits", TABLES / "north.csv")
    with pytest.raises(ConflictError, match="only its proposer can withdraw it"):
        close_study(sites.home("north"), "visits", erase=True)
    answer_study(sites.home("north"), "visits", Stance.DECLINE)
    declined = close_study(sites.home("north"), "visits", erase=True)
    assert (declined.state, declined.erased) == ("no part", (JOINED,))
    assert not sites.approve("north", "visits", TABLES / "north.csv").is_erased
    assert close_study(sites.home("south"), "visits").state == "withdrawn"


@pytest.mark.slow
def test_the_study_on_the_consortiums_contract_gets_a_bundle_and_a_clear_answer(north, walk):
    shutil.copy(north.folder / FOUNDED, north.home / FOUNDED)
    with pytest.raises(ConflictError, match="cannot be erased alone; to leave the consortium and all its"):
        close_study(north.home, walk.config.name, erase=True)
    done = close_study(north.home, walk.config.name)
    assert (done.state, done.bundle, done.final.passed) == ("root", north.home / FINAL, True)
    assert "no vote closes it" in done.said


def test_without_a_running_node_all_members_are_named_before_anything_is_erased(north, monkeypatch, caplog):
    def erase_study(record):
        assert "south, east, west (your node does not run, so nobody was asked)" in caplog.text
        return erasing.erase_study(record)

    leave(north)
    monkeypatch.setattr(closing, "erase_study", erase_study)
    assert north.close(erase=True).document()["without_evidence"] == ["south", "east", "west"]
    assert north.close(erase=True).without_evidence == ()
