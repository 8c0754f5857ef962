"""From a generated file or frame to its forecasts: the right times, values and keys, with no option."""

from __future__ import annotations

import json
from uuid import UUID

import numpy as np
import pandas as pd
import polars as pl
import pytest

import ledgerfed as lf
from ledgerfed.cli.app import run


@pytest.fixture
def forecast(tmp_path, capsys):
    def of(header, cells, values, horizon):
        noise = np.random.default_rng(0).normal(0, 1, len(cells))
        rows = (f"{cell},{value:.1f}" for cell, value in zip(cells, values + noise, strict=True))
        (tmp_path / "a.csv").write_text("\n".join([f"{header},sales", *rows, ""]))
        assert not run(["simulate", str(tmp_path / "a.csv"), "--horizon", str(horizon), "--json"])
        _, times, means, *_ = json.loads(capsys.readouterr().out)["forecasts"].values()
        return times, means

    return of


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("freq", "form", "expected"),
    [
        ("MS", "%Y-%m-%d", ["2025-01-01", "2025-02-01", "2025-03-01"]),
        ("ME", "%Y-%m-%d", ["2025-01-31", "2025-02-28", "2025-03-31"]),
        ("MS", "%Y-%m", ["2025-01", "2025-02", "2025-03"]),
    ],
)
def test_months_go_on_and_march_has_its_peak(forecast, freq, form, expected):
    months = pd.date_range("2020", periods=60, freq=freq)
    times, means = forecast("month", months.strftime(form), np.where(months.month == 3, 150, 100), 3)
    assert (times, means) == (expected, pytest.approx([100, 100, 150], abs=5))


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("header", "cells", "first"),
    [
        ("date", pd.date_range("2015", periods=40, freq="QS").strftime("%F"), "2025-01-01"),
        ("year", range(1985, 2025), "2025"),
        ("week", pd.date_range("2019-12-30", periods=80, freq="7D").strftime("%G-W%V"), "2021-W28"),
        ("timestamp", range(1736121600, 1736121600 + 80 * 3600, 3600), "2025-01-09T08:00:00"),
        ("year,month,day", pd.date_range("2025-01-06", periods=56).strftime("%Y,%m,%d"), "2025-03-03"),
    ],
)
def test_forecasts_begin_with_the_next_period(forecast, header, cells, first):
    assert forecast(header, cells, 100, 1) == ([first], pytest.approx([100], abs=3))


@pytest.mark.slow
def test_a_morning_peak_stays_at_eight_after_the_clocks_changed(forecast):
    hours = pd.date_range("2025-03-10", "2025-03-31 23:00", freq="h", tz="Europe/Berlin")
    cells = [hour.isoformat() for hour in hours]
    times, means = forecast("time", cells, np.where(hours.hour == 8, 100, 20), 10)
    assert times[8] == "2025-04-01T08:00:00+02:00"
    assert means[7:] == pytest.approx([20, 100, 20], abs=4)


def shops(keys):
    days = pd.date_range("2025-01-06", periods=28)
    values = np.random.default_rng(0).normal(100, 1, 28 * len(keys))
    return pd.DataFrame({"unique_id": keys.repeat(28), "ds": np.tile(days, len(keys)), "y": values})


@pytest.mark.parametrize(
    "keys",
    [pd.CategoricalIndex([2, 10]), pd.Index([UUID(int=1), UUID(int=2)]), pd.Index([2, 10], dtype=object)],
    ids=["categories of numbers", "UUIDs", "numbers as objects"],
)
def test_keys_come_back_as_they_were_so_that_frames_can_be_joined(keys):
    rows = shops(keys)
    found = lf.simulate(rows, h=1, privacy="open").forecast()["unique_id"]
    assert (set(found), found.dtype) == (set(keys), rows["unique_id"].dtype)


def test_an_enum_of_polars_stays_one():
    kind = pl.Enum(["a", "b"])
    rows = pl.from_pandas(shops(pd.Index(["a", "b"]))).cast({"unique_id": kind})
    assert lf.simulate(rows, h=1, privacy="open").forecast()["unique_id"].dtype == kind


def test_a_new_series_among_categories_of_numbers_is_a_number_too():
    federation = lf.simulate(shops(pd.CategoricalIndex([2, 10])), h=1, privacy="open")
    assert set(federation.forecast(df=shops(pd.CategoricalIndex([2, 10, 7])))["unique_id"]) == {2, 7, 10}
