import numpy as np
import pytest
from support.risk.risk_sites import cohorts, sites

from ledgerfed.results.risk.odds_ratios import SWITCHED_OFF
from ledgerfed.tasks.risk.model.newton import newton_step
from ledgerfed.tasks.risk.model.ridge import REACH, TUNED, choose_ridge


def test_a_penalty_that_is_far_too_large_falls_less_each_round_and_then_stays():
    basis, members = cohorts(*sites(), nonlinear=False)
    steps, before = [newton_step(c.rows(basis), basis, None, c.units) for c in members], np.full(2, 5e4)
    fallen = [np.log(before / choose_ridge(steps, basis, before, 1.0, n)).mean() for n in (2, 8, TUNED)]
    assert fallen == pytest.approx([REACH / 2, REACH / 8, 0])


@pytest.mark.slow
def test_a_modality_of_noise_gets_a_larger_penalty_than_one_that_predicts():
    outcomes, tables = sites()
    noise = tables["labs"][["unique_id"]].assign(
        **{f"x{k}": np.random.default_rng(k).normal(size=720) for k in range(30)}
    )
    basis, members = cohorts(outcomes, {"labs": tables["labs"], "noise": noise}, nonlinear=False)
    steps = [newton_step(c.rows(basis), basis, None, c.units) for c in members]
    labs, others = choose_ridge(steps, basis, np.full(2, 0.1), 1.0, 1)
    assert 5 * labs < others < SWITCHED_OFF
