"""Columns that are known only up to the present improve forecasts, and never look ahead."""

import numpy as np
import pandas as pd
import pytest
from support.forecast.observed import errors, lacking, sensed

import ledgerfed as lf
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.errors import NotFoundError
from ledgerfed.tasks.forecast.families.chronos import QUANTILES
from ledgerfed.tasks.forecast.model.one_series import forecast
from ledgerfed.tasks.forecast.simulation.covariates import chosen_basis
from ledgerfed.tasks.forecast.simulation.rounds import play
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan


@pytest.mark.slow
@pytest.mark.parametrize("rho", [0.0, pytest.param(0.95, marks=pytest.mark.slow)])
def test_a_sensor_serves_those_who_have_it_and_does_not_harm_the_member_who_lacks_it(rho):
    df = sensed(300, rho=rho)
    fed = lf.simulate(lacking(df, df["unique_id"] == "d"), h=1, privacy="open")
    found, without = errors(fed), errors(lf.simulate(df, h=1, ignore="sensor", privacy="open"))
    assert found[:3].max() < 1.2 < 2.5 < without.min()
    assert found["d"] == pytest.approx(without["d"], rel=0.02)
    assert fed.refused.empty
    assert not any("given up" in line for line in fed.summary())
    assert "observed: sensor (1 row before)" in fed.notes
    assert "d: no readings of 'sensor'; forecast without it" in fed.notes


@pytest.mark.slow
def test_useless_columns_leave_the_model_as_it_is_and_the_useful_lag_is_found_among_them():
    df = sensed(120, lag=3, useless=20)
    df["noise0"] = df["noise1"] > 2  # a rare flag
    fed = lf.simulate(df, h=1, ignore=["sensor"], privacy="open")
    assert fed.model == lf.simulate(df[["unique_id", "ds", "y"]], h=1, privacy="open").model
    assert any(note.startswith("not used: noise0, noise1,") for note in fed.notes)
    assert "observed: sensor (3 rows before)" in lf.simulate(df, h=1, privacy="open").notes
    with pytest.raises(NotFoundError, match="no column 'censor' to ignore; the covariates are noise0"):
        lf.simulate(df, h=1, ignore="censor", privacy="open")


@pytest.mark.slow
@pytest.mark.parametrize("freq", ["D", pytest.param("h", marks=pytest.mark.slow)])
def test_cross_validation_uses_no_reading_after_its_cutoff(freq):
    df = sensed(160, "abcd" if freq == "h" else "a", rho=0.8, freq=freq)
    cutoff = df["ds"].iloc[-5]

    def forecasts(changed):
        other = df.assign(sensor=df["sensor"].mask(changed, 2 - df["sensor"]))
        found = lf.simulate(other, h=4, privacy="open").cross_validation(n_windows=1, level=[80])
        assert (found["cutoff"] == cutoff).all()
        return found.filter(like="ledgerfed").to_numpy()

    usual = forecasts(df["ds"].isna())
    assert np.array_equal(forecasts(df["ds"] > cutoff), usual)
    assert np.abs(forecasts(df["ds"] == cutoff) - usual).max() > 5


@pytest.mark.slow
def test_intervals_widen_where_the_sensor_is_not_known_any_more_and_when_it_is_late():
    df = sensed(members="a", lag=2)
    fed = lf.simulate(df, h=3, privacy="open")

    def widths(federation):
        found = federation.forecasts(level=[80])
        low, high = found.found[0].bands[80]
        return high - low, found.notes

    assert widths(fed)[0] == pytest.approx([2.6, 2.6, 26], rel=0.25)
    late, notes = widths(lf.simulate(lacking(df, df["ds"] == df["ds"].max()), h=3, privacy="open"))
    assert late == pytest.approx([2.6, 26, 26], rel=0.25)
    assert "'sensor' has no reading in the newest row; its own forecast stands in" in notes
    dead, notes = widths(lf.simulate(lacking(df, df["ds"] > df["ds"].iloc[-11]), h=3, privacy="open"))
    assert dead == pytest.approx([26, 26, 26], rel=0.25)
    assert "'sensor' has no reading in the newest 10 rows; the forecast is made without it" in notes


@pytest.mark.slow
def test_a_persistent_sensor_is_forecast_beyond_its_lag():
    df = sensed(rho=0.97)
    assert (
        errors(lf.simulate(df, h=4, privacy="open"))
        < errors(lf.simulate(df, h=4, ignore="sensor", privacy="open"))
    ).all()


@pytest.mark.slow
def test_a_sensor_that_began_late_serves_in_full():
    df = sensed(300)
    fed = lf.simulate(lacking(df, (df["unique_id"] == "a") & (df["ds"] < "2025-05-15")), h=1, privacy="open")
    low, high = fed.forecasts(level=[80]).found[0].bands[80]
    assert errors(fed)["a"] < 1.3
    assert high - low < 4
    assert fed.refused.empty


def test_the_reading_of_a_friday_serves_the_monday_where_weekends_are_closed():
    df = sensed(140, "a")
    open_days = pd.bdate_range("2025-01-06", periods=140)
    found = lf.simulate(df.assign(ds=open_days), h=3, privacy="open").forecasts().found[0]
    assert found.times.tolist() == [open_days[-1] + pd.Timedelta(days=3)]
    assert found.mean[0] == pytest.approx(100 + 10 * df["sensor"][139], abs=1.5)


def test_a_pretrained_model_does_not_halve_the_sensors_effect():
    class Climatology:
        def forecast(self, values, steps, _known):
            return np.tile(np.quantile(values, QUANTILES)[:, None], steps)

    df = sensed(120, "a")
    df.loc[119, "sensor"] = 2.0
    table = read_series(df, 1)
    basis = chosen_basis(table, 1, (), logarithm=False)
    model = play(table.panels, basis, 1, TrainingPlan(rounds=0)).model
    found = forecast(table.panels[0], basis, model, 1, [80], pretrained=Climatology())
    assert found.mean[0] == pytest.approx(120, abs=1)
    assert np.ptp(found.bands[80]) < 6


@pytest.mark.slow
def test_a_series_too_short_to_train_gets_the_sensors_effect_from_the_others():
    df = sensed(members="abcde")
    found = (
        lf.simulate(df[(df["unique_id"] != "e") | (df.index >= 984)], h=1, privacy="open")
        .forecasts()
        .found[-1]
    )
    assert "global model" in found.rests
    assert found.mean[0] == pytest.approx(100 + 10 * df["sensor"].iloc[-1], abs=2)


@pytest.mark.slow
def test_an_attack_is_refused_beside_a_member_without_the_sensor():
    df = sensed(members="abcde")
    fed = lf.simulate(lacking(df, df["unique_id"] == "e"), 1, {"a": "sign flip"}, privacy="open")
    assert fed.refused["unique_id"].tolist() == ["a", "a"]
