"""A member's answers become integers within its bounds, or an error; totals are those of the pooled rows."""

from dataclasses import dataclass, replace
from fractions import Fraction

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.statistics.small_study import STAKES, TOTALS, Figures, totals_config, totals_run

from ledgerfed.consensus.totals.quantities import decode
from ledgerfed.node.runtime.summing import totals_of
from ledgerfed.node.simulation.loop import Until, play_rounds
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.answers import COMPLETE, NO_SIZE, AnsweringTask, Onlooker
from ledgerfed.protocol.totals import MAX_SIZE, DeclaredSize, FixedPlan, Quantity, progress_of


@dataclass(frozen=True)
class Given:
    numbers: list
    secret: bytes = b"secret"
    digest: bytes = b""

    def answer(self, ask, progress):
        return self.numbers


def one_sum(quantity, answers, stakes=STAKES):
    config = totals_config(hidden=True, stakes=stakes, plan=FixedPlan(((quantity,),)))
    run = SumRun(config, [AnsweringTask(one) for one in answers])
    run.play()
    return run


def played(run):
    return play_rounds(run, Until(spent=True, aborted=True), lambda *_: None)


def test_both_modes_give_the_same_exact_totals_and_end_with_the_plan():
    hidden, shown = (played(totals_run(hidden=hidden)) for hidden in (True, False))
    progress = progress_of(hidden.model)
    assert hidden.model.hash() == shown.model.hash()
    assert totals_of(TOTALS, progress) == [[[10, 8], [0, 1, 1]], [[2.5, -1.25], [1.0, -5.0]]]
    assert progress.sums[1].declared == ((1,), (1,), (2,), (2,))
    assert (len(hidden.rounds), hidden.sat_out) == (2, ())


def test_a_member_declares_its_size_and_spends_nothing():
    run = totals_run(hidden=True)
    run.play()
    assert [(one.cases, one.spends) for one in run.summands.values()] == [(s.size, ()) for s in STAKES]


def test_a_complete_plan_and_a_size_of_0_are_no_faults():
    config = totals_config(hidden=True, stakes=(*STAKES, DeclaredSize(0)))
    run = SumRun(config, [*(AnsweringTask(Figures(1)) for _ in STAKES), Onlooker()])
    assert len(played(run).decided) == 2
    run.play()
    assert {one.why for one in run.sat_out} == {COMPLETE, NO_SIZE}


@given(
    bound=st.integers(1, 1 << 40),
    sizes=st.lists(st.integers(1, MAX_SIZE), min_size=4, max_size=4),
    direction=st.lists(st.floats(-1, 1), min_size=1, max_size=6).filter(lambda v: max(map(abs, v)) > 1e-3),
)
def test_reals_on_their_bound_pass_and_keep_the_precision_of_floats(bound, sizes, direction):
    quantity, unit = Quantity("real", len(direction), bound), np.array(direction) / np.linalg.norm(direction)
    answers = [unit * float(bound * size) for size in sizes]
    run = one_sum(quantity, [Given([one]) for one in answers], [*map(DeclaredSize, sizes)])
    assert not run.sat_out
    (found,) = decode([quantity], progress_of(run.model()).sums[0].total, largest=max(sizes))
    for total, parts in zip(found, zip(*answers, strict=True), strict=True):
        assert abs(Fraction(total, 1 << 64) - sum(map(Fraction, parts))) <= bound * max(sizes) / 2**50


@pytest.mark.parametrize(
    ("quantity", "numbers", "said"),
    [
        (Quantity("count", 2), [[32, 1]], "exceeds its bound of 1 a row for 32 rows, and nothing is clipped"),
        (Quantity("real", 1, 2), [[64.001]], "exceeds its bound of 2 a row for 32 rows"),
        (Quantity("real", 1), [[1e308]], "exceeds its bound"),
        (Quantity("count", 1), [[1e308]], "exceeds its bound"),
        (Quantity("real", 1), [[np.nan]], "is not finite"),
        (Quantity("count", 1), [[0.5]], "takes whole numbers from 0"),
        (Quantity("flag", 1, 5), [[-1]], "takes whole numbers from 0"),
        (Quantity("count", 2), [[1]], "is a list of 2 numbers"),
        (Quantity("count", 1), [["many"]], "is a list of 1 numbers"),
        (Quantity("count", 1), [[1], [1]], "asks for 1 quantities, and this member's task gives 2"),
        (Quantity("pull", 1), [[3e5]], "is a pull above 262144"),
    ],
)
def test_an_answer_that_does_not_fit_is_refused_and_no_sum_happens(quantity, numbers, said):
    run = one_sum(quantity, [*[Given([[0] * quantity.size])] * 3, Given(numbers)])
    ((index, why),) = ((one.index, one.why) for one in run.sat_out)
    assert index == 3
    assert said in why
    assert len(run.models) == 1


def test_flags_repeat_for_one_secret_and_question_and_differ_otherwise():
    flag, large = Quantity("flag", 8, 5), Given([[9] * 8] * 2)

    def sent(answers, secret=b""):
        config = totals_config(hidden=True, plan=FixedPlan(((flag, flag), (flag, flag))))
        run = SumRun(config, [AnsweringTask(answers, secret)] * 4)
        found = []
        for _ in range(2):
            run.play()
            found += [half for one in run.summands.values() for half in (one.values[:8], one.values[8:])]
        return found

    assert sent(large) == sent(large, b"unused") == sent(replace(large, secret=b""), large.secret)
    assert len({*sent(large), *sent(replace(large, secret=b"another"))}) == 32
