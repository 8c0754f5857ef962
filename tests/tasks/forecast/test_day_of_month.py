"""Forecasts by the day of the month; generated series."""

import numpy as np
import pandas as pd
import pytest
from scipy.signal import lfilter

import ledgerfed as lf
from ledgerfed.data.series import Panel
from ledgerfed.data.series.frequency import DAY
from ledgerfed.display.notes import kind_of
from ledgerfed.tasks.forecast.model.own_month import BY_DAY_OF_MONTH, monthly_pattern

AHEAD = 31


def table(times, values, name="a"):
    return pd.DataFrame({"unique_id": name, "ds": times, "y": values})


def noise(times, seed=0, size=4.0):
    return np.random.default_rng(seed).normal(0, size, len(times))


def rise(times):
    return 100 * np.asarray(times.day / times.days_in_month) ** 3


def paydays(times):
    return 60.0 * times.day.isin([1, 15])


def paid_before_weekends(times):
    due = pd.date_range(times[0], periods=len(times) + 3)
    dates = due[due.day.isin([1, 15])].to_numpy("datetime64[D]")
    return 60.0 * times.isin(np.busday_offset(dates, 0, "backward"))


def last_day(times):
    return 300.0 * times.is_month_end


def last_business_day(times):
    return 300.0 * (times.floor("D") == times.floor("D") + pd.offsets.BMonthEnd(0))


def pattern_of(times, values, covariates=None):
    """Return the pattern that all but the last AHEAD days show."""
    panel = Panel("a", DAY, times.to_numpy("datetime64[s]"), np.asarray(values, float), "y", "")
    columns = np.zeros((len(times), 0)) if covariates is None else covariates[:, None]
    return monthly_pattern(panel, len(times) - AHEAD, columns)


def forecast(df, h):
    return lf.simulate(df, h, privacy="open").forecasts(level=[80]).found[0]


def test_sales_that_rise_through_each_month_fall_back_on_the_first():
    times = pd.date_range("2021-01-01", "2023-03-05")
    truth = 100 + rise(times)
    forecasts = lf.simulate(table(times, truth + noise(times, 1))[:-10], 10, privacy="open").forecasts(
        level=[80]
    )
    made = forecasts.found[0]
    lower, upper = made.bands[80]
    assert made.mean == pytest.approx(truth[-10:], abs=4)
    assert (lower < truth[-10:]).all()
    assert (truth[-10:] < upper).all()
    assert (upper - lower).max() < 16
    assert BY_DAY_OF_MONTH.kind in map(kind_of, forecasts.notes)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("shape", [rise, paydays, paid_before_weekends, last_day, last_business_day])
@pytest.mark.parametrize(("first", "last"), [("2023-09-10", "2024-03-17"), ("2021-01-01", "2023-05-05")])
def test_a_shape_is_found_beside_a_trend_a_week_and_a_year(shape, first, last):
    times = pd.date_range(first, last)
    usual = 100 + np.arange(len(times)) / 10 + 30 * (times.day_of_week < 5)
    usual += 20 * np.sin(2 * np.pi * np.asarray(times.day_of_year) / 365)
    missed = (pattern_of(times, usual + shape(times) + noise(times)).amounts - shape(times))[-AHEAD:]
    assert missed - missed.mean() == pytest.approx(0, abs=7)


def test_a_factor_grows_with_the_level_and_shrinks_on_quiet_weekdays():
    times = pd.date_range("2022-01-01", "2023-07-20")
    usual = np.linspace(50, 300, len(times)) * np.where(times.day_of_week < 5, 1, 0.4)
    added = usual * paydays(times) / 60
    pattern = pattern_of(times, (usual + added) * np.exp(noise(times, size=0.04)))
    assert pattern.amounts[-AHEAD:] == pytest.approx(added[-AHEAD:], rel=0.15, abs=5)


def without_pattern(times, rng):
    steps = rng.normal(0, 4, len(times))
    is_holiday = times.strftime("%m-%d").isin(["01-01", "05-01", "12-25", "12-31"])
    return {
        "noise": 100 + steps,
        "autoregression": 100 + lfilter([1], [1, -0.8], steps),
        "random walk": 500 + steps.cumsum(),
        "heavy tails": 100 + 4 * rng.standard_t(2, len(times)),
        "sparse demand": rng.poisson(0.2, len(times)) * rng.integers(1, 9, len(times)),
        "holidays": 100 + steps - 80 * is_holiday,
        "fortnights": 100 + steps + 40 * (np.arange(len(times)) % 14 == 3),
        "four weeks": 100 + steps + 30 * np.sin(2 * np.pi * np.arange(len(times)) / 28),
        "exact weeks": 100 + 20 * (times.day_of_week < 5),
    }


@pytest.mark.slow
def test_at_most_two_in_a_hundred_series_without_a_pattern_get_one():
    rng, false_alarms = np.random.default_rng(0), []
    for days in [62, 92, 185, 500] * 4:
        times = pd.date_range(end="2024-02-10", periods=days + AHEAD)
        series = without_pattern(times, rng)
        false_alarms += [(kind, days) for kind in series if pattern_of(times, series[kind]) is not None]
    assert len(false_alarms) <= 2, false_alarms


def test_values_after_the_origin_change_nothing():
    times = pd.date_range("2023-01-01", periods=200)
    values = 100 + rise(times) + noise(times)
    other = np.where(np.arange(len(times)) < len(times) - AHEAD, values, 0)
    assert np.array_equal(pattern_of(times, values).amounts, pattern_of(times, other).amounts)


def test_what_a_covariate_explains_is_left_to_it():
    times = pd.date_range("2023-01-01", periods=300)
    assert pattern_of(times, 100 + paydays(times) + noise(times), paydays(times)) is None


def test_a_pattern_that_has_ended_fades():
    times = pd.date_range("2021-01-01", "2023-06-30")
    pattern = pattern_of(times, 100 + paydays(times) * (times < "2023-02-01") + noise(times))
    assert pattern.amounts[:AHEAD].max() > 40
    assert np.abs(pattern.amounts[-AHEAD:]).max() < 6


def test_gaps_and_one_wild_value_do_not_hide_the_pattern():
    times = pd.date_range("2022-06-01", periods=330)
    values = 100 + paydays(times) + noise(times)
    values[np.random.default_rng(1).random(len(times)) < 0.15] = np.nan
    values[100:150], values[200] = np.nan, 900
    assert pattern_of(times, values).amounts[-AHEAD:] == pytest.approx(paydays(times)[-AHEAD:], abs=7)


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("rows", "freq", "h"), [("B", "B", 23), ("B", None, 33), ("D", None, 33)])
def test_four_months_give_the_last_business_day_of_a_month_that_ends_on_a_weekend(rows, freq, h):
    times = pd.date_range("2023-08-01", "2023-12-08", freq=rows)
    df = table(times, 100 + last_business_day(times) + noise(times))
    made = lf.simulate(df, h, freq=freq, privacy="open").forecasts().found[0]
    coming = pd.DatetimeIndex(made.times)
    assert coming[np.argmax(made.mean)] == pd.Timestamp("2023-12-29")
    assert made.mean == pytest.approx(100 + last_business_day(coming), abs=10)


def test_a_series_that_is_closed_on_weekends_keeps_its_peak_when_a_month_first_ends_on_one():
    times = pd.date_range("2023-01-01", "2023-05-20")
    values = np.where(times.day_of_week < 5, 100 + last_business_day(times) + noise(times), np.nan)
    assert pattern_of(times, values).amounts[times == "2023-04-28"] == pytest.approx(300, abs=15)


@pytest.mark.slow
def test_payments_on_two_dates_and_zeros_between_are_no_random_demand():
    times = pd.date_range("2023-01-01", "2023-08-20")
    truth = 10 * paydays(times)
    made = forecast(table(times, truth * (1 + noise(times, size=0.05)))[:-AHEAD], AHEAD)
    assert made.mean == pytest.approx(truth[-AHEAD:], rel=0.1, abs=10)


@pytest.mark.slow
@pytest.mark.parametrize("falls", ["on all hours", "on busy hours", "at 18:00"])
def test_hours_get_their_part_of_a_payday(falls):
    times = pd.date_range("2023-02-01", "2023-06-01 23:00", freq="h")
    usual = 100 - 80 * np.cos(2 * np.pi * np.asarray(times.hour) / 24)
    shares = {"on all hours": 1.0, "on busy hours": usual / 100, "at 18:00": 6.0 * (times.hour == 18)}
    truth = usual + paydays(times) * shares[falls]
    assert forecast(table(times, truth + noise(times))[:-48], 48).mean == pytest.approx(truth[-48:], abs=12)


@pytest.mark.slow
def test_only_the_members_with_a_pattern_get_one():
    times = pd.date_range("2022-10-01", "2023-06-05")
    truths = {"a": 100 + rise(times), "b": 100 + paydays(times), "c": np.full(len(times), 100.0)}
    truths["d"] = 80 + 40.0 * (times.day_of_week < 5)
    tables = [table(times, truths[name] + noise(times, seed), name)[:-10] for seed, name in enumerate(truths)]
    forecasts = lf.simulate(pd.concat(tables), 10, privacy="open").forecasts()
    for made in forecasts.found:
        assert made.mean == pytest.approx(truths[made.series][-10:], abs=6)
        assert (BY_DAY_OF_MONTH in made.notes) == (made.series in "ab")


@pytest.mark.slow
def test_the_interval_of_a_peak_whose_height_varies_is_as_wide_as_that():
    times = pd.date_range("2021-01-01", "2023-06-20")
    values = 100 + 2 * paydays(times) * (1 + noise(times, 1, size=0.25)) + noise(times)
    lower, upper = forecast(table(times, values)[:-AHEAD], AHEAD).bands[80]
    is_payday = paydays(times)[-AHEAD:] > 0
    assert (upper - lower)[is_payday] == pytest.approx(2 * 1.28 * 30, rel=0.35)
    assert (upper - lower)[~is_payday].max() < 20
