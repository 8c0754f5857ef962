"""The audit of the scheme `sum`: both verifiers replay a plan, open or hidden, and say what that proves."""

from dataclasses import replace

import pytest
from support.plan_walk import PlanWalk, plan_config
from support.second_verifier import second_verifier, verify_bundle

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.claims import Standing
from ledgerfed.protocol.totals import Stake, progress_of

both_modes = pytest.mark.parametrize("hidden", [False, True], ids=["open", "hidden"])
NOT_VERIFIED = "task defects 1 is a plug-in; the meaning of the totals is not verified"


@both_modes
def test_a_plan_with_an_abort_a_fault_a_newcomer_and_a_restart_verifies(tmp_path, hidden):
    walk = PlanWalk(plan_config(hidden=hidden))
    walk.run_sum()
    walk.seal()
    walk.score()
    walk.abort()
    walk.dispute(4)
    walk.run_sum()
    walk.propose(walk.change(joins=1, roster=(*walk.config.roster, Stake(0))))
    walk.mine_past(walk.now.deadline)
    walk.open_epoch()
    walk.remove(3)
    write_bundle(walk.finish().history(), path := tmp_path / "bundle.zip")
    assert progress_of(walk.standing.model).sizes == (64, 4, 256, 0, 16)

    report = verify_bundle(path)
    assert report.passed, report.verdict
    assert [manifest.sums.batch for manifest in report.manifests] == [1, 3, 4, 5, 6]
    assert "5 decisions under rules 7 with every total, step and table" in report.steps[10].found
    proved = {claim.about for claim in report.claims if claim.standing is Standing.PROVED}
    assert {"plan", "bounds", "sums", "models"} <= proved
    assert ("secrecy" in {claim.about for claim in report.claims}) == hidden
    assert "scores" not in {claim.about for claim in report.claims}
    assert report.on_task == NOT_VERIFIED
    second = [*second_verifier().verify(path)]
    assert ("SKIPPED", NOT_VERIFIED) in second
    assert any(line.endswith("the plan is finished") for _, line in second)


def test_a_plan_that_has_not_begun_verifies(verify):
    assert verify(PlanWalk(plan_config(hidden=True)).history()).passed


def test_open_entries_come_without_an_opened_sum(verify):
    hidden, walk = PlanWalk(plan_config(hidden=True)), PlanWalk(plan_config(hidden=False))
    hidden.run_sum()
    opened = hidden.standing.rounds[0][1].opened
    walk.run_sum(evidence_lie=lambda evidence: replace(evidence, opened=opened))
    assert verify(walk.history()).failure.found == "round 1: the evidence holds a sum, and updates are open"
