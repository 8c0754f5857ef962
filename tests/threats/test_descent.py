"""Threats H9 to H11 on a fit by descent: the gates name a false claim, and both verifiers refuse it."""

from copy import deepcopy
from dataclasses import replace

import pytest
from support.histories.proved_walk import TWO_STEPS, ProvedWalk
from support.histories.second_verifier import refusal, second_verifier, verify_bundle
from support.histories.sum_walk import CASES

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.consensus import RoundInput
from ledgerfed.consensus.newton import agreement
from ledgerfed.consensus.summed_round import examined
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.risk.descent import Stage
from ledgerfed.protocol.score import ONE

LIAR = 4


@pytest.fixture(scope="module")
def at_the_test():
    """Return a walk whose next sum tests the directions, of which the liar's is reversed."""
    walk = ProvedWalk()
    walk.reversed = (LIAR,)
    walk.run_round()
    return walk


@pytest.fixture
def walk(at_the_test):
    return deepcopy(at_the_test)


@pytest.fixture
def refused(tmp_path):
    """Return why each of the two verifiers refuses a walk."""

    def reasons(walk):
        write_bundle(walk.history(), path := tmp_path / "bundle.zip")
        failure, second = verify_bundle(path).failure, refusal(path)
        assert failure is not None
        assert second is not None
        return failure.found, str(second)

    return reasons


def lying(walk, change):
    walk.entry_lie = lambda node, entry: change(walk, entry) if node == LIAR else entry
    return walk


def gates_on(walk):
    """Seal a round, and return whom the gates refuse in it."""
    walk.seal()
    walk.score()
    now, said = walk.now, walk.standing
    held = {opening.update_hash: walk.blobs[opening.update_hash] for opening in said.openings}
    known = said.config, said.model, said.reputations, walk._evidence(), held, ()
    given = RoundInput(*known, batch=now.batch_of(now.round), last=walk.last, holders=now.epoch.holders)
    return examined(given, [opening.index for opening in said.openings]).refused


def reasons_in(manifest):
    return [verdict.reason for verdict in manifest.verdicts]


@pytest.mark.ci
@pytest.mark.threat("H9")
def test_h9_a_reversed_member_is_named_and_both_verifiers_replay_the_fit_without_it(tmp_path):
    walk = ProvedWalk(replace(TWO_STEPS, shared_units=True))
    walk.reversed, admitted = (LIAR,), [Reason.ADMITTED] * 4
    _, started, tested = (walk.run_round() for _ in range(3))
    assert reasons_in(tested) == [*admitted, Reason.REVERSED]
    assert tested.reputations[LIAR].trainer.value < started.reputations[LIAR].trainer.value
    assert reasons_in(walk.run_round(refused={LIAR: Reason.EXCLUDED})) == [*admitted, Reason.EXCLUDED]
    assert reasons_in(walk.run_round(absent=[LIAR])) == [*admitted, Reason.EXCLUDED]
    done = walk.run_round(absent=[0, LIAR])
    assert (done.sums.descent.stage, done.sums.descent.members) == (Stage.DONE, (1, 2, 3))
    assert done.model != tested.model
    refit = walk.run_round()
    assert (refit.sums.descent.number, refit.sums.roster, refit.model) == (2, (0, 1, 2, 3, 4), done.model)
    write_bundle(walk.history(), path := tmp_path / "bundle.zip")
    assert verify_bundle(path).passed
    assert any("level of agreement" in line for _, line in second_verifier().verify(path))


SIZES = tuple(CASES * (1 + node) for node in range(5))


@pytest.mark.ci
@pytest.mark.threat("H10")
@pytest.mark.parametrize("own_size", [(SIZES[LIAR] - 1,), (0,), ()], ids=["smaller", "zero", "unlisted"])
def test_h10_more_cases_than_the_agreed_size_are_refused(refused, own_size):
    walk = ProvedWalk(sizes=SIZES[:LIAR] + own_size)
    assert gates_on(walk) == {LIAR: Reason.OUT_OF_RANGE}
    walk.certify()
    first, second = refused(walk)
    assert f"node {LIAR} is on the roster despite {Reason.OUT_OF_RANGE}" in first
    assert f"member {LIAR} declares {SIZES[LIAR]} cases" in second


@pytest.mark.ci
def test_both_verifiers_replay_a_sum_without_the_member_beyond_its_size(tmp_path):
    walk = ProvedWalk(sizes=SIZES[:LIAR])
    assert walk.run_round(refused={LIAR: Reason.OUT_OF_RANGE}).sums.descent.cases == SIZES[:LIAR]
    write_bundle(walk.history(), path := tmp_path / "bundle.zip")
    assert verify_bundle(path).passed


def a_higher_level(walk, entry):
    return replace(entry, votes=(entry.votes[0] + 1,))


def the_proof_of_a_lower_level(walk, entry):
    return replace(entry, proof=walk.proof(LIAR, (agreement.LOWEST,)))


def the_proof_of_another_member(walk, entry):
    return replace(entry, votes=walk.dealt[0][0].votes, proof=walk.dealt[0][0].proof)


def a_short_proof(walk, entry):
    return replace(entry, proof=entry.proof[:-32])


def no_proof(walk, entry):
    return replace(entry, proof=b"")


def no_level(walk, entry):
    return replace(entry, votes=(agreement.LOWEST - 1,))


def more_cases(walk, entry):
    return replace(entry, n_samples=entry.n_samples + 1)


LIES = [
    (a_higher_level, Reason.FALSE_PROOF, "has a false proof"),
    (the_proof_of_a_lower_level, Reason.FALSE_PROOF, "has a false proof"),
    (the_proof_of_another_member, Reason.FALSE_PROOF, "has a false proof"),
    (a_short_proof, Reason.FALSE_PROOF, "the length of member 4's proof"),
    (no_proof, Reason.UNDECODABLE, "the batch of member 4's entry"),
    (no_level, Reason.UNDECODABLE, "member 4 has the votes [-65]"),
    (more_cases, Reason.TOO_FEW_SAMPLES, "the cases that member 4 declares"),
]


@pytest.mark.ci
@pytest.mark.threat("H10")
@pytest.mark.parametrize(("lie", "reason", "why"), LIES, ids=[lie.__name__ for lie, *_ in LIES])
def test_h10_a_false_claim_in_the_test_is_refused_by_member(walk, refused, lie, reason, why):
    assert gates_on(lying(walk, lie)) == {LIAR: reason}
    walk.certify()
    first, second = refused(walk)
    assert f"node {LIAR} is on the roster despite {reason}" in first
    assert why in second


@pytest.mark.ci
@pytest.mark.threat("H10")
def test_h10_the_proof_of_a_batch_that_was_given_up_holds_in_no_other(walk):
    assert gates_on(walk) == {}
    earlier = walk.dealt[LIAR][0].proof
    walk.abort()
    assert gates_on(lying(walk, lambda _, entry: replace(entry, proof=earlier))) == {LIAR: Reason.FALSE_PROOF}


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("H10")
@pytest.mark.parametrize(
    "privacy",
    [TWO_STEPS, replace(TWO_STEPS, shared_units=True), replace(TWO_STEPS, steps=None)],
    ids=["directions", "totals", "one pass"],
)
def test_h10_a_proof_that_no_sum_asks_for_is_refused(refused, privacy):
    walk = lying(ProvedWalk(privacy), lambda _, entry: replace(entry, proof=b"needless"))
    assert gates_on(walk) == {LIAR: Reason.UNDECODABLE}
    walk.certify()
    assert "the batch of member 4's entry" in refused(walk)[1]


@pytest.mark.ci
@pytest.mark.threat("H10")
def test_h10_a_rejected_member_is_in_no_later_sum_of_the_fit(walk, refused):
    walk.run_round()
    assert gates_on(walk) == {LIAR: Reason.EXCLUDED}
    walk.certify()
    first, second = refused(walk)
    assert f"node {LIAR} is on the roster despite V7:excluded" in first
    assert second == "member 4 is in a fit that has gone on without it"


def with_verdict(verdict):
    return lambda o: replace(
        o, verdicts=tuple(verdict if v.index == verdict.index else v for v in o.verdicts)
    )


def with_nobody_rejected(outcome):
    return replace(outcome, sums=replace(outcome.sums, descent=replace(outcome.sums.descent, rejected=())))


@pytest.mark.ci
@pytest.mark.threat("H11")
@pytest.mark.parametrize(
    ("lie", "why"),
    [
        (with_verdict(Verdict(0, Reason.REVERSED)), "the verdicts of round 2"),
        (with_verdict(Verdict(LIAR, Reason.ADMITTED, weight=ONE)), "the verdicts of round 2"),
        (with_nobody_rejected, "the rejected of the descent in round 2"),
    ],
    ids=["an honest member named", "the reversed one admitted", "the rejection forgotten"],
)
def test_h11_a_committee_cannot_certify_another_result_of_the_test(walk, refused, lie, why):
    walk.run_round(outcome_lie=lie)
    first, second = refused(walk)
    assert first.startswith("round 2: ")
    assert why in second


@pytest.mark.ci
@pytest.mark.threat("H11")
def test_h11_nobody_is_rejected_on_directions_whose_sender_stays_away(walk, tmp_path):
    tested = walk.run_round(absent=[0])
    assert reasons_in(tested) == [Reason.ABSENT, *[Reason.ADMITTED] * 4]
    assert (tested.sums.descent.stage, tested.sums.descent.members) == (Stage.DIRECTIONS, (1, 2, 3, 4))
    write_bundle(walk.history(), path := tmp_path / "bundle.zip")
    assert verify_bundle(path).passed
