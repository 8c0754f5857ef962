"""Codes for missing, an incomplete last period and mistyped dates are left out; real values stay."""

from __future__ import annotations

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dates.far_dates import far_away
from ledgerfed.data.tables.grid.series_rows import SeriesRows
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.values.missing_codes import coded
from ledgerfed.data.tables.values.outliers import without_unusual

WEEK = np.array([100.0, 105, 110, 110, 130, 70, 50])


def sales(days=120):
    return np.resize(WEEK, days) + np.random.default_rng(0).normal(0, 2, days).round(1)


def dates(count, freq="D"):
    return pd.date_range("2025-01-06", periods=count, freq=freq).to_numpy("datetime64[s]")


def series(values, freq="D", name="a", **columns):
    return SeriesRows(name, dates(len(values), freq), np.asarray(values, float), columns)


def with_values(values, places, value):
    values = np.array(values, float)
    values[places] = value
    return values


def left_out(rows):
    (kept,), _ = without_unusual([rows])
    return np.flatnonzero(np.isnan(kept.target) & ~np.isnan(rows.target)).tolist()


@pytest.mark.parametrize("code", [-999, -9999, -99, -99.9, 9999, 999.9, float(np.float32(999.9)), -1, 65535])
def test_a_code_far_outside_the_other_values_is_missing(code):
    assert np.flatnonzero(coded(with_values(sales(), [3, 50, 51], code))).tolist() == [3, 50, 51]


@pytest.mark.parametrize(
    "values",
    [
        [799, 899, 999, 999, 849, 799, 749],
        [299, 299, 299, 299, 999, 299],
        [0, 0, 999, 0, 0, 0, 999],
        [4, 7, 3, -1, 12, 15, 9, 2],
        [-80, 40, -99, 13, -60, 95, 120],
    ],
    ids=["price", "two prices", "single sales", "frost", "balance"],
)
def test_real_values_that_look_like_codes_stay(values):
    assert not coded(np.array(values, float)).any()


def test_one_note_names_the_codes_of_all_series_and_covariates():
    warmth = with_values(np.linspace(-10, 25, 120), [7], -9999)
    given = [
        series(with_values(sales(), [20, 60], -999), temp=warmth),
        series(sales(), name="b", temp=warmth),
    ]
    kept, (note,) = without_unusual(given)
    assert note.startswith("-999 or -9999 seems to stand for a missing value, and is left out 4 times")
    assert "a: 2025-01-26, 2025-03-07; 'temp' of a: 2025-01-13" in note
    assert [int(np.isnan(rows.columns["temp"]).sum()) for rows in kept] == [1, 1]


def test_codes_move_no_forecast_in_a_simulation_or_on_a_node_unless_they_are_kept(tmp_path):
    df = pd.DataFrame({"ds": dates(120), "y": with_values(sales(), [20, 60, 61, 118], -999)})
    fed = lf.simulate(df.assign(unique_id="a"), h=7, privacy="open")
    assert sum("-999" in note for note in fed.notes) == 1
    np.testing.assert_allclose(fed.forecasts().found[0].mean, np.roll(WEEK, -1), atol=4)
    df.to_csv(tmp_path / "a.csv", index=False)
    for keep in (False, True):
        source = Source(str(tmp_path / "a.csv"), "y", keep_unusual=keep)
        rows = read_member(source, shared_columns("y", "", DAY, 120))
        assert (np.nanmin(rows.panels[0].target) == -999, len(rows.doubts)) == (keep, int(not keep))


def test_an_incomplete_last_day_is_named_and_the_forecasts_begin_after_it():
    fed = lf.simulate(
        pd.DataFrame({"unique_id": "a", "ds": dates(120), "y": [*sales(119), 8]}), h=7, privacy="open"
    )
    assert any(note.startswith("a, 2025-05-05: the last value is 8, where about") for note in fed.notes)
    (found,) = fed.forecasts().found
    assert found.times[0] == np.datetime64("2025-05-06")
    np.testing.assert_allclose(found.mean, np.roll(WEEK, -1), atol=4)


@pytest.mark.parametrize(("freq", "cycle"), [("h", 24), ("D", 7), ("W", 1), ("MS", 12), ("QE", 4)])
def test_half_a_last_period_is_left_out_and_the_low_of_the_season_is_not(freq, cycle):
    rows = np.arange(10 * max(cycle, 6))
    low = np.where(rows % cycle == cycle - 1, 0.3, 1.0)
    values = low * (100 + rows / 10) * np.random.default_rng(1).normal(1, 0.02, len(rows))
    assert left_out(series(values, freq)) == []
    assert left_out(series(with_values(values, [-1], values[-1] / 2), freq)) == [len(rows) - 1]


def test_a_series_with_real_low_days_keeps_its_last_value():
    low = with_values(sales(), [-1], 8)
    assert without_unusual([series(with_values(low, [30, 71, 93], 10))])[1] == ()
    assert left_out(series(with_values(low, [30], 0))) == []
    assert left_out(series(low, holiday=with_values(np.zeros(120), [-1], 1))) == []
    (kept,), (note,) = without_unusual([series(with_values(sales(400), [30, -1], 8))])
    assert kept.target[-1] == 8
    assert "is that period incomplete? It is used" in note


@pytest.mark.slow
def test_under_one_in_a_hundred_days_of_the_railway_data_is_left_out_as_incomplete():
    """The stations share their holidays, so each is cut at other days."""
    cuts = [(p, stop) for shift, p in enumerate(load_transit()) for stop in range(120 + shift, len(p), 97)]
    tables = (SeriesRows("a", p.times[n - 120 : n], p.target[n - 120 : n], {}) for p, n in cuts)
    assert sum(bool(left_out(rows)) for rows in tables) < len(cuts) / 100


def test_peaks_of_intermittent_and_lumpy_demand_are_no_typing_errors():
    rng = np.random.default_rng(2)
    assert left_out(series(with_values((rng.random(200) < 0.3) * rng.integers(1, 4, 200), [90], 150))) == []
    assert left_out(series(with_values(np.ceil(rng.lognormal(2, 1.3, 200)), [90], 600))) == []
    closed_weekends = np.where(np.arange(120) % 7 < 5, sales(), 0)
    assert left_out(series(with_values(closed_weekends, [50], 10_500))) == [50]


@pytest.mark.parametrize(("freq", "peaks"), [("D", [100, 457]), ("W", [45, 97]), ("MS", [10, 22])])
def test_a_peak_that_comes_back_every_year_is_no_typing_error(freq, peaks):
    calm = np.random.default_rng(3).normal(100, 3, peaks[1] + 5)
    assert left_out(series(with_values(calm, peaks, [3500, 4200]), freq)) == []
    assert left_out(series(with_values(calm, peaks[:1], 3500), freq)) == peaks[:1]


@pytest.mark.parametrize(
    ("freq", "count", "years"),
    [
        ("D", 42, {5: 27, 20: 180, 30: -10}),
        ("D", 42, {5: 27, 6: 27, 7: 27}),
        ("D", 8, {3: 27}),
        ("MS", 36, {35: 1}),
        ("MS", 36, {3: -2, 20: 27}),
        ("YS", 12, {4: 27}),
    ],
)
def test_rows_in_the_wrong_year_are_found(freq, count, years):
    times = pd.Series(dates(count, freq))
    for place, later in years.items():
        times[place] += pd.DateOffset(years=later)
    rows = SeriesRows("a", np.sort(times.to_numpy("datetime64[s]")), np.ones(count), {})
    assert {rows.times[place] for place, _ in far_away(rows)} == set(times[list(years)].to_numpy())


def test_the_first_rows_after_a_weekend_or_an_outage_have_the_right_date():
    hours = dates(24 * 14 + 10, "h")
    clock = pd.DatetimeIndex(hours)
    working = hours[(clock.day_of_week < 5) & (clock.hour >= 9) & (clock.hour < 17)]
    outage = np.delete(dates(600, "5min"), range(400, 599))
    for times in (working, outage, np.repeat(dates(5), 4), np.repeat(dates(1), 20)):
        assert far_away(SeriesRows("a", times, np.ones(len(times)), {})) == []


def test_the_last_reading_of_a_machine_that_has_just_stopped_is_used():
    power = np.append(np.random.default_rng(0).normal(100, 2, 200), 8.0)
    table = pd.DataFrame({"ds": pd.date_range("2025-01-06", periods=201, freq="min"), "y": power})
    assert lf.simulate(table, 1, privacy="open").notes[0].startswith("201 values")
