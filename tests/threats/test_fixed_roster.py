"""Threats T1 to T5 on the scheme `sum`: what a whole lying committee certifies, both verifiers refuse."""

from dataclasses import replace

import pytest
from support.histories.plan_walk import STAKES, PlanWalk, plan_config
from support.histories.second_verifier import refusal, verify_bundle
from support.histories.study_walk import study_walk

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.totals import DeclaredSize, progress_of, totals_model

both_modes = pytest.mark.parametrize("hidden", [False, True], ids=["open", "hidden"])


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


def with_progress(change):
    def lie(outcome):
        model = outcome.model
        return replace(
            outcome, model=totals_model(model.schema, model.contributors, change(progress_of(model)))
        )

    return lie


def one_more(total):
    return (total[0] + 1, *total[1:])


@pytest.mark.threat("T1")
def test_t1_a_forged_opened_total_is_refused(refused):
    walk = PlanWalk(plan_config(hidden=True))
    walk.sum_lie = lambda opened: replace(opened, total=one_more(opened.total))
    walk.run_sum()
    first, second = refused(walk)
    assert "the total is not the sum of what the roster has committed to" in first
    assert "is not its roster's sum" in second


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("T1")
@both_modes
@pytest.mark.parametrize("which", [0, 1], ids=["earlier", "newest"])
def test_t1_a_forged_total_in_the_model_is_refused(refused, hidden, which):
    def forged(progress):
        sums = (replace(s, total=one_more(s.total)) if k == which else s for k, s in enumerate(progress.sums))
        return replace(progress, sums=tuple(sums))

    walk = PlanWalk(plan_config(hidden=hidden))
    walk.run_sum()
    walk.run_sum(outcome_lie=with_progress(forged))
    first, second = refused(walk)
    assert first == "round 2: the model is false: its totals are not those that were summed"
    assert second == "the sums in the model of round 2 do not replay"


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("T2")
@pytest.mark.parametrize(
    ("hidden", "why"),
    [
        (False, "a sum needs the whole roster"),
        (True, "the roster is [0, 2, 3, 4], and must be [0, 1, 2, 3, 4]"),
    ],
)
def test_t2_a_sum_without_one_member_is_refused(refused, hidden, why):
    """A member of size 0 fills the place, so that the contract's `min_updates` is met."""
    walk = PlanWalk(plan_config(hidden=hidden, stakes=(*STAKES, DeclaredSize(0))))
    walk.run_round(absent=[1], refused={5: Reason.OFF_ROSTER})
    first, second = refused(walk)
    assert why in first
    assert ("the roster of round 1" if hidden else "lacks the entries of [1]") in second


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("T2")
@both_modes
def test_t2_a_restart_without_a_member_that_has_not_agreed_is_refused(refused, hidden):
    walk = PlanWalk(plan_config(hidden=hidden))
    walk.run_sum()
    walk.remove(4)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("ledgerfed.consensus.totals.plan.blocking_leavers", lambda *_: ())
        walk.run_sum()
    first, second = refused(walk)
    assert Reason.WRONG_BASE in first  # a halted plan has other terms than its first sum
    assert "not all of the members [4] allow that" in second


@pytest.mark.threat("T2", "T3")
@pytest.mark.parametrize(
    ("roster", "why"),
    [
        ((*STAKES, DeclaredSize(4)), "the size of member 5 from 0 to 4"),
        ((DeclaredSize(128), *STAKES[1:], DeclaredSize(0)), "the size of member 0 from 64 to 128"),
        (
            (DeclaredSize(0, allows_restart=True), *STAKES[1:], DeclaredSize(0)),
            "whether member 0 allows a restart",
        ),
    ],
)
def test_t2_an_epoch_that_adds_to_a_stake_is_refused(refused, roster, why):
    walk = PlanWalk(plan_config(hidden=False))
    walk.run_sum()
    walk.propose(walk.change(joins=1, roster=roster, min_updates=sum(stake.size > 0 for stake in roster)))
    walk.mine_past(walk.now.deadline)
    walk.open_epoch()
    first, second = refused(walk)
    assert why in first
    assert "an epoch changes the stake" in second


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("T3")
@both_modes
@pytest.mark.parametrize("declared", [4, 256])
def test_t3_a_small_member_cannot_use_the_bounds_of_a_large_one(refused, hidden, declared):
    walk = PlanWalk(plan_config(hidden=hidden))
    inflated = {"values": (5, 0, 0, 0, 0), "cases": declared}
    walk.summand_lie = lambda node, summand: replace(summand, **inflated) if node == 1 else summand
    walk.terms_lie = lambda node, terms: walk.terms if node == 1 else terms
    walk.run_sum()
    first, second = refused(walk)
    if declared == 256:
        assert (Reason.TOO_FEW_SAMPLES in first, "the size that member 1 declares" in second) == (True, True)
    else:
        assert (Reason.FALSE_PROOF if hidden else Reason.OUT_OF_RANGE) in first
        assert ("has a false proof" if hidden else "member 1 exceeds its bounds") in second


@pytest.mark.threat("T4")
@pytest.mark.parametrize(
    ("part", "why"),
    [
        ("asks", "its next step does not follow from the totals"),
        ("tables", "its tables do not follow from the totals"),
        ("sizes", "its sizes are not the roster's"),
    ],
)
def test_t4_a_changed_step_or_table_is_refused(refused, part, why):
    def changed(progress):
        lies = {
            "asks": (replace(progress.asks[0], numbers=("2",)),),
            "tables": ({"rate": 1},),
            "sizes": (4,) * 5,
        }
        return replace(progress, **{part: lies[part]})

    walk = PlanWalk(plan_config(hidden=False))
    walk.run_sum(outcome_lie=with_progress(changed))
    assert refused(walk) == (
        f"round 1: the model is false: {why}",
        f"the {part} in the model of round 1 do not replay",
    )


@pytest.mark.threat("T4")
def test_t4_a_newton_point_that_is_off_by_its_last_bit_is_refused(refused):
    def moved(progress):
        (ask,) = progress.asks
        assert ask.step == "gradient"
        return replace(
            progress, asks=(replace(ask, numbers=(str(int(ask.numbers[0]) + 1), *ask.numbers[1:])),)
        )

    walk = study_walk("cox", hidden=False)
    walk.run_sum()
    walk.run_sum(outcome_lie=with_progress(moved))
    assert refused(walk) == (
        "round 2: the model is false: its next step does not follow from the totals",
        "the asks in the model of round 2 do not replay",
    )


@pytest.mark.ci
@pytest.mark.threat("T4")
@pytest.mark.parametrize("key", ["params", "covariance", "influence"])
def test_t4_a_final_table_with_two_figures_swapped_is_refused(refused, key):
    def swapped(progress):
        (table,) = progress.tables
        first, second, *others = table[key]
        assert (table["status"], progress.asks) == ("done", ())
        return replace(progress, tables=({**table, key: [second, first, *others]},))

    walk = study_walk("linear", hidden=False)
    walk.run_sum()
    walk.run_sum()
    walk.run_sum(outcome_lie=with_progress(swapped))
    assert refused(walk) == (
        "round 3: the model is false: its tables do not follow from the totals",
        "the tables in the model of round 3 do not replay",
    )


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("T5")
@both_modes
def test_t5_a_member_cannot_declare_less_than_its_pull(refused, hidden):
    walk = PlanWalk(plan_config(hidden=hidden))
    walk.run_sum()

    def modest(node, summand):
        return replace(summand, values=(*summand.values[:-1], 4097), votes=(1,)) if node == 4 else summand

    walk.summand_lie = modest
    walk.run_sum()
    first, second = refused(walk)
    assert (Reason.FALSE_PROOF if hidden else Reason.OUT_OF_RANGE) in first
    assert ("has a false proof" if hidden else "member 4 exceeds its bounds") in second
