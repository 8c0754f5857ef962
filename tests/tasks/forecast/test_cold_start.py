"""A series that is too short for a model of its own is forecast all the same."""

from dataclasses import replace

import numpy as np
import pytest
from support.forecast.daily_series import NAMES, daily

from ledgerfed.data.regression.basis import ANY, ChannelTerm
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.arrays import ONE_DAY
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.panels import KNOWN
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.model.cold_start import BY_SHARED, shared_paths
from ledgerfed.tasks.forecast.model.predict import forecast_all
from ledgerfed.tasks.forecast.model.training.local import until
from ledgerfed.tasks.forecast.model.views import shared_view
from ledgerfed.tasks.forecast.simulation.rounds import play
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan

DAYS = 200
BASIS = shared_columns("y", "", DAY, DAYS)
GENESIS = configuration("test", BASIS, 4).genesis_model()


@pytest.fixture(scope="module")
def panels():
    return read_series(daily(DAYS + 7, NAMES), 0).panels


@pytest.fixture(scope="module")
def model(panels):
    """What seven members with long series know."""
    return play(panels[1:], BASIS, 7, TrainingPlan(rounds=1)).model


def errors(found, truth):
    return float(np.abs(found - truth).mean())


@pytest.mark.slow
def test_three_weeks_of_days_are_forecast_by_the_shared_model_with_bands_and_a_note(panels, model):
    ours, naive = [], []
    for stop in range(60, DAYS, 9):
        known, truth = panels[0].head(stop).newest(21), panels[0].target[stop : stop + 7]
        found = forecast_all([known], BASIS, model, 7, (80, 95))
        (forecast,) = found.found
        if BY_SHARED in found.notes:
            ours.append(errors(forecast.mean, truth))
            naive.append(errors(forecast.naive, truth))
        widths = {level: upper - lower for level, (lower, upper) in forecast.bands.items()}
        assert (widths[95] >= widths[80]).all()
        assert (widths[80] > 0).all()
    assert len(ours) > 12
    assert np.mean(ours) < 0.9 * np.mean(naive)


def test_no_error_counts_of_a_time_when_the_first_week_was_not_over(panels, model):
    """That week stands in for the time before it, so a forecast made then would know what comes."""
    paths = shared_paths(*shared_view(until(panels[0].newest(30), 7), BASIS, 7, model), 7)
    for ahead in range(1, 8):
        assert np.flatnonzero(~np.isnan(paths[ahead - 1]))[0] - ahead == 6


def test_a_series_with_a_week_unlike_all_others_loses_little_to_the_shared_model(panels, model):
    together, alone = [], []
    for stop in range(60, DAYS, 15):
        known, truth = panels[0].head(stop).newest(21), panels[0].target[stop : stop + 7]
        (found,) = forecast_all([replace(known, times=known.times + 3 * ONE_DAY)], BASIS, model, 7).found
        together.append(errors(found.mean, truth))
        alone.append(errors(found.alone, truth))
    assert np.mean(together) < 1.07 * np.mean(alone)


def test_before_there_is_a_shared_model_two_weeks_are_forecast_by_the_own_models(panels):
    ours, naive = [], []
    for stop in range(60, DAYS, 9):
        (found,) = forecast_all([panels[0].head(stop).newest(14)], BASIS, GENESIS, 7, (80,)).found
        np.testing.assert_array_equal(found.mean, found.alone)
        ours.append(errors(found.mean, panels[0].target[stop : stop + 7]))
        naive.append(errors(found.naive, panels[0].target[stop : stop + 7]))
    assert np.mean(ours) < np.mean(naive)


def test_below_two_weeks_of_days_one_line_says_how_many_values_it_takes(panels, model):
    with pytest.raises(InvalidValueError, match="'east' has 13 values, a forecast needs 14"):
        forecast_all([panels[0].newest(13)], BASIS, model, 7)


@pytest.mark.slow
@pytest.mark.parametrize("first", [0, 2])
def test_a_column_that_a_member_fills_in_only_from_now_on_keeps_no_forecast_from_it(first):
    rows = daily(DAYS + 7, NAMES[:5]).assign(closed=0.0)
    rows.loc[rows["ds"].dt.day == 9, "closed"] = 1
    basis = shared_columns("y", "", DAY, DAYS, [ChannelTerm(KNOWN, ("closed",), 0, ANY)])
    model = play(read_series(rows, 0, known=["closed"]).panels, basis, 7, TrainingPlan(rounds=1)).model
    own = rows[rows["unique_id"] == NAMES[0]].reset_index(drop=True)
    own.loc[DAYS:, "y"] = np.nan
    own.loc[: DAYS + first - 1, "closed"] = np.nan
    found = forecast_all(read_series(own, 7, known=["closed"]).panels, basis, model, 7, (80,))
    assert np.isfinite(found.found[0].mean).all()
    lacking = [note for note in found.notes if f"'closed' is not known for {first} of 7 future rows" in note]
    assert len(lacking) == bool(first)
