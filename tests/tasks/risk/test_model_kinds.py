"""Figures name their model, and a prediction names the predictors that it could not read."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.metrics import calibration
from ledgerfed.tasks.risk.model.personalisation.own_weight import own_weight
from ledgerfed.tasks.risk.model.personalisation.personal import own_comparison

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


@pytest.fixture(scope="module")
def rows():
    """The first site's log odds are 1.2 higher."""
    rng, site = np.random.default_rng(0), np.arange(1200) % 4
    age, state = rng.normal(70, 10, 1200), rng.choice(["alert", "coma"], 1200, p=[0.8, 0.2])
    y = rng.logistic(size=1200) < (age - 85) / 12 + 2.5 * (state == "coma") + 1.2 * (site == 0)
    return pd.DataFrame({"member": site, "age": age, "state": state, "y": y.astype(int)})


@pytest.fixture(scope="module", params=["open", pytest.param("secure-sum", marks=pytest.mark.slow)])
def fed(request, rows):
    return lf.simulate_risk(rows, privacy=request.param)


def test_the_certified_row_shows_the_miscalibration_that_the_personal_model_hides(fed, rows):
    own, rounds = rows[rows.member == 0], fed.trained.rounds
    intercept, _ = calibration(own.y.to_numpy(float), fed.predict(own[["age", "state"]]).risk.to_numpy())
    assert intercept > 0.6
    weight = own_weight(rounds.decided[::-1], 0, fed.trained.secure and fed.trained.secure.privacy)
    on_node = own_comparison(
        fed.trained.cohorts["0"], fed.basis, rounds.model, weight, rounds.fit, certified=True
    )
    for table in (on_node, fed.compare(certified=True).query("member == '0'")):
        by_kind = table.set_index("model_kind")
        assert by_kind.model["personal"] == "federated"
        assert by_kind.calibration_intercept["personal"] == pytest.approx(0, abs=0.1)
        assert by_kind.calibration_intercept["certified"] == pytest.approx(intercept, abs=0.05)


def test_printed_predictions_show_the_risk(fed):
    with pd.option_context("display.max_columns", 2):
        assert "risk" in str(fed.predict()).splitlines()[0].split()


def test_a_prediction_names_its_model(fed):
    patient = pd.DataFrame({"age": [70], "state": "coma"})
    assert fed.predict(patient).model_kind.item() == "certified"
    assert fed.predict(patient.assign(member=0)).model_kind.item() == "personal"


def test_each_row_names_its_own_unread_predictors(fed):
    ages, states = [70, 70, 70, None, None], ["coma", "comatose", None, "comatose", "alert"]
    doubts = fed.predict(pd.DataFrame({"age": ages, "state": states})).doubts
    assert [text.partition(":")[0] for text in doubts] == ["", "state", "state", "age, state", "age"]
    assert fed.predict(pd.DataFrame({"age": [70]})).doubts.item().startswith("state: missing")
