"""Forecasts of all horizons, from the built-in families and from plug-ins of the release."""

from __future__ import annotations

import math
from dataclasses import dataclass

import numpy as np
import pytest
from scipy.signal import lfilter
from support.forecast.single_series import daily, explained, shared

from ledgerfed.data.regression import Design
from ledgerfed.data.series import Window
from ledgerfed.data.series.frequency import DAY, HOUR, Frequency, Rule
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.families.family import Forecasting, Selectable
from ledgerfed.tasks.forecast.families.feedback import CALLS, origins
from ledgerfed.tasks.forecast.families.iterated import iterate
from ledgerfed.tasks.forecast.families.paths import described, paths_of
from ledgerfed.tasks.forecast.families.seasonality import season_shown

UNIVARIATE = ("ma", "arma", "arima", "local_level", "structural")
NAMES = (
    *UNIVARIATE,
    "varx",
    "markov_switching",
    *(pytest.param(name, marks=pytest.mark.slow) for name in ("dynamic_regression", "linear_state_space")),
)
STEPS = 9


def autoregression(n, seed=0):
    return lfilter([1], [1, -0.6], np.random.default_rng(seed).normal(size=n))


def until(values, last):
    """Return the values with those after the row `last` unknown."""
    found = values.copy()
    found[last + 1 :] = np.nan
    return found


@pytest.mark.parametrize("name", NAMES)
def test_a_family_forecasts_from_an_origin_what_it_would_without_any_later_value(name):
    x = autoregression(200, 1)[:, None]
    y = autoregression(200) + np.roll(x[:, 0], 1) + np.resize([3.0, 0, 0, 0, 0, -3, -3], 200)
    y[[50, 51, 139]], x[[70, 138]] = np.nan, np.nan
    whole = explained(y, x, (1, 2, 7))
    fitted = load_family(name).fit(whole.within(Window(0, 120)))
    assert isinstance(fitted, Forecasting)
    assert np.isfinite([*fitted.described().values()]).all()
    assert getattr(load_family(name), "univariate", False) == (name in UNIVARIATE)
    paths = fitted.paths(whole, STEPS)
    np.testing.assert_allclose(paths[0, whole.rows], fitted.one_step(whole)[whole.rows], atol=1e-9)
    for last in (125, 140, 180):
        known = fitted.paths(explained(until(y, last), until(x, last), (1, 2, 7)), STEPS)
        ahead = known[:, last + 1 :].diagonal()
        assert np.isfinite(ahead).all()
        np.testing.assert_allclose(ahead, paths[:, last + 1 :].diagonal(), atol=1e-9)


@pytest.mark.parametrize("name", ["arima", "local_level", "markov_switching", "varx"])
def test_hours_with_gaps_keep_their_daily_pattern_a_day_ahead(name):
    pattern = np.resize(3 * np.sin(np.arange(24) * np.pi / 12), 424)
    y = until(pattern + 0.3 * autoregression(424), 399)
    y[[100, 101, 250, 390]] = np.nan
    rows = shared(y, Frequency(HOUR))
    assert rows.basis.ahead
    ahead = load_family(name).fit(rows).paths(rows, 24)[:, 400:].diagonal()
    assert np.sqrt(np.mean((ahead - pattern[400:]) ** 2)) < 0.6


@pytest.mark.parametrize("frequency", [Frequency(DAY), Frequency(1, Rule.MONTHS)], ids=str)
def test_a_season_is_found_where_it_is_and_not_where_it_was_taken_out(frequency):
    season, found = frequency.season, []
    for seed in range(10):
        noise = autoregression(12 * season, seed)
        seasonal = noise + np.resize(2.0 * (np.arange(season) < 2), len(noise))
        adjusted = (seasonal.reshape(12, -1) - seasonal.reshape(12, -1).mean(axis=0)).ravel()
        found.append([season_shown(shared(y, frequency)) for y in (seasonal, noise, adjusted)])
    assert found == [[season, 0, 0]] * 10


@pytest.mark.parametrize("name", UNIVARIATE)
def test_days_without_a_weekly_pattern_get_no_seasonal_term(name):
    assert "season" not in load_family(name).fit(shared(autoregression(150), Frequency(DAY))).described()


@pytest.mark.parametrize("name", ["arima", "local_level"])
def test_selection_leaves_out_a_season_of_288_rows_and_a_handful_of_values(name):
    family, noise = load_family(name), autoregression(1_500)
    assert isinstance(family, Selectable)
    assert family.work(shared(noise, Frequency(300))) < 100
    assert family.work(shared(noise + 3 * (np.arange(1_500) % 288 < 99), Frequency(300))) == math.inf
    assert family.work(daily(noise[:6], (1,))) == math.inf


@dataclass
class Regression:
    """A plug-in's model as the manual of the release describes it: it has only `one_step`."""

    theta: np.ndarray
    calls: int = 0

    def one_step(self, design: Design):
        self.calls += 1
        return design.X @ self.theta


class LastValue:
    def one_step(self, design):
        return [math.nan, *design.y[:-1]]


class ThreeSteps(Regression):
    def ahead(self, design, steps):
        if steps > 3:
            raise InvalidValueError("three steps at most")
        return np.full(len(design.y), 7.0)


def test_a_plug_in_with_one_step_alone_forecasts_from_the_last_value_and_some_origins():
    rows, model = (
        daily(until(autoregression(400), 390), (1, 2, 7)),
        Regression(np.array([0.5, 0.2, 0.1, 0.3])),
    )
    paths = paths_of(model, rows, STEPS)
    assert np.isfinite(paths[:, 391:].diagonal()).all()
    assert model.calls < 1.1 * CALLS
    for step in (2, STEPS):
        made = np.isfinite(paths[step - 1])
        assert 30 < made.sum() < 62
        np.testing.assert_allclose(paths[step - 1, made], iterate(rows, [model.theta], step)[made])
    assert described(model) == {}


def test_a_plug_in_that_reads_the_values_is_shown_none_after_the_origin():
    y = autoregression(100)
    paths = paths_of(LastValue(), daily(y, (1,)), 4)
    made = np.flatnonzero(np.isfinite(paths[3]))
    assert len(made) > 30
    np.testing.assert_array_equal(paths[3, made], y[made - 4])


def test_a_plug_in_is_not_shown_a_covariate_before_it_is_observed():
    y, x, model = autoregression(100), autoregression(100, 1)[:, None], Regression(np.array([0.5, 1.0, 0.0]))
    whole, known = (paths_of(model, explained(until(y, last), until(x, last)), 5) for last in (99, 80))
    assert np.isfinite(known[:, 81:].diagonal()).all()
    np.testing.assert_allclose(whole[:, 81:].diagonal(), known[:, 81:].diagonal())


def test_horizons_that_a_plug_in_refuses_are_fed_back():
    rows, theta = daily(until(autoregression(100), 94), (1,)), np.array([0.5, 0.0])
    ahead = paths_of(ThreeSteps(theta), rows, 5)[:, 95:].diagonal()
    np.testing.assert_allclose(ahead, [7, 7, 7, rows.y[94] / 16, rows.y[94] / 32])


def test_origins_fall_on_every_weekday():
    assert {len(set(origins(np.zeros(n), 14) % 7)) for n in range(100, 2_000, 37)} == {7}


def test_a_plug_in_that_returns_too_few_numbers_is_told_so():
    class Short:
        def one_step(self, design):
            return design.y[1:]

    with pytest.raises(FitError, match=r"Short.one_step returned the shape \(19,\) for 20 rows; return one"):
        paths_of(Short(), daily(autoregression(20), (1,)), 3)
