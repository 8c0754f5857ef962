"""Both verifiers compute the scores of a risk federation again; only a committee that lied is refused."""

from __future__ import annotations

from dataclasses import replace
from math import nextafter

import numpy as np
import pytest
from support.histories.risk_walk import FLIPS, NAMES, RiskWalk
from support.histories.second_verifier import refusal, second_verifier

from ledgerfed.audit import verify as first
from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.risk_scores import TOLERANCE, RoundScores
from ledgerfed.consensus import RoundInput
from ledgerfed.consensus.history import past_updates
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE
from ledgerfed.report.page import report_page
from ledgerfed.results.risk import step_scores as rules
from ledgerfed.results.risk.newton_steps import Step, penalty_matrix
from ledgerfed.tasks.risk.model.trust import score_steps

COMMITTEE, EVERYBODY = (0, 1, 2, 3), frozenset(range(5))


class Scoring(RiskWalk):
    """Validators score as nodes do, without the updates that they `lack`; `liars` then change each score."""

    def __init__(self, lack=None, liars=(), lie=None, rules=7):
        super().__init__(rules=rules)
        self.lack, self.liars, self.lie = lack or {}, liars, lie

    def _vector(self, validator):
        said = self.standing
        payloads = {opening.update_hash: self.blobs[opening.update_hash] for opening in said.openings}
        past = past_updates(said.config, said.rounds, self.blobs, self.now.round)
        given = RoundInput(said.config, said.model, said.reputations, self._evidence(), payloads, past)
        scores = score_steps.__wrapped__(given, EVERYBODY - {*self.lack.get(validator, ())})
        if validator in self.liars:
            scores = tuple(s if s == NOT_HELD else self.lie(n, s) for n, s in enumerate(scores))
        return replace(super()._vector(validator), scores=scores)


def only_the_flipper(member, _score):
    return ONE * (member == FLIPS)


def played(rounds=1, **options):
    walk = Scoring(**options)
    for _ in range(rounds):
        walk.run_round()
    return walk.history()


def second_says(tmp_path, status):
    return " ".join(
        text for found, text in second_verifier().verify(tmp_path / "bundle.zip") if found == status
    )


def test_honest_scores_are_confirmed_by_both(verify, tmp_path):
    report = verify(played(2))
    assert report.scores == tuple(RoundScores(number, COMMITTEE, (), (), ()) for number in (1, 2))
    assert "scores" not in report.verdict
    assert "8 score vectors follow" in second_says(tmp_path, "PASS")


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("rules", [None, 7])
def test_both_confirm_the_scores_of_a_member_that_claims_many_cases(verify, tmp_path, rules):
    class WithLarge(Scoring):
        def update(self, node, round_number):
            sent = super().update(node, round_number)
            said, times = sent.summary, 16 if node == 0 else 1
            said = replace(said, events=times * said.events, non_events=times * said.non_events)
            exponents = tuple(exponent - 2 * (node == 0) for exponent in sent.exponents)
            return replace(sent, n_samples=times * sent.n_samples, exponents=exponents, summary=said)

    walk = WithLarge(rules=rules)
    weight = [walk.run_round() for _ in range(2)][-1].verdicts[0].weight
    assert (weight > ONE // 4) == (rules == 7)
    assert [one.confirmed for one in verify(walk.history()).scores] == [COMMITTEE] * 2
    assert "8 score vectors follow" in second_says(tmp_path, "PASS")


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("V2")
@pytest.mark.parametrize("liars", [COMMITTEE, (0, 1)])
def test_a_committee_that_gives_all_weight_to_flipped_outcomes_is_refused_by_both(liars, tmp_path):
    write_bundle(played(liars=liars, lie=only_the_flipper), path := tmp_path / "bundle.zip")
    report = first.verify_bundle(path)
    assert report.verdict.startswith(
        "REJECTED at step 17 (scores of Newton steps): round 1: committee members 0, 1"
    )
    assert (report.risk, report.claims) == (None, ())
    assert "signed false scores in round 1" in str(refusal(path))


def test_a_committee_cannot_drop_an_update_by_calling_it_gated(tmp_path):
    history = played(liars=COMMITTEE, lie=lambda member, score: GATED if member == 2 else score)
    write_bundle(history, tmp_path / "bundle.zip")
    found = first.verify_bundle(tmp_path / "bundle.zip").failure.found
    assert "node 2 got no score, and the public updates give it the score 1.0000" in found


@pytest.mark.parametrize(("off", "passes"), [(TOLERANCE, True), (TOLERANCE + 1, False)])
def test_both_have_the_same_tolerance(verify, off, passes):
    report = verify(played(liars=COMMITTEE, lie=lambda _, score: score - off * (score > 0)))
    assert (report.passed, report.false_scorers) == (passes, {})


@pytest.mark.ci
@pytest.mark.threat("V2")
def test_a_tolerated_liar_is_named_and_the_history_holds(verify, tmp_path):
    report = verify(played(2, liars=(1,), lie=only_the_flipper))
    assert report.passed
    assert "; false scores of node 1 changed no weight. " in report.verdict
    assert [one["false"] for one in report.document()["scores"]] == [[1], [1]]
    page = " ".join(report_page(report, NAMES).split())
    assert (
        "&lt;b&gt;South&lt;/b&gt; signed scores that do not follow from the updates, in rounds 1 to 2" in page
    )
    assert "member 1 in round 1, member 1 in round 2" in second_says(tmp_path, "NOTE")


def test_a_tolerated_liar_that_lowers_a_weight_while_a_validator_is_silent_is_in_the_verdict(verify):
    walk = Scoring(liars=(1,), lie=lambda member, score: score // 2 if member == 0 else score)
    walk.silent = {3}
    assert walk.run_round().verdicts[0].score == ONE // 2
    report = verify(walk.history())
    assert (report.passed, report.scores[0].moved) == (True, (0,))
    assert "false scores of node 1 changed a weight in round 1" in report.verdict


def test_validators_that_held_different_updates_are_honest(verify, tmp_path):
    report = verify(played(2, lack={0: {1, 2}, 1: {3}, 2: {FLIPS}}))
    assert [one.confirmed for one in report.scores] == [COMMITTEE] * 2
    assert "8 score vectors follow" in second_says(tmp_path, "PASS")


def test_a_fault_that_is_proven_after_the_scoring_makes_no_score_false(verify):
    walk = Scoring()
    walk.seal()
    walk.score()
    walk.dispute(FLIPS)
    walk.certify()
    assert verify(walk.history()).scores[0].confirmed == COMMITTEE


def test_scores_that_rest_on_an_update_outside_the_bundle_are_only_signed(verify, tmp_path):
    walk = Scoring(lack={validator: {FLIPS} for validator in (1, 2, 3)})
    walk.run_round()
    history, unheld = walk.history(), walk.standing.rounds[0][1].openings[FLIPS].update_hash
    report = verify(replace(history, blobs={h: blob for h, blob in history.blobs.items() if h != unheld}))
    assert report.scores == (RoundScores(1, (1, 2, 3), (), (0,), ()),)
    assert "; scores in round 1 could not be recomputed. " in report.verdict
    assert "member 0 in round 1 are only signed" in second_says(tmp_path, "SKIPPED")


def edge_of(is_below, low, high):
    """Return the two neighbouring floats between which a condition turns false."""
    while nextafter(low, high) < high:
        middle = (low + high) / 2
        low, high = (middle, high) if is_below(middle) else (low, middle)
    return low, high


@pytest.mark.ci
def test_a_threshold_that_another_machine_rounds_the_other_way_refuses_nobody(tmp_path, monkeypatch):
    walk = Scoring()
    walk.seal()

    def is_refused(threshold):
        monkeypatch.setattr(rules, "REFUSED", threshold)
        return walk._vector(0).scores[FLIPS] == -ONE

    here, there = edge_of(is_refused, 4.0, 100.0)
    assert not is_refused(there)
    walk.score()
    walk.certify()
    monkeypatch.setattr(rules, "REFUSED", here)
    write_bundle(walk.history(), tmp_path / "bundle.zip")
    report = first.verify_bundle(tmp_path / "bundle.zip")
    assert (report.passed, report.scores) == (True, (RoundScores(1, (), (), COMMITTEE, ()),))
    assert [claim.standing for claim in report.claims if claim.about == "scores"] == ["only signed"]


@pytest.mark.parametrize(("version", "limits"), [(6, None), (11, rules.LIMITS_11)])
@pytest.mark.parametrize("ridge", ["auto", "0"])
def test_the_second_verifier_computes_the_same_shares_where_every_rule_bites(ridge, version, limits):
    """Twelve members: one flips its outcomes, one claims too much, two pull one way, one is miscalibrated."""
    basis, random = replace(RiskWalk().config.risk, ridge=ridge), np.random.default_rng(1)
    truth, steps = np.array([1.0, 0.5, -0.6, -1.5]), []
    pulled = truth + np.array([0, 1.5, 1, 0])
    for member in range(12):
        X = np.c_[random.normal(size=(200, 3)), np.ones(200)] * (1.5 if member == 1 else 0.45)
        own = {0: -truth, 2: pulled, 3: pulled, 4: truth * 1.8}.get(member, truth)
        steps.append(Step(X.T @ X, X.T @ (X @ own + random.normal(size=200))))
    prior, penalty = np.linspace(0.6, 1, 12), penalty_matrix(basis, np.array([1.0, 2.0]))
    ours = np.round(ONE * rules.shares(steps, prior, basis, truth / 2, penalty, 1.0, limits=limits))
    plain = [(step.information.tolist(), step.moment.tolist()) for step in steps]
    told = prior.tolist(), {"ridge": ridge, "intervals": 1}, (truth / 2).tolist(), np.diag(penalty).tolist()
    theirs = second_verifier().step_scores(plain, *told, 1.0, [False] * 12, rules=version)
    assert theirs == pytest.approx(ours, abs=1)
    assert ours[0] == -ONE
    assert (sum(0 < score < ONE for score in ours) >= 4) == (ridge == "auto")
