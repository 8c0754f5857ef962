"""Rounds without a chain decide as rounds with one do; a node may lag behind in them."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from support.consensus.dry_runs import dry_rounds

from ledgerfed.cli.evaluation.demo import TRANSIT, demo_config
from ledgerfed.consensus.information.regret import share
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.regression import model_to_theta
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.model.training.local import LocalModel, PreparedSeries, fit_local, prepare

NODES = 5
LATE = 2


@pytest.fixture(scope="module")
def trained() -> tuple[list[PreparedSeries], list[LocalModel]]:
    series = [prepare(panel, TRANSIT.windows(panel), TRANSIT.basis) for panel in load_transit()[:NODES]]
    return series, [fit_local(prepared, load_family("ar")) for prepared in series]


def config(stale_rounds: int):
    base = demo_config(NODES)
    return replace(base, gates=replace(base.gates, stale_rounds=stale_rounds, stale_discount=ONE // 2))


@pytest.mark.integration
def test_a_node_that_trains_on_the_model_of_two_rounds_ago_counts_a_quarter(trained) -> None:
    for number, outcome in enumerate(dry_rounds(config(2), *trained, {}, 4, behind={LATE: 2}), start=1):
        age = min(2, number - 1)  # the first round has the genesis model alone
        verdict = outcome.verdicts[LATE]
        assert verdict.admitted
        assert dict(verdict.measures)["staleness"] == age
        assert all(dict(v.measures)["staleness"] == 0 for v in outcome.verdicts if v.index != LATE)
        if age:
            kept = share(dict(verdict.measures)["regret"], config(2).gates.regret_scale) / ONE
            assert verdict.weight == pytest.approx(kept * ONE / 2**age, rel=0.02)


def test_a_node_that_lags_further_than_allowed_is_refused_and_its_federation_goes_on(trained) -> None:
    outcomes = dry_rounds(config(1), *trained, {}, 3, behind={LATE: 2})
    assert [o.verdicts[LATE].reason for o in outcomes] == [
        Reason.ADMITTED,
        Reason.ADMITTED,
        Reason.WRONG_BASE,
    ]
    assert all(v.admitted for v in outcomes[-1].verdicts if v.index != LATE)


@pytest.mark.integration
def test_models_that_no_basis_can_hold_take_part_and_the_shared_model_beats_naive(trained) -> None:
    series, families = trained[0], ("ar", "arma", "local_level", "markov_switching", "ar")
    locals_ = [fit_local(prepared, load_family(f)) for prepared, f in zip(series, families, strict=True)]
    outcomes = dry_rounds(config(2), series, locals_, {}, 2)
    for outcome in outcomes:
        assert [verdict.reason for verdict in outcome.verdicts] == [Reason.ADMITTED] * NODES
        assert all(verdict.weight for verdict in outcome.verdicts)
    theta = model_to_theta(outcomes[-1].model)
    for prepared in series:
        X, y = prepared.holdout.sample()
        naive = np.append(np.full(7, np.nan), prepared.holdout.y[:-7])[prepared.holdout.rows]
        assert np.linalg.norm(y - X @ theta) < 0.9 * np.linalg.norm(y - naive)
