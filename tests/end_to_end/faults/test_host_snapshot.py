"""Real nodes whose host comes back from a snapshot; that needs neither root nor namespaces."""

import shutil
import sys

import pytest
from support.faults import machine
from support.faults.play import play
from support.faults.schedule import HOST, Fault
from support.faults.sites import consortium_in
from support.faults.trial import Trial
from support.harness.waiting import PATIENCE

pytestmark = [
    pytest.mark.slow,
    pytest.mark.threat("C9", "K9"),
    pytest.mark.skipif(sys.platform != "linux", reason="nodes are forked from a preloaded process"),
]


@pytest.mark.ci
def test_no_certified_round_is_lost_when_the_host_is_reverted_to_a_snapshot(tmp_path):
    assert play(seed=1, faults=[Fault("snapshot", HOST)], folder=tmp_path), "its output names the invariant"


def test_status_names_the_way_back_into_a_study_that_was_approved_after_the_snapshot(tmp_path):
    with consortium_in(tmp_path, has_disks=False, has_clocks=False, has_certificate=False) as consortium:
        trial, host = Trial(consortium, PATIENCE), consortium.host
        consortium.found()
        host.copy_directory(tmp_path / "snapshot")
        trial.studies.start_network()
        trial.await_certificate()
        host.kill()
        shutil.rmtree(host.directory)
        machine.copy_folder(tmp_path / "snapshot", host.directory)
        host.start()
        trial.check_recovery()
        assert trial.operator.done == ["s0: run ledgerfed study approve net TABLE"]


def test_status_names_the_way_on_for_a_regression_whose_journal_was_damaged(tmp_path):
    assert play(seed=27, faults=[Fault("damaged-database", HOST)], folder=tmp_path)
