"""Commands say that a closed study is closed, and offer nothing that cannot work."""

import shutil

import pytest
from released.agreement import run
from released.plans import FOUNDER
from released.stored_clinics import CONSORTIA, unpack
from released.stored_consortium import FINISHED
from support.harness.node_processes import called

from ledgerfed.consensus.finish import Finish
from ledgerfed.membership.course_notes import finish_lines


@pytest.mark.integration
def test_a_closed_study_says_so_and_takes_no_vote_for_more_rounds(tmp_path) -> None:
    unpack(tmp_path, CONSORTIA[-1])
    home = "--dir", str(tmp_path / FOUNDER)
    run("study", "close", FINISHED, *home)
    status = called("status", "--study", FINISHED, *home).out
    assert "more rounds need a new study" in status
    assert "The node stopped" not in status
    refused = called("config", "propose", "--study", FINISHED, "--rounds", "12", *home)
    assert refused.code != 0
    assert "is closed; more rounds or other settings need a new study" in refused.err


@pytest.mark.integration
def test_status_says_that_a_site_lacks_certified_rounds(tmp_path) -> None:
    unpack(tmp_path, CONSORTIA[-1])
    words = "status", "--study", FINISHED, "--dir", str(tmp_path / FOUNDER)
    assert "This site has only" not in called(*words).out
    blobs = tmp_path / FOUNDER / "studies" / FINISHED / "blobs"
    shutil.rmtree(blobs)
    blobs.mkdir()
    assert "This site has only 0 of" in called(*words).out


def test_a_finished_training_offers_only_the_commands_that_work() -> None:
    finish = Finish(round=6, certified=6)
    assert finish_lines(finish, is_closed=True)[1:] == (
        "`ledgerfed models --export FILE` writes the last weights.",
    )
    assert finish_lines(finish, has_weights=False)[1:] == (
        "`ledgerfed config propose --rounds 12` votes for more rounds.",
    )
