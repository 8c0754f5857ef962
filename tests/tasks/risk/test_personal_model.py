"""A plant of three machines gets its own model, in its own units, only where that predicts better."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from scipy.special import logit

import ledgerfed as lf
from ledgerfed.data.metrics import auroc
from ledgerfed.protocol.versions import RULES_7
from ledgerfed.tasks.risk.model.predictions.predict import Predictor

pytestmark = pytest.mark.filterwarnings("ignore")
ODD = "plant 3"


def machines(seed):
    """Return four plants of three machines. The last runs at a steady low flow, whose dips are its faults."""
    rng, number = np.random.default_rng(seed), np.arange(840)
    is_odd, (vibration, flow) = number % 4 == 3, rng.normal(size=(2, len(number)))
    return pd.DataFrame(
        {
            "unique_id": 100 * seed + number % 12,
            "ds": number // 12,
            "member": [f"plant {k % 4}" for k in number],
            "vibration": 4 + vibration,
            "flow": np.where(is_odd, 75 + flow / 50, 120 + 10 * flow),
            "y": 1 * (rng.logistic(size=len(number)) < np.where(is_odd, -3 * flow, 2 * vibration) - 0.5),
        }
    )


@pytest.fixture(scope="module")
def fed():
    return lf.simulate_risk(machines(0), privacy="open", min_units=2)


@pytest.fixture(scope="module")
def later():
    return machines(1).query("member == @ODD")


def test_a_small_plant_at_another_operating_point_keeps_its_own_signal(fed, later):
    best = auroc(later.y.to_numpy(float), -later.flow.to_numpy())
    found = fed.compare(later).set_index("model").auroc
    assert found.centralized < 0.6
    assert min(found.local, found.federated) > best - 0.02


def test_contributions_and_intervals_follow_the_own_model(fed, later):
    found = fed.predict(later.drop(columns="y"))
    np.testing.assert_allclose(
        found.baseline + found.filter(like="contribution").sum(axis=1), logit(found.risk)
    )
    widths = logit(found["risk-hi-95"]) - logit(found["risk-lo-95"])
    assert 0.5 < widths.median() < 3


def test_alike_plants_keep_the_gain_of_the_global_model():
    fed = lf.simulate_risk(machines(0).query("member != @ODD"), privacy="open", min_units=2)
    losses = fed.compare(machines(1).query("member != @ODD")).groupby("model").log_loss.mean()
    assert losses.federated < min(1.005 * losses.centralized, losses.local)


def test_a_federation_of_earlier_rules_blends_as_it_did(fed):
    trained = fed.trained
    own = replace(trained.cohorts[ODD], rules=RULES_7)
    found = Predictor.of(trained.basis, trained.rounds.model, trained.rounds.fit, own)
    assert found.local.units is None
    assert not found.own_part.any()
