"""An autoregression may stay where its series is, but only where the rows do not say that it returns."""

import numpy as np
import pytest

from ledgerfed.compat.python.forecast_methods import stay
from ledgerfed.data.regression import Basis
from ledgerfed.data.regression.design import Design

ROWS = 300
BASIS = Basis("y", "", 60, (1, 2))


def rows_of(values):
    """Return the values as regression rows: two lags and a constant."""
    X = np.column_stack([np.roll(values, 1), np.roll(values, 2), np.ones(len(values))])
    complete = np.arange(len(values)) >= 2
    return Design(BASIS, np.arange(len(values)), X, values, complete)


def fitted(values):
    """Return both fits of an autoregression to all but the last 50 values."""
    rows, trained = rows_of(values), len(values) - 50
    used = rows.rows[:trained]
    theta = np.linalg.lstsq(rows.X[:trained][used], rows.y[:trained][used], rcond=None)[0]
    return theta, stay(rows, theta, trained)


def autoregressive(weight, seed):
    """Return a series in which each value keeps a share `weight` of the last one."""
    values = np.random.default_rng(seed).normal(size=ROWS)
    for row in range(1, ROWS):
        values[row] += weight * values[row - 1]
    return values


def test_a_series_that_wanders_is_expected_to_stay_and_one_that_returns_is_not():
    wandering, returning = (
        [fitted(autoregressive(weight, seed))[1].share for seed in range(20)] for weight in (1.0, 0.5)
    )
    assert np.median(wandering) > 0.3
    assert max(returning) < 0.001


def test_no_level_is_more_usual_than_another():
    _, staying = fitted(autoregressive(1.0, 4))
    assert staying.theta[:2].sum() == pytest.approx(1)
    assert staying.theta[2] == 0


def test_it_is_fitted_to_the_training_rows_alone():
    values = autoregressive(1.0, 5)
    later = np.concatenate([values[:-50], np.full(50, 1e3)])
    np.testing.assert_array_equal(fitted(values)[1].theta, fitted(later)[1].theta)
