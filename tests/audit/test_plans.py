"""The audit of the scheme `sum`: both verifiers replay a plan, open or hidden, and say what that proves."""

from dataclasses import replace

import pytest
from support.histories.plan_walk import PlanWalk, plan_config
from support.histories.second_verifier import second_verifier, verify_bundle
from support.histories.study_walk import ANALYSES, study_walk

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.claims import Standing
from ledgerfed.protocol.totals import DeclaredSize, progress_of
from ledgerfed.protocol.versions import RULES

NOT_VERIFIED = "task defects 1 is a plug-in; the meaning of the totals is not verified"


@pytest.mark.parametrize("hidden", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_a_plan_with_an_abort_a_fault_a_newcomer_and_a_restart_verifies(tmp_path, hidden):
    walk = PlanWalk(plan_config(hidden=hidden))
    walk.run_sum()
    walk.seal()
    walk.score()
    walk.abort()
    walk.dispute(4)
    walk.run_sum()
    walk.propose(walk.change(joins=1, roster=(*walk.config.roster, DeclaredSize(0))))
    walk.mine_past(walk.now.deadline)
    walk.open_epoch()
    walk.remove(3)
    write_bundle(walk.finish().history(), path := tmp_path / "bundle.zip")
    assert progress_of(walk.standing.model).sizes == (64, 4, 256, 0, 16)

    report = verify_bundle(path)
    assert report.passed, report.verdict
    assert [manifest.sums.batch for manifest in report.manifests] == [1, 3, 4, 5, 6]
    assert (
        f"5 decisions under rules {RULES.version} with every total, step and table" in report.steps[10].found
    )
    proved = {claim.about for claim in report.claims if claim.standing is Standing.PROVED}
    assert {"plan", "bounds", "sums", "models"} <= proved
    assert ("secrecy" in {claim.about for claim in report.claims}) == hidden
    assert "scores" not in {claim.about for claim in report.claims}
    assert report.on_task == NOT_VERIFIED
    second = [*second_verifier().verify(path)]
    assert ("SKIPPED", NOT_VERIFIED) in second
    assert any(line.endswith("the plan is finished") for _, line in second)


@pytest.mark.ci
def test_both_verifiers_replay_a_whole_study_to_its_tables(tmp_path):
    walk = study_walk(hidden=False).finish()
    tables = progress_of(walk.standing.model).tables
    assert [(table["name"], table["status"]) for table in tables] == [(name, "done") for name in ANALYSES]
    write_bundle(walk.history(), path := tmp_path / "bundle.zip")
    assert verify_bundle(path).passed
    assert not any("plug-in" in line for _, line in second_verifier().verify(path))


@pytest.mark.slow
def test_a_hidden_study_verifies_and_has_the_models_of_the_open_one(verify):
    hidden, shown = study_walk(hidden=True).finish(), study_walk(hidden=False).finish()
    assert [done.model for done in hidden.now.certified] == [done.model for done in shown.now.certified]
    assert verify(hidden.history()).passed


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_both_verifiers_agree_when_a_member_sends_bounded_nonsense(verify, seed):
    walk = study_walk(hidden=False, seed=seed)

    def nonsense(node, summand):
        return walk.generated(node) if node == 4 and len(walk.progress.sums) > seed else summand

    walk.summand_lie = nonsense
    assert verify(walk.finish().history()).passed


@pytest.mark.ci
def test_a_hidden_plan_verifies_before_its_first_sum_and_after_its_last(verify):
    walk = PlanWalk(plan_config(hidden=True))
    assert verify(walk.history()).passed
    report = verify(walk.finish().history())
    assert report.passed
    assert report.steps[13].found == "15 hidden updates, each proved to be bounded"


def test_open_entries_come_without_an_opened_sum(verify):
    hidden, walk = PlanWalk(plan_config(hidden=True)), PlanWalk(plan_config(hidden=False))
    hidden.run_sum()
    opened = hidden.standing.rounds[0][1].opened
    walk.run_sum(evidence_lie=lambda evidence: replace(evidence, opened=opened))
    assert verify(walk.history()).failure.found == "round 1: the evidence holds a sum, and updates are open"
