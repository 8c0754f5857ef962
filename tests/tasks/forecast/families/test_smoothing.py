"""Exponential smoothing follows what drifts, repeats what repeats, and looks at nothing that is to come."""

import numpy as np
import pytest

from ledgerfed.tasks.forecast.families.smoothing import MOST_ROWS, fit_smoothing

HOURS = np.arange(28 * 24)
WORKDAY = HOURS // 24 % 7 < 5
SHAPE = np.sin(HOURS * 2 * np.pi / 24) * np.where(WORKDAY, 3.0, 1.0)


def ahead(values, cycles, steps):
    """Return the forecasts of the next rows, made after the last value."""
    paths = fit_smoothing(values, cycles).paths(np.append(values, np.full(steps, np.nan)), steps)
    return paths[np.arange(steps), len(values) + np.arange(steps)]


def test_a_day_and_a_week_are_repeated_around_a_level_that_has_moved():
    noise = np.random.default_rng(1).normal(0, 0.1, HOURS.size)
    moved = SHAPE + noise + np.where(HOURS < 400, 0.0, 10.0)
    known = 27 * 24  # the last day is a Sunday, and forecast
    found = ahead(moved[:known], (24, 168), 24)
    assert np.abs(found - (SHAPE + 10)[known:]).max() < 1


def test_forecasts_made_before_a_row_know_nothing_of_it():
    values = np.random.default_rng(2).normal(size=100).cumsum()
    model, changed = fit_smoothing(values, (7,)), values.copy()
    changed[60:] += 50
    before, after = model.paths(values, 3), model.paths(changed, 3)
    for step in (1, 2, 3):
        np.testing.assert_array_equal(before[step - 1, : 60 + step], after[step - 1, : 60 + step])
        assert abs(before[step - 1, 60 + step] - after[step - 1, 60 + step]) > 1


def test_a_missing_value_moves_nothing():
    steady = np.full(60, 5.0) + np.random.default_rng(3).normal(0, 0.01, 60)
    steady[40:50] = np.nan
    assert ahead(steady, (7,), 7) == pytest.approx(5, abs=0.05)


def test_the_newest_rows_of_a_long_series_suffice():
    long = np.concatenate([np.full(MOST_ROWS, 1e6), np.random.default_rng(4).normal(size=MOST_ROWS)])
    assert np.abs(ahead(long, (), 3)).max() < 2


def test_a_pattern_that_is_there_less_than_twice_is_left_out():
    assert fit_smoothing(np.arange(20.0), (7, 14)).patterns[0].size == 7
    assert len(fit_smoothing(np.arange(20.0), (7, 14)).patterns) == 1
