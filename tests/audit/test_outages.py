"""Both verifiers replay what absence and missed deadlines cost under rules 10."""

from __future__ import annotations

from dataclasses import replace

import pytest
from support.histories.audited_federation import Walk, make_config
from support.histories.network_walk import NetworkWalk
from support.histories.risk_walk import RiskWalk
from support.histories.second_verifier import refusal, verify_bundle
from support.histories.sum_walk import SumWalk, of_forecasts, of_risks

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.reputation import NEWCOMER, Evidence
from ledgerfed.protocol.score import NOT_HELD, ONE

SITE = 3
WALKS = {
    "forecast": lambda: Walk(replace(make_config(), rules=10)),
    "risk": lambda: RiskWalk(rules=10),
    "network": lambda: NetworkWalk(rules=10),
    "secure forecast": lambda: SumWalk(replace(of_forecasts(), rules=10)),
    "secure risk": lambda: SumWalk(of_risks()),
}


def bundle_of(walk, folder):
    write_bundle(walk.history(), folder / "bundle.zip")
    return folder / "bundle.zip"


@pytest.mark.parametrize("name", WALKS)
def test_only_the_second_miss_costs_reputation(tmp_path, name):
    walk = WALKS[name]()
    first = walk.config.genesis_reputation
    walk.silent = {SITE}
    assert walk.run_round(withheld=[SITE]).reputations[SITE] == first
    assert walk.run_round(absent=[SITE]).reputations[SITE].trainer == first.trainer
    walk.silent = ()
    charged = Evidence(first.trainer.a * 15 // 16, first.trainer.b * 31 // 32 + ONE)
    assert walk.run_round(withheld=[SITE]).reputations[SITE].trainer == charged
    assert dict(walk.run_round().verdicts[SITE].measures)["probation"] == 15
    report = verify_bundle(bundle_of(walk, tmp_path))
    assert report.failure is None, report.verdict
    assert "3 V3:not-in-time" in "\n".join(report.lines())


def test_a_member_off_the_roster_keeps_its_reputation(tmp_path):
    walk = SumWalk()
    assert walk.run_round(refused={4: Reason.OFF_ROSTER}).reputations[4] == walk.config.genesis_reputation
    assert verify_bundle(bundle_of(walk, tmp_path)).failure is None


class LackingWalk(RiskWalk):
    """The first member's update does not reach SITE."""

    def _vector(self, validator):
        vector = super()._vector(validator)
        return replace(vector, scores=(NOT_HELD, *vector.scores[1:])) if validator == SITE else vector


def test_a_validator_that_lacks_a_newton_step_counts_as_absent(tmp_path):
    walk = LackingWalk(rules=10)
    walk.silent = {SITE}
    walk.run_round()
    walk.silent = ()
    assert dict(walk.run_round().verdicts[SITE].measures)["validator_probation"] == 8
    assert verify_bundle(bundle_of(walk, tmp_path)).failure is None


def without_probation(outcome):
    return replace(outcome, verdicts=(*outcome.verdicts[:SITE], replace(outcome.verdicts[SITE], measures=())))


def with_penalty(outcome):
    return replace(outcome, reputations=(*outcome.reputations[:SITE], NEWCOMER))


@pytest.mark.parametrize(("lie", "subject"), [(without_probation, "probation"), (with_penalty, "reputation")])
def test_both_refuse_a_quorum_that_forgets_or_charges_a_first_miss(tmp_path, lie, subject):
    walk = WALKS["forecast"]()
    walk.run_round(withheld=[SITE], outcome_lie=lie)
    bundle = bundle_of(walk, tmp_path)
    assert verify_bundle(bundle).failure is not None
    assert f"the {subject} of member 3 in round 1" in str(refusal(bundle))
