"""Forecasts of a series that has risen or jumped do not grow without end."""

from dataclasses import replace

import numpy as np
from support.forecast.daily_series import daily

from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.model.autoregression import without_explosion
from ledgerfed.tasks.forecast.model.forecaster import trained
from ledgerfed.tasks.forecast.model.training.local import until

DAYS, AHEAD = 200, 28
BASIS = shared_columns("y", "", DAY, DAYS)
GENESIS = configuration("test", BASIS, 4).genesis_model()


def member(values, family="auto"):
    (panel, *_) = read_series(daily(DAYS), 0).panels
    return trained(
        until(replace(panel, target=np.asarray(values, float)), AHEAD), BASIS, AHEAD, GENESIS, family
    )


def test_an_autoregression_that_would_explode_is_contracted_and_still_fits_its_rows():
    noise = np.random.default_rng(1).normal(0, 1, DAYS)
    rows = member(100 + 10 * np.sin(np.arange(DAYS) / 9) + noise).prepared.whole
    theta = np.zeros(BASIS.width)
    theta[0] = 1.1
    found = without_explosion(rows, theta, DAYS)
    assert 0.99 < found[0] <= 1
    train = rows.rows[:DAYS]
    missed = (rows.X[:DAYS] @ (theta - found))[train]
    assert abs(missed.mean()) < 1e-6
    assert without_explosion(rows, found, DAYS) is found


def test_after_a_steep_rise_an_autoregression_rises_no_more_than_twice_as_much_again():
    """Without the contraction it would be five times as much."""
    rise = np.concatenate([np.full(DAYS - 28, 100.0), 100 * 1.08 ** np.arange(1, 29)])
    noise = np.random.default_rng(2).normal(0, 1, DAYS)
    found = member(rise + noise - 150, "ar")  # with negative values, it is not taken in logarithms
    ahead = found.forecasts(AHEAD)[0].coming(found.trained)
    assert ahead.max() + 150 - rise[-1] < 2 * (rise[-1] - 100)
