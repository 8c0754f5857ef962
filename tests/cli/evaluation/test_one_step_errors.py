"""The one-step errors of `demo --json` mean what they meant at 80fc69b."""

from __future__ import annotations

import numpy as np
import pytest

from ledgerfed.cli.evaluation.demo import HEALTH, TRANSIT, demo_config, demo_members
from ledgerfed.cli.evaluation.one_step import one_step_errors


@pytest.mark.parametrize(
    ("scenario", "released"),
    [
        pytest.param(TRANSIT, {"local": 0.881584, "centralized": 0.928543}, marks=pytest.mark.slow),
        (HEALTH, {"local": 0.949794, "centralized": 0.944939}),
    ],
    ids=["transit", "health"],
)
def test_errors_that_need_no_round_are_those_that_80fc69b_printed(scenario, released):
    members, genesis = demo_members(0, scenario), demo_config(scenario=scenario).genesis_model()
    errors = one_step_errors(members, genesis, scenario.basis, scenario.windows, scenario.naive_lag)
    for model, figure in released.items():
        logs = [np.log(errors[member][model]) for member in members if member.attack is None]
        assert np.exp(np.mean(logs)) == pytest.approx(figure, abs=1e-4)
