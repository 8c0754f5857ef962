"""What a node holds of studies that are over, among directories without a chain or links."""

import json
import threading
from contextlib import nullcontext
from dataclasses import asdict
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest
from support.federations.consortium import QUIET, copied

from ledgerfed.membership.federation_file import FOUNDED, write_federation_file
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.control import Control
from ledgerfed.node.runtime.health.standing import LedgerSummary, RosterSummary, read_sight
from ledgerfed.node.runtime.health.state_reporter import StateReporter
from ledgerfed.node.runtime.storage.directory import own_signer, require_founded
from ledgerfed.node.runtime.studies.ending.erasing import erase_study
from ledgerfed.node.runtime.studies.running import runner, study_node
from ledgerfed.node.runtime.studies.running.runner import CHECK_SECONDS, LONGEST_CHECK_SECONDS, StudyRunner
from ledgerfed.node.runtime.studies.running.study_node import StudyNode
from ledgerfed.store.study_folders import study_held
from ledgerfed.transport import Links
from ledgerfed.transport.peers_note import FILE as NOTE

TABLES = Path(__file__).parents[3] / "docs" / "tutorial"
FINISHED, RUNNING = ("first", "second"), "third"
COMPLETE = LedgerSummary(
    3, True, 0, 2, "open", 1, (0, 1, 2), (0, 1, 2), 3, 3, None, False, roster=RosterSummary((0,), (), True)
)


@pytest.fixture(scope="module")
def begun(founded_on_paper, tmp_path_factory):
    """North has three studies, and its notes say that two were complete when its node stopped."""
    sites = copied(founded_on_paper, tmp_path_factory.mktemp("begun"))
    for study in (*FINISHED, RUNNING):
        sites.propose("north", study, TABLES / "north.csv", target="visits")
        sites.share()
        for name in ("south", "east", "west"):
            sites.approve(name, study, TABLES / f"{name}.csv")
        sites.start_on_paper("north", study)
        folder = sites.record("north", study).folder
        write_federation_file(folder / FOUNDED, require_founded(sites.home("north")))
        if study in FINISHED:
            (folder / NOTE).write_text(json.dumps({"at": 0, "stopped": True, "standing": asdict(COMPLETE)}))
    return sites


@pytest.fixture
def north(begun, tmp_path, monkeypatch):
    """North's runner after its first look; `started` are the studies whose threads it has started."""
    home = copied(begun, tmp_path).home("north")
    setup = SimpleNamespace(signer=own_signer(home), file=require_founded(home), rpc="", links=Links())
    control = Control(QUIET, threading.Event())
    note = StateReporter(home, setup, control)
    shared = MagicMock(consortium=SimpleNamespace(setup=setup, control=control), note=note, members=frozenset)
    studies, book = StudyRunner(home, MagicMock(), note), StudyBook(home)
    site = SimpleNamespace(started=[], now=0.0, record=book.named, look=lambda: studies._look(shared))
    site.write_notes = lambda: [study.write(stopped=True) for study in note._studies]

    def run(node):
        site.started.append(node._folder.name)
        node._has_ended = True

    lane = MagicMock(has_new_call=lambda: False, hearing_calls=lambda _: nullcontext())
    monkeypatch.setattr(study_node, "StudyLane", lambda *_: lane)
    monkeypatch.setattr(StudyNode, "_run", run)
    monkeypatch.setattr(threading.Thread, "start", threading.Thread.run)
    monkeypatch.setattr(threading.Thread, "join", lambda _: None)
    monkeypatch.setattr(runner, "time", SimpleNamespace(monotonic=lambda: site.now))
    studies._checked_at = site.now
    site.look()
    return site


def test_at_a_start_finished_studies_get_no_thread_and_are_then_checked_one_by_one(north):
    north.look()
    assert north.started == [RUNNING]
    for count in (2, 3, 3):
        north.now += CHECK_SECONDS
        north.look()
        north.look()
        assert len(north.started) == count
    assert sorted(north.started[1:]) == [*FINISHED]


def test_a_check_that_goes_on_holds_up_the_next_one_for_a_while(north, monkeypatch):
    north.now += CHECK_SECONDS
    north.look()
    monkeypatch.setattr(
        threading.Thread, "is_alive", lambda thread: thread.name == f"study {north.started[1]}"
    )
    for seconds, count in (
        (CHECK_SECONDS, 2),
        (CHECK_SECONDS, 2),
        (LONGEST_CHECK_SECONDS, 2),
        (CHECK_SECONDS, 3),
    ):
        north.now += seconds
        north.look()
        assert len(north.started) == count


def test_a_resting_study_holds_no_lock_and_its_note_does_not_outlive_an_erasure(north):
    kept, erased = map(north.record, FINISHED)
    with study_held(erased.folder, wait=False):
        erase_study(erased)
    north.write_notes()
    assert not (erased.folder / NOTE).exists()
    sight = read_sight(kept.folder)
    assert (sight.note["at"] > 0, sight.standing) == (True, COMPLETE)


def test_a_resting_study_writes_no_note_while_a_command_has_its_lock(north):
    folder = north.record(FINISHED[0]).folder
    with study_held(folder, wait=False):
        north.write_notes()
    assert read_sight(folder).note["at"] == 0
