"""`simulate` with secure sums."""

import json

import numpy as np
import pandas as pd
import pytest
from typer.testing import CliRunner

import ledgerfed as lf
from ledgerfed.cli.app import app
from ledgerfed.data.regression import model_to_precision, model_to_theta
from ledgerfed.errors import InvalidValueError

SECURE = {"privacy": "secure-sum", "family": "ar"}


def shops(*days):
    """Return generated daily sales with a weekly pattern; all shops end on one day."""
    rng, week = np.random.default_rng(0), np.array([0, 1, 2, 1, 3, 8, 6])
    frames = []
    for number, rows in enumerate(days):
        times = pd.date_range(end="2025-06-30", periods=rows)
        sales = 50 + week[times.day_of_week] + np.convolve(rng.standard_normal(rows + 3), np.ones(4), "valid")
        frames.append(pd.DataFrame({"unique_id": f"shop {number}", "ds": times, "y": sales}))
    return pd.concat(frames, ignore_index=True)


@pytest.fixture(scope="module")
def secure():
    return lf.simulate(shops(300, 300, 300, 300, 110, 20), 3, **SECURE)


def test_members_take_part_in_as_many_sums_as_their_histories_allow(secure):
    assert [manifest.sums.roster for manifest in secure.played.decided] == [
        (0, 1, 2, 3, 4),
        *[(0, 1, 2, 3)] * 2,
    ]
    assert secure.notes[-1].startswith("updates are hidden; 3 sums of 4 to 5 members made the model. Until")
    assert any("'shop 4' skipped round 2, 3: the next sum needs" in note for note in secure.notes)
    assert secure.refused.empty


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*shop 5")
def test_forecasts_are_as_good_as_with_open_updates_and_reach_a_member_without_a_batch(secure):
    plain = lf.simulate(shops(300, 300, 300, 300, 110, 20), 3, family="ar", privacy="open")
    hidden, seen = (fed.cross_validation(n_windows=2, step_size=10) for fed in (secure, plain))
    assert hidden["alone"].equals(seen["alone"])
    assert not hidden["ledgerfed"].equals(hidden["alone"])
    errors = [fed.compare()["together"][:4].mean() for fed in (secure, plain)]
    assert errors[0] == pytest.approx(errors[1], rel=0.03)
    with pytest.warns(UserWarning, match="shop 5"):
        assert secure.forecast(level=[80])["unique_id"].nunique() == 6


def test_rounds_is_the_most_batches_of_a_history():
    (manifest,) = lf.simulate(shops(*[300] * 4), 3, rounds=1, **SECURE).played.decided
    assert 4 * 220 < manifest.sums.cases < 4 * 240, "all rows but the 60 oldest, and those that serve as lags"


@pytest.mark.ci
@pytest.mark.threat("H7")
@pytest.mark.parametrize("attack", ["sign flip", "free rider"])
def test_a_hostile_member_moves_the_model_a_little_and_is_not_named(attack):
    df = shops(*[300] * 10)
    honest, attacked = (lf.simulate(df, 3, hostile, **SECURE) for hostile in (None, {"shop 3": attack}))
    moved = model_to_theta(honest.played.model) - model_to_theta(attacked.played.model)
    a_row = model_to_precision(honest.played.model) / (10 * 4 * len(moved))
    assert 0 < moved @ a_row @ moved < 0.1, "the squared change of a forecast, over the noise"
    assert attacked.refused.empty
    assert "is neither rejected nor named" in attacked.notes[-1]


@pytest.mark.slow
def test_with_too_few_batches_for_a_sum_each_series_is_forecast_alone(tmp_path):
    df = shops(*[600] * 4, *[300] * 3)  # with the waves of the year, a batch is a year
    fed = lf.simulate(df, 3, **SECURE)
    assert not fed.trained_together
    assert "each series has only its local forecast, as in a study until 'shop 4'" in fed.notes[-1]
    with pytest.raises(InvalidValueError, match=r"5 members with a batch, and 'shop 4' has none.*Leave out"):
        lf.simulate(df, 3, workspace=tmp_path / "ledger")


@pytest.mark.parametrize(
    ("given", "said"),
    [({"privacy": "secure"}, "got 'secure'"), ({**SECURE, "rounds": -1}, "from 0, got -1")],
)
def test_bad_settings_are_refused(given, said):
    with pytest.raises(InvalidValueError, match=said):
        lf.simulate(shops(*[100] * 4), 3, **given)


@pytest.mark.slow
def test_the_command_takes_privacy_and_leaves_epsilon_to_risk(tmp_path):
    shops(*[120] * 4).to_csv(table := tmp_path / "shops.csv", index=False)
    asked = ["simulate", str(table), "--family", "ar", "--privacy", "secure-sum"]
    notes = json.loads(CliRunner().invoke(app, [*asked, "--json"]).stdout)["notes"]
    assert any(note.startswith("updates are hidden; 1 sum of 4 members made the model") for note in notes)
    assert "--epsilon belongs to --task risk" in str(
        CliRunner().invoke(app, [*asked, "--epsilon", "1"]).exception
    )


@pytest.mark.slow
@pytest.mark.integration
@pytest.mark.parametrize("days", [(300, 300, 300, 300, 110), (200, 200, 200, 20)])
def test_the_ledger_certifies_the_same_model(tmp_path, days):
    df, hostile = shops(*days), {"shop 1": "sign flip"}
    real = lf.simulate(df, 3, hostile, workspace=tmp_path / "ledger", **SECURE)
    assert len(real.played.decided) > 1
    assert real.model == lf.simulate(df, 3, hostile, **SECURE).model
    assert real.refused.empty
