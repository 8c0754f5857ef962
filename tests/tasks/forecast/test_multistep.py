"""Forecasts several steps ahead put what was forecast in the place of what is not known yet."""

import numpy as np
import pytest

from ledgerfed.data.regression import Basis, design
from ledgerfed.data.regression.basis import ChannelTerm
from ledgerfed.data.series import Panel, Window, align, standardisation
from ledgerfed.data.series.arrays import ONE_HOUR
from ledgerfed.data.series.panel import Modality
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.model.intervals import half_widths
from ledgerfed.tasks.forecast.model.multistep import paths


def rows(basis, length=60):
    times = np.datetime64("2026-01-01", "s") + np.arange(length) * ONE_HOUR
    y = np.random.default_rng(1).standard_normal(length).cumsum()
    weather = Modality("weather", ("wind",), times, y[:, None] * 2)
    panel = align(Panel("plant", 3600, times, y, "load", "MW", (weather,)))
    return design(panel, basis, standardisation(panel, Window(0, length)))


def test_an_autoregression_of_order_one_decays_with_the_horizon():
    basis = Basis("load", "MW", 3600, (1,), intercept=False)
    found = rows(basis)
    ahead = paths(found, np.array([0.5]), 3)
    for step in (1, 2, 3):
        assert np.allclose(ahead[step - 1][step:], 0.5**step * found.y[:-step])
        assert np.isnan(ahead[step - 1][:step]).all()


def test_a_channel_that_is_not_known_ahead_stands_at_its_mean():
    basis = Basis("load", "MW", 3600, (1,), (ChannelTerm("weather", ("wind",), 1),), intercept=False)
    found = rows(basis)
    one, two = paths(found, np.array([0.5, 0.25]), 2)
    assert np.allclose(one[1:], 0.5 * found.y[:-1] + 0.25 * found.X[1:, 1])
    assert np.allclose(two[2:], 0.5 * one[1:-1])


def test_on_a_closed_day_the_last_open_one_stands_in():
    """What a model would say of a Monday that never comes must not move the Tuesday."""
    found = rows(Basis("load", "MW", 3600, (1,), intercept=False))
    closed = np.arange(60) == 40
    one, two = paths(found, np.array([0.5]), 2, closed)
    assert (one[40], two[40]) == (found.y[39], one[39])
    assert two[41] == 0.5 * found.y[39]


def test_every_step_is_the_model_applied_to_the_forecasts_before_it():
    lags = (1, 2, 5, 24)
    found, theta = rows(Basis("load", "MW", 3600, lags), 90), np.array([0.5, -0.2, 0.3, 0.1, 0.7])
    ahead = paths(found, theta, 30)
    for origin in (24, 40, 60):
        values = found.y[:origin].tolist()
        for _ in range(30):
            values.append(theta @ [*(values[-lag] for lag in lags), 1])
        assert np.allclose(ahead[np.arange(30), origin + np.arange(30)], values[origin:])


def restless(rng, rows):
    """Noise whose size goes up and down with a memory of its own."""
    size = np.zeros(rows)
    for row in range(1, rows):
        size[row] = 0.8 * size[row - 1] + 0.6 * rng.standard_normal()
    return np.exp(size) * rng.standard_normal(rows)


def inside(errors, level, since=200):
    """Return by horizon how often the next error lies in the band that is read off those before."""
    found = []
    for now in range(since, errors.shape[1] - len(errors)):
        widths = half_widths(errors[:, now - since : now], level)
        found.append([abs(errors[ahead, now + ahead]) <= widths[ahead] for ahead in range(len(errors))])
    return np.mean(found, axis=0), np.array(found)


@pytest.mark.slow
def test_a_band_holds_its_share_of_errors_that_are_not_seen_yet():
    errors = np.random.default_rng(8).standard_normal((1, 4000))
    assert inside(errors, 0.8)[0] == pytest.approx(0.8, abs=0.02)
    assert inside(errors, 0.95)[0] == pytest.approx(0.95, abs=0.01)


@pytest.mark.slow
def test_a_band_holds_its_share_in_restless_times_as_in_quiet_ones():
    errors = restless(np.random.default_rng(9), 6000)[None, :]
    share, found = inside(errors, 0.8)
    before = np.abs(errors[0, 199 : 199 + len(found)])
    loud = found[before > np.quantile(before, 0.8)]
    assert share == pytest.approx(0.8, abs=0.02)
    assert loud.mean() > 0.68, "with bands of one width, 0.56"


def test_a_restless_time_is_forgotten_the_further_a_forecast_looks_ahead():
    errors = np.random.default_rng(10).standard_normal((7, 300))
    loud = errors.copy()
    loud[0, -1] = 30
    wider = half_widths(loud, 0.8) / half_widths(errors, 0.8)
    assert wider[0] > 1.4
    assert (np.diff(wider) < 0.02).all()
    assert wider[-1] < 1.15


@pytest.mark.slow
def test_errors_that_overlap_count_for_fewer():
    """A week ahead, neighbouring errors share most of what nobody could foresee."""
    shocks = np.random.default_rng(11).standard_normal((2000, 106))
    sums = [np.convolve(row, np.ones(7), "valid") for row in shocks]
    widths = [half_widths(np.vstack([np.ones((6, 100)), row]), 0.8)[6] for row in sums]
    truth = np.abs(np.random.default_rng(12).standard_normal((2000, 7)).sum(axis=1))
    assert np.mean(truth <= widths) > 0.795, "counted as if each stood alone, 0.78"


@pytest.mark.slow
def test_a_few_errors_give_a_tail_that_none_of_them_has_reached():
    errors = np.random.default_rng(13).standard_normal((4000, 1, 8))
    truth = np.abs(np.random.default_rng(14).standard_normal(4000))
    widths = [half_widths(few, 0.95)[0] for few in errors]
    assert np.mean(truth <= widths) == pytest.approx(0.95, abs=0.015)


def test_no_errors_no_band():
    with pytest.raises(InvalidValueError, match="too short"):
        half_widths(np.full((1, 5), np.nan), 0.8)
