"""The yearly season, from a series' own years and from the federation's; generated series."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from scipy.signal import lfilter
from support.forecast.monthly_tables import PATTERN, monthly

import ledgerfed as lf
from ledgerfed.data.regression import Basis
from ledgerfed.data.regression.basis import VARIATION, fourier
from ledgerfed.data.regression.design import calendar_column
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.frequency import DAY, HOUR, WEEK, Frequency, Rule
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.tasks.forecast.families.arima import ARMA
from ledgerfed.tasks.forecast.model.one_series import BY_OTHERS_YEARS
from ledgerfed.tasks.forecast.model.own_year import own_profile
from ledgerfed.tasks.forecast.model.training.local import fit_local, prepare, windows

MONTH = Frequency(1, Rule.MONTHS)


def table(times, values, name="a"):
    return pd.DataFrame({"unique_id": name, "ds": times, "y": values})


def noise(times, seed=0, size=3.0):
    return np.random.default_rng(seed).normal(0, size, len(times))


def decembers(times, seed=0):
    return 100 + 200 * (times.month == 12) + noise(times, seed)


def forecast(df, h):
    return lf.simulate(df, h, privacy="open").forecasts(level=[80]).found[0]


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("freq", "rows", "h"), [("W-MON", 307, 9), ("D", 1500, 60), ("MS", 60, 4)])
def test_five_decembers_with_300_give_a_sixth(freq, rows, h):
    times = pd.date_range(end="2024-11-24", periods=rows, freq=freq)
    found = forecast(table(times, decembers(times)), h)
    expected = 100 + 200 * (pd.DatetimeIndex(found.times).month == 12)
    assert expected.max() == 300
    assert found.mean == pytest.approx(expected, abs=20)


@pytest.mark.slow
def test_a_falling_autumn_is_followed_by_summer():
    times = pd.date_range("2021-01-01", "2025-06-18")
    wave = 56 - 24 * np.cos(2 * np.pi * (times.day_of_year - 15) / 365.25)
    found = forecast(table(times, wave + noise(times, size=4))[:-200], 200)
    assert found.mean == pytest.approx(wave[-200:], abs=4)


def test_a_quarter_keeps_its_share_of_a_growing_year():
    times = pd.date_range("2010-01-01", periods=52, freq="QS")
    truth = 100 * 1.03 ** np.arange(52) * np.tile([0.8, 1.0, 0.9, 1.3], 13)
    found = forecast(table(times, truth * (1 + noise(times, size=0.01)))[:-4], 4)
    assert found.mean == pytest.approx(truth[-4:], rel=0.05)


@pytest.mark.slow
def test_days_that_come_back_by_date_or_by_weekday_are_forecast_without_a_list_of_holidays():
    times = pd.date_range("2018-01-01", "2024-12-31")
    thanksgiving = (times.month == 11) & (times.day_of_week == 3) & ((times.day - 1) // 7 == 3)
    truth = 100 - 60 * (thanksgiving | ((times.month == 12) & (times.day == 25)))
    found = forecast(table(times, truth + noise(times))[:-45], 45)
    assert found.mean == pytest.approx(truth[-45:], abs=20)


@pytest.mark.parametrize("stays", [0.0, 0.9, 1.0])
def test_a_series_without_a_yearly_season_gets_next_to_no_profile(stays):
    times = pd.date_range("2020-01-06", periods=208, freq="W-MON").to_numpy("datetime64[s]")
    shares = []
    for seed in range(20):
        values = lfilter([1], [1, -stays], noise(times, seed))
        profile = own_profile(values, times, Frequency(WEEK), np.zeros((208, 0)), np.zeros(208))
        shares.append(profile.var() / values.var())
    assert np.mean(shares) < 0.01


@pytest.mark.slow
@pytest.mark.parametrize(("freq", "rows", "half_year"), [("W-MON", 260, 26), ("MS", 120, 6)])
def test_a_member_with_six_months_gets_december_from_the_others(freq, rows, half_year):
    times = pd.date_range(end="2024-10-31", periods=rows, freq=freq)
    tables = [table(times, (1 + n) * decembers(times, n), f"m{n}") for n in range(4)]
    tables[0] = tables[0][-half_year:]
    forecasts = lf.simulate(pd.concat(tables), 8 if freq == "W-MON" else 2, privacy="open").forecasts(
        level=[80]
    )
    young = forecasts.found[0]
    lower, upper = young.bands[80]
    assert young.mean[-2:].max() == pytest.approx(300, abs=40)
    assert lower[-1] < 300 < upper[-1]
    assert young.alone.max() < 115
    assert any(note.startswith("m0: ") for note in forecasts.notes)
    assert freq == "MS" or f"m0: {BY_OTHERS_YEARS}" in forecasts.notes


@pytest.mark.slow
def test_a_young_member_that_lacked_the_summer_peak_is_given_no_winter_low():
    times = pd.date_range(end="2024-07-31", periods=260, freq="W-MON")
    wave = 100 - 50 * np.cos(2 * np.pi * times.day_of_year / 365.25)
    tables = [table(times, wave + noise(times, n), f"m{n}") for n in range(1, 5)]
    flat = table(times, 100 + noise(times), "flat")[-30:]
    assert forecast(pd.concat([flat, *tables]), 22).mean == pytest.approx(100, abs=20)


@pytest.mark.slow
def test_the_forecast_alone_owes_the_others_years_nothing():
    times = pd.date_range(end="2024-10-31", periods=160, freq="W-MON")
    own = table(times, 100 + noise(times, size=10))
    found = []
    for month in (11, 12):
        others = [
            table(times, 200 + 50 * (times.month == month) + noise(times, n), f"m{n}") for n in (1, 2, 3)
        ]
        found.append(forecast(pd.concat([own, *others]), 9))
    assert found[0].alone == pytest.approx(found[1].alone)


def test_the_waves_of_the_year_are_columns_only_if_asked_for_and_the_rows_cover_years():
    assert not shared_columns("y", "", DAY, 2000).yearly
    for step, rows in ((DAY, 500), (HOUR, 20_000), (Frequency(12, Rule.MONTHS), 50)):
        assert shared_columns("y", "", step, rows, yearly=True) == shared_columns("y", "", step, rows)
    daily = shared_columns("y", "", DAY, 2000, yearly=True)
    assert tuple(daily.yearly.values()) == fourier("year", 12)
    monthly = shared_columns("y", "", MONTH, 120, yearly=True)
    assert (len(monthly.yearly), monthly.calendar[-1]) == (11, VARIATION)
    assert Basis.from_document(monthly.document()) == monthly
    assert "rule" not in replace(daily, calendar=()).document()


def test_the_first_and_the_last_day_of_a_month_have_the_same_wave():
    first, last = (pd.date_range("2020", periods=24, freq=f).to_numpy("datetime64[s]") for f in ("MS", "ME"))
    waves = [calendar_column(times, "sin:year:2", MONTH) for times in (first, last)]
    assert waves[0].tolist() == waves[1].tolist()
    assert waves[0][:12] == pytest.approx(waves[0][12:])


def test_an_outage_of_sixteen_months_does_not_bend_the_profile():
    times = pd.date_range("2020", periods=213, freq="W-MON")
    truth = 100 + 30 * np.sin(np.arange(213) * 2 * np.pi / 52.18)
    values = truth + noise(times)
    values[70:140] = np.nan
    assert np.sqrt(np.mean((forecast(table(times, values)[:200], 13).mean - truth[200:]) ** 2)) < 3


def test_the_predictions_of_a_distilled_family_hold_the_yearly_season():
    times = pd.date_range("2010", periods=120, freq="MS")
    (panel,) = read_series(table(times, decembers(times)), 1).panels
    basis = shared_columns("y", "", MONTH, 120, yearly=True)
    prepared = prepare(panel, windows(panel, basis, 1), basis)
    assert np.std(prepared.train.sample()[1] - fit_local(prepared, ARMA()).predictions) < 0.1


@pytest.mark.slow
def test_the_last_month_of_the_horizon_is_forecast_as_well_as_the_others():
    df = pd.concat(monthly(seed).assign(unique_id=seed) for seed in range(4))
    for found in (
        lf.simulate(df, 1, time_col="month", target_col="sales", privacy="open").forecasts(h=12).found
    ):
        assert found.mean == pytest.approx(PATTERN, abs=4)


def test_the_season_lasts_as_far_ahead_as_is_asked():
    times = pd.date_range("2010", periods=60, freq="MS")
    assert forecast(table(times, decembers(times)), 180).mean[-12:] == pytest.approx(
        [100] * 11 + [300], abs=10
    )
