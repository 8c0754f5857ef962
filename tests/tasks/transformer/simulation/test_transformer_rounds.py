"""The Transformer's simulations with sparse updates, other rules and gossip, on generated data."""

import re

import numpy as np
import pandas as pd
import pytest
from support.forecast.forecast_transformers import cyclic
from support.risk.risk_sites import sites

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError

pytestmark = [pytest.mark.slow, pytest.mark.torch, pytest.mark.filterwarnings("ignore::UserWarning")]
SHORT = {"rounds": 1, "options": {"steps": 2}}


def forecasting(members=5, **options):
    rows = [*(cyclic(160, f"m{seed}", seed) for seed in range(members)), cyclic(160, "young").tail(30)]
    return lf.simulate(pd.concat(rows), 3, client="transformer", **{**SHORT, **options})


def risks(**options):
    return lf.simulate_risk_transformer(*sites(members=5, each=60), "site", **{**SHORT, **options})


@pytest.mark.parametrize(
    "model_of",
    [lambda **options: forecasting(**options).model, lambda **options: risks(**options).verdicts().model[0]],
    ids=["forecasts", "risks"],
)
def test_each_option_gives_a_model_of_its_own_and_its_default_the_usual_one(model_of):
    chosen = [
        {},
        {"top_k": 0.1},
        {"bits": 16},
        {"rule": "median"},
        {"gossip_steps": 1},
        {"gossip_steps": 1, "topology": "ring"},
    ]
    models = [model_of(**options) for options in chosen]
    assert len({*models}) == len(chosen)
    assert model_of(top_k=1, gossip_steps=0, rule="centered-clipping") == models[0]


def test_a_round_with_top_k_changes_few_weights():
    first, second = (forecasting(rounds=rounds, top_k=0.01).played.shared.vector for rounds in (1, 2))
    assert 0 < np.mean(first != second) < 5 * 0.011


def test_three_members_gossip_beside_a_fourth_that_cannot_train():
    federation = forecasting(3, gossip_steps=2, topology="ring", rounds=2)
    assert len(federation.played.decided) == 2
    assert len(federation.forecast().dropna()) == 4 * 3


def test_a_member_alone_trains_as_often_as_one_that_gossips(monkeypatch):
    from ledgerfed.tasks.transformer.model.risk_client import RiskClient

    calls, fit = [], RiskClient.fit
    monkeypatch.setattr(RiskClient, "fit", lambda *given: calls.append(1) or fit(*given))
    federation = risks(gossip_steps=2, rounds=2)
    together = len(calls)
    federation.compare(alone=True)
    assert together == len(calls) - together == 5 * 2 * 3
    assert not np.allclose(federation.predict(round=1).risk, federation.predict().risk)


@pytest.mark.parametrize("wrong", [{"top_k": 0}, {"gossip_steps": 65}, {"bits": 4}, {"topology": "star"}])
def test_a_wrong_option_for_risks_is_named(wrong):
    with pytest.raises(InvalidValueError, match=next(iter(wrong))):
        risks(**wrong)


@pytest.mark.parametrize("simulate", [forecasting, risks])
def test_a_share_of_the_members_trains_until_the_losses_stall_and_the_best_weights_are_saved(
    simulate, tmp_path
):
    options = {"fraction": 0.1, "options": {"steps": 2, "learning_rate": 0.1}}
    federation = simulate(rounds=30, patience=1, **options)
    notes = " ".join(federation.notes)
    best = int(re.search(r"round (\d+) was best", notes)[1])
    assert "so it is raised" in notes
    federation.save(tmp_path / "best", best=True)
    simulate(rounds=best, **options).save(tmp_path / "then")
    assert (tmp_path / "best").read_bytes() == (tmp_path / "then").read_bytes()
