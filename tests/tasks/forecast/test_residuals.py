"""Forecasts follow a series that has moved, and use nothing that was not known when they were made."""

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from ledgerfed.data.regression.basis import Basis
from ledgerfed.tasks.forecast.model.multistep import response
from ledgerfed.tasks.forecast.model.residuals import corrected, reliability

STEPS = 5


def forecasts_of(level: float, rows: int) -> np.ndarray:
    """A model that always forecasts the same, 1 to STEPS rows ahead."""
    return np.full((STEPS, rows), level)


def test_what_a_model_has_missed_lately_is_added_to_its_forecasts():
    moved = np.concatenate([np.tile([-0.5, 0.5], 50), np.tile([1.5, 2.5], 20)])
    found = corrected(forecasts_of(0.0, len(moved)), moved, np.ones(STEPS), 100)
    assert abs(found[:, :100]).max() < 0.2
    assert found[0, -1] > 1.2  # errors count up to two usual ones, here 1.48


def test_a_single_holiday_hardly_changes_the_next_forecasts():
    usual = np.tile([-0.5, 0.5], 50)
    holiday = usual.copy()
    holiday[90] = -50
    found = [
        corrected(forecasts_of(0.0, 100), values, np.ones(STEPS), 100)[0, 91] for values in (usual, holiday)
    ]
    assert 0 < found[0] - found[1] < 0.25


def test_a_model_that_fails_counts_less_and_recovers():
    truth = np.zeros(60)
    steady, failing = np.full((STEPS, 60), 1.0), np.full((STEPS, 60), 1.2)
    failing[:, 30:35] = 20
    counts = reliability([steady, failing], truth)
    assert (counts[0] == 1).all()
    assert (counts[1, 0, :31] == 1).all()  # the forecast of row 30 was made before it failed
    assert counts[1, 0, 35] < 0.1
    assert counts[1, 0, -1] == 1


def test_a_perfect_model_leaves_others_without_a_say_only_where_they_err():
    truth = np.zeros(10)
    counts = reliability([forecasts_of(0.0, 10), forecasts_of(0.0, 10), forecasts_of(1.0, 10)], truth)
    assert (counts[:2] == 1).all()
    assert (counts[2, 0, 1:] == 0).all()


@settings(max_examples=50)
@given(seed=st.integers(0, 2**32 - 1), row=st.integers(1, 39), missing=st.booleans())
def test_a_forecast_uses_only_what_was_known_when_it_was_made(seed, row, missing):
    rng = np.random.default_rng(seed)
    values, models = rng.normal(size=40), rng.normal(size=(2, STEPS, 40))
    later = values.copy()
    later[row:] = np.nan if missing else rng.normal(size=40 - row) * 9
    made_before = np.arange(40) - np.arange(1, STEPS + 1)[:, None] < row
    both = [corrected(models[0], known, np.ones(STEPS), 1) for known in (values, later)]
    assert np.array_equal(both[0][made_before], both[1][made_before])
    counts = [reliability(models, known) for known in (values, later)]
    assert np.array_equal(counts[0][:, made_before], counts[1][:, made_before])


def test_tomorrow_does_not_depend_on_how_far_ahead_one_looks():
    rng = np.random.default_rng(1)
    values, models = rng.normal(size=40), rng.normal(size=(2, STEPS, 40))
    assert np.allclose(reliability(models, values)[:, :2], reliability(models[:, :2], values))


def test_the_response_is_what_a_higher_level_does_to_an_autoregression():
    basis = Basis(target="y", unit="", period=60, lags=(1, 3))
    found = response(basis, np.array([0.5, 0.2]), 4)
    assert found == pytest.approx([1, 1.5, 1.75, 1 + 0.5 * 1.75 + 0.2])
