"""Members with hourly series forecast every hour of the day ahead directly."""

import numpy as np
import pytest

from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import ONE_HOUR
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.model.forecaster import trained
from ledgerfed.tasks.forecast.model.predict import forecast_all
from ledgerfed.tasks.forecast.model.training.local import until
from ledgerfed.tasks.forecast.simulation.rounds import play
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan

KNOWN, AHEAD = 14 * 24, 24
BASIS = shared_columns("load", "MW", 3600, KNOWN)
GENESIS = configuration("test", BASIS, 4).genesis_model()


def plant(seed, hours=KNOWN):
    rng = np.random.default_rng(seed)
    times = np.datetime64("2026-01-05", "s") + np.arange(hours) * ONE_HOUR
    weather = np.zeros(hours)
    for hour in range(1, hours):
        weather[hour] = 0.9 * weather[hour - 1] + 0.3 * rng.standard_normal()
    day = 3 * np.sin(2 * np.pi * np.arange(hours) / 24 + 0.2 * seed)
    return Panel(f"plant {seed}", 3600, times, 20 + day + weather, "load", "MW")


@pytest.fixture(scope="module")
def played():
    panels = [until(plant(seed), AHEAD) for seed in range(6)]
    return play(panels, BASIS, AHEAD, TrainingPlan(rounds=2))


def test_two_weeks_of_hours_make_a_shared_model(played):
    assert not played.given_up
    assert played.model.contributors == 6


def test_the_others_have_a_say_in_every_hour_of_the_day_ahead(played):
    member = played.members[0]
    together, alone = (found.coming(member.trained) for found in member.forecasts(AHEAD))
    assert (together != alone).all()


def test_alone_a_member_has_the_same_columns_on_its_own_rows_only():
    """So that the difference is what the others contribute, and nothing that ledgerfed does for one."""
    member = trained(until(plant(1), AHEAD), BASIS, AHEAD, GENESIS)
    together, alone = member.standard_paths(AHEAD)
    assert np.array_equal(together, alone, equal_nan=True)


def test_missing_newest_hours_and_long_horizons_are_forecast(played):
    panel = plant(2)
    panel.target.setflags(write=True)
    panel.target[-30:-2] = np.nan
    (found,) = forecast_all([panel], BASIS, played.model, 60, (80,)).found
    assert np.isfinite(found.mean).all()
    assert np.abs(found.mean - 20).max() < 6


@pytest.mark.slow
def test_whoever_comes_new_with_three_days_of_hours_is_forecast_better_than_alone(played):
    together, alone = [], []
    for seed in range(6, 16):
        panel = plant(seed)
        truth = panel.target[-AHEAD:]
        (found,) = forecast_all([panel.head(KNOWN - AHEAD).newest(72)], BASIS, played.model, AHEAD).found
        together.append(np.abs(found.mean - truth).mean())
        alone.append(np.abs(found.alone - truth).mean())
    assert np.mean(together) < np.mean(alone)
