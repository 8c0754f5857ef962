"""Weekdays on which a shop is closed, and shops whose newest values are of different days."""

from __future__ import annotations

import numpy as np
import pandas as pd
import pytest
from support.forecast.seasonal_sales import takings

import ledgerfed as lf
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.arrays import ONE_HOUR
from ledgerfed.data.series.closed_days import ClosedDays, closed_weekdays
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.model.frame import for_people
from ledgerfed.tasks.forecast.model.one_series import forecast
from ledgerfed.tasks.forecast.model.predict import forecast_all

MONDAY, SUNDAY = 0, 6
BASIS = shared_columns("y", "", DAY, 300, logarithm=True)
MODEL = configuration("test", BASIS, 4).genesis_model()
NEWEST = pd.Timestamp("2026-12-20")
"""A Sunday."""


def panels(df):
    return {panel.name: panel for panel in read_series(df, 0).panels}


def closed(df, name="beach"):
    panel = panels(df)[name]
    return closed_weekdays(panel.times, panel.target)


def test_a_weekday_is_closed_if_chance_hardly_explains_that_it_has_no_value():
    shut = takings(closed={"beach": MONDAY})
    assert closed(shut) == {MONDAY}
    assert closed(shut, "uni") == set()
    once = (shut["ds"] == "2026-11-09") & (shut["unique_id"] == "beach")
    assert closed(shut.assign(y=shut["y"].mask(once, 99.0))) == set()
    assert closed(shut[shut["ds"] > "2026-11-21"]) == {MONDAY}
    assert closed(shut[shut["ds"] > "2026-11-23"]) == set(), "less than four weeks say nothing"
    lacking = shut["y"].where(shut["ds"].dt.day % 5 > 0)
    assert closed(shut.assign(y=lacking)) == {MONDAY}
    assert closed(shut.assign(y=lacking)[shut["ds"] > "2026-11-21"]) == set(), "other days lack values, too"
    rng = np.random.default_rng(0)
    assert closed(shut.assign(y=shut["y"].where(rng.random(len(shut)) < 0.4))) == set()


def test_closed_weekdays_are_counted_in_days_whatever_the_step():
    times = np.datetime64("2026-01-05", "s") + np.arange(24 * 70) * ONE_HOUR
    hours, day = np.arange(24 * 70) % 24, np.arange(24 * 70) // 24 % 7
    values = np.where((hours >= 10) & (hours < 18) & (day != 2), 5.0, np.nan)
    assert closed_weekdays(times, values) == {2}
    assert str(ClosedDays(frozenset({6, 0, 5}))) == "Mondays, Saturdays and Sundays"


@pytest.mark.slow
def test_closed_weekdays_are_left_out_of_forecasts_and_said_once_and_nothing_is_missing():
    table = panels(takings(closed={"beach": MONDAY, "uni": SUNDAY}))
    found = forecast_all(list(table.values()), BASIS, MODEL, 14, (80,))
    days = {
        f.series: set(((f.times.astype("datetime64[D]").astype(int) + 3) % 7).tolist()) for f in found.found
    }
    assert (days["beach"], days["uni"]) == ({1, 2, 3, 4, 5, 6}, {0, 1, 2, 3, 4, 5})
    assert found.notes == (
        "beach: never has values on Mondays; they are left out",
        "uni: never has values on Sundays; they are left out",
    )
    next_open = forecast(table["beach"], BASIS, MODEL, 1)
    assert [str(day)[:10] for day in (*next_open.closed, *next_open.times)] == ["2026-12-21", "2026-12-22"]


@pytest.mark.slow
@pytest.mark.parametrize("past", [["2026-12-08"], ["2026-10-03", "2026-12-08"]])
def test_holidays_without_values_are_left_out_like_closed_weekdays(past):
    df = takings(closed={"beach": SUNDAY})
    holidays = [*past, "2026-12-25", "2026-12-26"]
    more = [
        {"unique_id": name, "ds": day, "y": np.nan}
        for name in df["unique_id"].unique()
        for day in pd.date_range(NEWEST + pd.Timedelta(days=1), periods=7)
    ]
    df = pd.concat([df, pd.DataFrame(more)], ignore_index=True)
    df["holiday"] = df["ds"].isin(pd.to_datetime(holidays)).astype(float)
    shut = (df["holiday"] == 1) & (df["unique_id"] == "beach")
    table = {panel.name: panel for panel in read_series(df.assign(y=df["y"].mask(shut)), 7).panels}
    found = forecast_all(list(table.values()), BASIS, MODEL, 7)
    days = {f.series: [str(day)[:10] for day in f.times] for f in found.found}
    assert days["beach"] == ["2026-12-21", "2026-12-22", "2026-12-23", "2026-12-24"]
    assert "2026-12-25" in days["uni"]
    assert "beach: never has values on Sundays and days marked in 'holiday'; they are left out" in found.notes
    table = for_people([f for f in found.found if f.series == "beach"])
    assert table["forecast"][4:] == ["closed"] * 3
    assert [str(day)[:10] for day in table["ds"]][4:] == ["2026-12-25", "2026-12-26", "2026-12-27"]


@pytest.mark.slow
def test_a_holiday_that_a_series_has_never_met_gets_a_note():
    df = takings(closed={})
    ahead = pd.date_range(NEWEST + pd.Timedelta(days=1), periods=7)
    more = [{"unique_id": name, "ds": day, "y": np.nan} for name in df["unique_id"].unique() for day in ahead]
    df = pd.concat([df, pd.DataFrame(more)], ignore_index=True)
    df["holiday"] = (df["ds"] == "2026-12-25").astype(float)
    found = forecast_all(read_series(df, 7).panels, BASIS, MODEL, 7)
    assert found.notes[0].startswith("'holiday' marks 2026-12-25, and no row before")


@pytest.mark.slow
def test_all_forecasts_of_a_table_are_for_the_same_days():
    df = takings(closed={"uni": SUNDAY})
    late = (df["unique_id"] == "market") & (df["ds"] > NEWEST - pd.Timedelta(days=3))
    fed = lf.simulate(df[~late], h=7, privacy="open")
    ahead = fed.forecast(level=[80]).groupby("unique_id")["ds"].agg(["min", "max", "size"])
    assert (ahead["min"] == NEWEST + pd.Timedelta(days=1)).all()
    assert (ahead["max"].drop("uni") == NEWEST + pd.Timedelta(days=7)).all()
    assert ahead["size"].to_dict() == {"beach": 7, "market": 7, "oldtown": 7, "station": 7, "uni": 6}
    with pytest.warns(UserWarning, match="market: 3 of the newest values are missing, from 2026-12-18 on"):
        fed.forecast()
    tested = fed.cross_validation(h=7, n_windows=2)
    assert tested.groupby("unique_id")["cutoff"].unique().map(tuple).nunique() == 1


@pytest.mark.slow
def test_a_series_that_ended_long_ago_is_named_and_not_forecast():
    df = takings()
    gone = (df["unique_id"] == "market") & (df["ds"] > "2026-10-31")
    found = forecast_all(list(panels(df[~gone]).values()), BASIS, MODEL, 7)
    assert "market" not in {f.series for f in found.found}
    assert found.notes == (
        "no forecast: 'market' has no value since 2026-10-31, and others have; has it ended?",
    )


@pytest.mark.slow
def test_a_shop_that_is_closed_on_a_weekday_is_as_honest_as_the_others():
    """Its lags would contradict each other if closed days had no rows."""
    rng, days = np.random.default_rng(0), pd.date_range("2026-01-01", periods=200)
    week = np.array([0.95, 0.88, 0.88, 0.95, 1.1, 1.35, 1.15])[days.day_of_week]
    shops = {name: week * np.exp(0.08 * rng.standard_normal(200)) for name in ("a", "b", "c", "d", "e")}
    shops["d"] = np.where(days.day_of_week == SUNDAY, np.nan, shops["d"])
    shops["e"] = np.where(days.day_of_week >= 5, np.nan, shops["e"])
    df = (
        pd.DataFrame(shops, index=days)
        .rename_axis("ds")
        .melt(var_name="unique_id", value_name="y", ignore_index=False)
    )
    assert lf.simulate(df.reset_index(), h=7, privacy="open").refused.empty


def test_a_zero_on_a_closed_day_is_no_value_and_others_are_counted():
    """Some tables leave closed days empty, others have a 0 there."""
    rows = takings(closed={"beach": MONDAY})
    zeros = rows.assign(y=rows["y"].fillna(0.0))
    found = read_series(zeros, 0)
    np.testing.assert_array_equal(
        next(p for p in found.panels if p.name == "beach").target, panels(rows)["beach"].target
    )
    assert "'beach' is closed on Mondays: a 0 there is no value" in found.notes
    once = zeros.assign(y=zeros["y"].mask(zeros["ds"] == "2026-11-10", 0.0))  # a Tuesday
    beach = panels(once)["beach"]
    assert beach.target[beach.times == np.datetime64("2026-11-10")].tolist() == [0.0]


@pytest.mark.slow
def test_a_day_that_was_zero_a_year_ago_is_pointed_out():
    rows = takings(days=420)
    rows = rows.assign(y=rows["y"].mask(rows["ds"] == "2025-12-25", 0.0))
    notes = forecast_all(list(panels(rows).values()), BASIS, MODEL, 7, (80,)).notes
    assert any("a year before 2026-12-25 the value was 0" in note for note in notes)
