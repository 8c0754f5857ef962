"""Generated logs of meters, turnstiles and pumps get their right forecasts by the printed commands."""

import shlex

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def forecasts(*words):
    ended = called(*words, "--family", "ar", "-o", "out.csv")
    assert ended.code == 0, ended.err
    return pd.read_csv("out.csv")["forecast"].to_numpy(float), ended


def test_a_meters_readings_are_not_summed_and_the_question_leads_to_its_use():
    rng = np.random.default_rng(1)
    hours = rng.uniform(3, 9, 160)
    times = (pd.Timestamp("2026-07-05") + pd.to_timedelta(hours.cumsum(), unit="h")).round("s")
    readings = 460 + np.cumsum(hours * rng.gamma(9, 0.1 / 9, 160))
    pd.DataFrame({"timestamp": times, "total_kwh": readings.round(2)}).to_csv("meter.csv", index=False)

    assert called("simulate", "meter.csv").err.split()[-2:] == ["--agg", "HOW"]
    asked = called("simulate", "meter.csv", "--agg", "sum")
    assert (asked.code, "hardly ever falls" in asked.err) == (2, True)
    daily, _ = forecasts(*shlex.split(asked.err.splitlines()[-1])[1:])
    np.testing.assert_allclose(daily, 2.4, rtol=0.15)


def test_turnstiles_are_forecast_as_levels_and_their_entries_as_increases(recwarn):
    rng = np.random.default_rng(0)
    times = pd.date_range("2026-03-02", periods=6 * 28, freq="4h")
    entries = rng.poisson(np.where(times.hour >= 8, 300, 20), (2, len(times))) + np.array([[0], [5]])
    totals = pd.DataFrame({"east": 4e6 + entries[0].cumsum(), "west": entries[1].cumsum()}, times)
    totals.rename_axis("time").to_csv("gates.csv")

    levels, as_levels = forecasts("simulate", "gates.csv")
    warned = [str(warning.message) for warning in recwarn]
    assert (as_levels.out.count("give --agg increase"), warned) == (0, [])
    assert levels[0] == pytest.approx(totals.east.iloc[-1], abs=400)
    counts, _ = forecasts("simulate", "gates.csv", "--agg", "increase", "--horizon", "6")
    np.testing.assert_allclose(counts.reshape(2, 6).sum(axis=1), [1_240, 1_270], rtol=0.05)


def test_a_pump_that_is_logged_on_change_gets_its_mean_power():
    rng, rows = np.random.default_rng(0), []
    for day in pd.date_range("2026-01-05", periods=70):
        start = day + pd.Timedelta(hours=6, seconds=int(rng.integers(1_800)))
        rows += [(start + pd.Timedelta(minutes=10 * step), 30 + rng.normal()) for step in range(12)]
        rows.append((start + pd.Timedelta(hours=2), 0))
    pd.DataFrame(rows, columns=["changed", "power"]).round(1).to_csv("pump.csv", index=False)
    daily, _ = forecasts("simulate", "pump.csv", "--freq", "D", "--agg", "time-mean")
    np.testing.assert_allclose(daily, 2.5, rtol=0.02)
