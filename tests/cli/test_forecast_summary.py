"""The tables that `ledgerfed simulate` prints for forecasts show numbers, and name their baseline rightly."""

import re

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called

import ledgerfed as lf

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::UserWarning")]


def generated(times, members="abcd"):
    walks = 100 + np.random.default_rng(0).normal(size=(len(members), len(times))).cumsum(1)
    return pd.concat(
        pd.DataFrame({"unique_id": name, "ds": times, "y": walk})
        for name, walk in zip(members, walks, strict=True)
    )


def printed(table, tmp_path, *flags):
    table.to_csv(tmp_path / "t.csv", index=False)
    ended = called("simulate", str(tmp_path / "t.csv"), "--family", "ar", *flags)
    assert ended.code == 0, ended.err
    return ended.out


def test_forecasts_that_begin_at_night_show_the_first_open_hours(tmp_path):
    hours = pd.date_range("2024-01-01", periods=28 * 24, freq="h")
    table = generated(hours[(hours.hour >= 8) & (hours.hour < 18)])
    out = printed(table, tmp_path, "--horizon", "24")
    assert re.findall(r"(?m)^(\w) +2024-01-29 08:00\S* +\d", out) == [*"abcd"]
    assert not re.search(r"(?m)^\w +2024.* closed", out)


@pytest.mark.parametrize(
    ("longer", "repeated"),
    [("", "the last value"), ("abc", "the last 720 rows (or a shorter series' last value)")],
)
def test_naive_repeats_no_season_that_a_series_lacks(tmp_path, longer, repeated):
    table = generated(pd.date_range("2024-01-01", periods=900, freq="2min"))
    table = table[(table.index >= 200) | table["unique_id"].isin([*longer])]
    out = printed(table, tmp_path, "--details")
    assert f"naive repeats {repeated}:" in out
    assert longer or "720 rows" not in out


def test_a_short_series_is_compared_with_its_last_value_also_when_it_is_refitted(monkeypatch):
    # Series are refitted at each cutoff if they cannot train, or if a model is added to the built-in ones.
    monkeypatch.setattr("ledgerfed.tasks.forecast.simulation.backtest._Test._fitted_once", lambda *_: None)
    table = generated(pd.date_range("2024-01-01", periods=700, freq="2min"))
    table.loc[table["unique_id"] == "d", "y"] = np.arange(700.0)
    fed = lf.simulate(table, h=7, family="ar", privacy="open")
    errors = fed.compare().set_index("unique_id")
    assert errors.loc["d", "naive"] == pytest.approx(np.sqrt(np.mean(np.arange(1, 8) ** 2)), rel=0.02)
