"""Forecasts of generated series that shift, cycle or bend, as a user gets them."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.frequency import DAY, HOUR, Frequency
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.tasks.forecast.model.last_season import _shares, earlier_seasons, with_last_season
from ledgerfed.tasks.forecast.model.own_cycle import own_cycle
from ledgerfed.tasks.forecast.model.own_models import Combined
from ledgerfed.tasks.forecast.model.views import own_view

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
WEEK = np.array([10, 11, 11, 11, 10, 5, 4]) * 100.0


def forecast(truth, h, freq="D", noise=0.03, columns=None, **options):
    """Return the mean absolute error as a share of the mean, the forecast, and the notes."""
    values = truth * np.random.default_rng(0).normal(1, noise, len(truth))
    times = pd.date_range("2024-01-01", periods=len(truth), freq=freq)
    table = pd.DataFrame({"unique_id": "a", "ds": times, "y": values, **(columns or {})})
    future = {"X_df": table[-h:].drop(columns="y")} if columns else {}
    made = lf.simulate(table[:-h], h, **future, **{"privacy": "open", **options}).forecasts()
    (found,) = made.found
    return np.abs(found.mean - truth[-h:]).mean() / truth[-h:].mean(), found, " ".join(made.notes)


def fallen(days=357):
    """Return days that fall to a fifth from 2024-11-16 on, within ten."""
    return np.resize(WEEK, days) * np.interp(np.arange(days), [319, 329], [1, 0.2])


def test_a_gradual_fall_is_followed_and_dated():
    error, found, notes = forecast(fallen(), 7)
    assert error < 0.06
    assert found.parts[0].name == "seasonal_naive"
    assert sum(part.weight for part in found.parts) == pytest.approx(1)
    began = pd.Timestamp(notes.split("the level began to fall at about ")[1][:10])
    assert abs(began - pd.Timestamp("2024-11-16")).days <= 4
    assert "by 80% so far" in notes


def test_a_global_model_that_softens_a_failure_does_not_switch_last_week_off():
    values = fallen() * np.random.default_rng(0).normal(1, 0.03, 357)
    table = pd.DataFrame({"unique_id": "a", "ds": pd.date_range("2024-01-01", periods=357), "y": values})
    (panel,) = read_series(table, 0).panels
    view = own_view(panel, shared_columns("y", "", DAY, 350), 7)
    together, alone = (Combined(np.tile(factor * values, (7, 1)), None, 350, ()) for factor in (1.001, 3.0))
    (part,) = with_last_season(together, alone, panel, view)[0].parts
    assert part.weight == part.alone == 1


def test_calm_weeks_and_a_named_family_keep_their_models():
    for truth, options in ((np.resize(WEEK, 200), {}), (fallen(), {"family": "ar"})):
        _, found, notes = forecast(truth, 7, **options)
        assert sum(part.weight for part in found.parts if part.name == "seasonal_naive") < 0.02
        assert "last season" not in notes


def test_a_weight_follows_only_from_rows_before_the_origin():
    values = np.random.default_rng(0).normal(size=80)
    paths, changed = np.full((9, 80), 2.0), np.where(np.arange(80) < 60, values, 50.0)
    before, after = (
        _shares(paths, earlier_seasons(one, 7, 9), one, 7, Frequency(DAY)) for one in (values, changed)
    )
    origins = np.arange(80) - np.arange(1, 10)[:, None]
    assert 0 < before[origins < 60].mean() < 1
    assert np.array_equal(before[origins < 60], after[origins < 60])
    assert not np.array_equal(before, after)


def test_a_machines_cycle_is_found_and_named():
    oven = np.interp(np.arange(47 * 15) % 47, [0, 10, 27, 40, 46], [60, 220, 220, 60, 60])
    error, _, notes = forecast(oven, 47, "min", 0.02)
    assert error < 0.04
    assert "it repeats every 47 minutes" in notes


def test_noise_walks_and_the_calendar_have_no_cycle_of_their_own():
    rng, hours = np.random.default_rng(0), np.arange(2000)
    assert not any(own_cycle(one, Frequency(60)) for one in rng.normal(size=(20, 500)))
    assert not any(own_cycle(one.cumsum(), Frequency(60)) for one in rng.normal(size=(20, 500)))
    weeks = np.resize(WEEK, (200, 70)) + rng.normal(0, 200, (200, 70))
    assert not any(own_cycle(one, Frequency(DAY)) for one in weeks)
    both = 3 * np.sin(hours * 2 * np.pi / 24) + np.sin(hours * 2 * np.pi / 31)
    assert own_cycle(both, Frequency(HOUR)) == 31
    assert own_cycle(np.sin(hours * 2 * np.pi / 24), Frequency(HOUR)) == 0
    assert own_cycle(np.sin(hours * 2 * np.pi / 365.25), Frequency(DAY)) == 0
    assert own_cycle(np.where(hours % 50, np.sin(hours * 2 * np.pi / 31), np.nan), Frequency(HOUR)) == 31


def test_the_third_weekend_of_hours_is_like_the_last_after_a_holiday():
    day = np.maximum(0, np.sin((np.arange(24) - 5) * np.pi / 18))
    rush = np.where(np.isin(np.arange(24), (7, 8, 16, 17)), 4, 1) * day
    quiet = [0, 5, 6, 12, 13, 19]
    hours = np.concatenate([1000 * day if k in quiet else 2000 * rush for k in range(20)])
    assert forecast(hours, 24, "h")[0] < 0.1


def test_a_load_that_rises_on_both_sides_of_a_temperature():
    rng, days = np.random.default_rng(1), np.arange(407)
    degrees = np.r_[14 - 10 * np.cos(days[:-7] / 58) + rng.normal(0, 3, 400), 24, 26, 29, 31, 30, 27, 25]
    error, _, notes = forecast(500 + 20 * np.abs(degrees - 16), 7, noise=0.01, columns={"degrees": degrees})
    assert error < 0.03
    assert float(notes.split("the effect of 'degrees' bends at about ")[1].split()[0]) == pytest.approx(
        16, abs=1
    )
    assert "bends" not in forecast(500 + 20 * degrees, 7, columns={"degrees": degrees})[2]


def test_a_cycle_of_no_whole_number_of_rows_is_averaged_over_several():
    press = 100 + 30 * np.sin(np.arange(900) * 2 * np.pi / 23.4) ** 3
    error, found, _ = forecast(press, 60, "min", 0.08)
    (cycle,) = (part for part in found.parts if part.name == "own_cycle")
    assert cycle.parameters == pytest.approx({"rows": 23.4, "cycles": 8}, abs=0.11)
    assert error < 0.045


@pytest.mark.parametrize("season", [61, "61", "122 minutes"])
def test_a_named_season_is_used_where_none_is_found(season):
    faint = 100 + np.resize(np.random.default_rng(3).normal(0, 5, 61), 1000)
    unnamed, _, notes = forecast(faint, 61, "2min", 0.08)
    assert "repeats" not in notes
    named, _, notes = forecast(faint, 61, "2min", 0.08, season=season)
    assert "it repeats every 122 minutes" in notes
    assert named < 0.75 * unnamed


@pytest.mark.parametrize("season", [1, "soon", "1 minute", "2 months", True])
def test_a_season_without_a_meaning_is_refused(season):
    with pytest.raises(lf.LedgerFedError, match="season is"):
        forecast(np.resize(WEEK, 100), 5, "min", season=season)


def test_a_season_that_the_series_has_not_had_twice_gets_a_note():
    assert "the season of 80 minutes is not used" in forecast(np.resize(WEEK, 100), 5, "min", season=80)[2]


def test_two_weeks_after_a_fall_no_trend_of_it_is_left():
    error, found, _ = forecast(fallen(350), 7)
    truth = fallen(350)[-7:]
    assert error < 1.4 * np.abs(found.naive - truth).mean() / truth.mean()
