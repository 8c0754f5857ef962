"""Backtests and their baselines follow the calendar of the series."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.series.frequency import Frequency, Rule
from ledgerfed.tasks.forecast.simulation.baselines import AGAIN, LIGHTGBM, Rows, own_models

CALENDARS = {
    "month ends": (pd.date_range("2018", periods=72, freq="ME"), 12, {}),
    "quarters": (pd.date_range("2015", periods=40, freq="QS"), 4, {}),
    "years": (pd.date_range("2005", periods=20, freq="YS"), 1, {}),
    "business days": (pd.bdate_range("2025", periods=60), 5, {"freq": "B"}),
    "counted": (pd.RangeIndex(100, 150), 1, {}),
    "local days": (pd.date_range(end="2025-04-02", periods=60, tz="Europe/Berlin"), 7, {}),
    "local hours": (pd.date_range(end="2025-03-30 06:00", periods=200, freq="h", tz="Europe/Berlin"), 24, {}),
}


def table(times, season, names="a"):
    rng, wave = np.random.default_rng(0), 20 * np.cos(2 * np.pi * np.arange(len(times)) / season)
    return pd.concat(
        pd.DataFrame({"unique_id": name, "ds": times, "y": 100 + wave + rng.normal(0, 1, len(times))})
        for name in names
    )


@pytest.mark.slow
@pytest.mark.parametrize("calendar", CALENDARS)
def test_windows_are_the_newest_rows_with_their_own_times(calendar):
    times, season, options = CALENDARS[calendar]
    df = table(times, season)
    fed = lf.simulate(df, 2, **{"privacy": "open", **options})
    found = fed.cross_validation(n_windows=2)
    assert found.ds.tolist() == times[-4:].tolist()
    assert found.cutoff.tolist() == times[[-5, -5, -3, -3]].tolist()
    assert found.y.tolist() == df.y[-4:].tolist()
    assert (found.ledgerfed - found.y).abs().max() < 8
    assert fed.season == season
    (worth,) = fed.worth(baselines=False)
    assert max(worth.errors.values()) < 8


@pytest.mark.slow
def test_the_summary_of_monthly_series_counts_months():
    fed = lf.simulate(table(*CALENDARS["month ends"][:2], "abcd"), 3, privacy="open")
    assert fed.summary()[0].startswith("at a horizon of 3 months, ")
    assert (fed.compare()[["naive", "alone", "together"]] < 3).all(axis=None)


@pytest.mark.slow
@pytest.mark.parametrize("model", [AGAIN, LIGHTGBM, "AutoTheta"])
def test_baselines_know_the_year_of_monthly_series(model):
    times = pd.date_range("2015", periods=108, freq="MS")
    y, month = table(times, 12).y.to_numpy(), Frequency(1, Rule.MONTHS)
    rows = Rows(y[:96], times.to_numpy("datetime64[s]"), np.empty((108, 0)), month.period, month.rule)
    assert own_models()[model](rows, 12) == pytest.approx(y[96:], abs=6)


@pytest.mark.slow
@pytest.mark.parametrize("calendar", CALENDARS)
def test_every_calendar_is_compared_with_the_baselines(calendar):
    times, season, options = CALENDARS[calendar]
    found = lf.simulate(table(times, season, "abcd"), 2, **{"privacy": "open", **options}).compare(
        baselines=True
    )
    assert (found[["naive", "best own", "alone", "together"]] < 5).all(axis=None)
    assert found.pooled.notna().all()
