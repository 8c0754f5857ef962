"""What studies fuse is what the protocol does: the same integers, the same caps, the same centre."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from small_case import case_of, panel, trained

from experiments.personal.fusing import combine, fuse_exactly
from ledgerfed.cli.evaluation.attacks.byzantine import dry_rounds
from ledgerfed.cli.evaluation.demo import FAMILIES, SCENARIOS, DemoScenario, demo_config
from ledgerfed.data.regression import dequantise, model_to_precision, model_to_theta
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.model.training.local import fit_local, prepare
from ledgerfed.tasks.forecast.model.training.update import make_update, notices_drift


@pytest.mark.integration
@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario.name)
def test_honest_updates_make_the_model_that_the_protocol_decides_on(scenario: DemoScenario) -> None:
    series = [prepare(p, scenario.windows(p), scenario.basis) for p in scenario.panels()]
    families = [load_family(FAMILIES[i % len(FAMILIES)]) for i in range(len(series))]
    locals_ = [fit_local(prepared, family) for prepared, family in zip(series, families, strict=True)]
    config = demo_config(len(series), scenario)
    unscored = replace(config.gates, regret_scale=1 << 32)  # scores, too, are left out of the comparison
    config = replace(config, gates=unscored)
    base, declared = config.genesis_model(), False
    for outcome in dry_rounds(config, series, locals_, {}, 2):
        forgets = [declared or notices_drift(prepared, base) for prepared in series]
        nodes = list(zip(series, locals_, forgets, strict=True))
        admitted = [n for n, verdict in zip(nodes, outcome.verdicts, strict=True) if verdict.admitted]
        updates = [make_update(b, local, base, forgets=f) for b, local, f in admitted]
        theta, weights = combine(updates)
        decided = [verdict.weight for verdict in outcome.verdicts if verdict.admitted]
        np.testing.assert_allclose(weights, decided, rtol=0, atol=2)  # the share by regret is rounded down
        np.testing.assert_allclose(theta, model_to_theta(outcome.model), rtol=0, atol=1e-5)
        fused = fuse_exactly([dequantise(update) for update in updates])
        np.testing.assert_allclose(fused.theta, theta, rtol=0, atol=1e-9)
        expected = model_to_precision(outcome.model) / outcome.model.contributors
        np.testing.assert_allclose(fused.precision_mean, expected, rtol=0, atol=1e-4 * expected.max())
        base, declared = outcome.model, outcome.drift.declared


def test_a_node_with_much_data_and_one_with_odd_data_lose_weight() -> None:
    nodes = trained(case_of(tuple(panel(seed) for seed in range(6))))
    messages = [node.information for node in nodes]
    assert max(fuse_exactly(messages).weights) == ONE
    R = messages[0].R
    odd = type(messages[0])(messages[0].n, messages[0].s2, R, messages[0].z - 60.0, messages[0].residual)
    assert fuse_exactly([odd, *messages[1:]]).weights[0] < ONE // 10
    loud = type(odd)(odd.n, odd.s2 / 100, 10 * R, 10 * messages[0].z, odd.residual)
    assert fuse_exactly([loud, *messages[1:]]).weights[0] < ONE // 4
