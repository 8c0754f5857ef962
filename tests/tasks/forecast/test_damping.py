"""Trends go on for some rows, and not for ever; generated series."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf


def forecast(values, h, freq="D"):
    times = pd.date_range("2025-01-06", periods=len(values), freq=freq)
    return (
        lf.simulate(pd.DataFrame({"unique_id": "a", "ds": times, "y": values}), h, privacy="open")
        .forecasts()
        .found[0]
        .mean
    )


@pytest.mark.parametrize("freq", ["D", "W-MON", "MS"])
@pytest.mark.parametrize("slope", [10.0, -0.5])
def test_a_straight_line_goes_on(freq, slope):
    line = 100 + slope * np.arange(77)
    assert forecast(line[:70], 7, freq) == pytest.approx(line[70:], abs=abs(slope) / 2)


def test_a_line_with_a_weekly_pattern_and_no_noise_goes_on():
    values = 100.0 + 2 * np.arange(91) + np.tile([0, 5, 10, 10, 30, -30, -50], 13)
    assert forecast(values[:84], 7) == pytest.approx(values[84:], abs=1)


@pytest.mark.slow
def test_the_fall_of_one_autumn_does_not_run_on_until_summer():
    days = np.arange(150)
    values = 56 + 24 * np.cos(2 * np.pi * days / 365) + np.random.default_rng(0).normal(0, 2, 150)
    found = forecast(values, 300)
    assert found[:14].mean() < values[-14:].mean()
    assert found.min() > 20
    assert abs(found[-7:].mean() - found[150:157].mean()) < 2


@pytest.mark.parametrize("family", ["theta", "arima", "structural"])
def test_the_trend_of_a_named_family_fades_too(family):
    values = 500 + np.cumsum(np.random.default_rng(0).normal(1, 0.5, 120))
    df = pd.DataFrame({"ds": pd.date_range("2025-01-06", periods=120), "y": values})
    found = lf.simulate(df, 200, family=family, privacy="open").forecasts().found[0].mean
    assert found[20] - found[0] == pytest.approx(20, rel=0.3)
    assert abs(found[-1] - found[-50]) < 1
