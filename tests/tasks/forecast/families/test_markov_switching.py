from __future__ import annotations

import warnings

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.forecast.single_series import HOURS, daily, explained, hourly

from ledgerfed.data.regression import Design
from ledgerfed.data.series import Split
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.families.hamilton import Switching
from ledgerfed.tasks.forecast.families.markov_switching import (
    FittedMarkovSwitching,
    MarkovSwitching,
    chosen_columns,
)
from ledgerfed.tasks.forecast.families.state_space import on_grid

pytestmark = pytest.mark.integration

STAY = (0.95, 0.85)


def switching(n: int, seed: int = 4) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """y, its regressor, and the regimes: -0.5 with deviation 0.4, and 1.5 with deviation 1."""
    rng = np.random.default_rng(seed)
    regime = np.zeros(n, dtype=int)
    for t in range(1, n):
        regime[t] = regime[t - 1] if rng.random() < STAY[regime[t - 1]] else 1 - regime[t - 1]
    x = rng.normal(size=n)
    y = np.where(regime, 1.5, -0.5) + 0.4 * x + np.where(regime, 1.0, 0.4) * rng.normal(size=n)
    return y, x, regime


def test_regimes_variances_and_coefficients_are_recovered_and_the_calm_one_comes_first() -> None:
    y, x, _ = switching(3_000)
    fitted = MarkovSwitching().fit(explained(y, np.roll(x, -1)[:, None]))
    np.testing.assert_allclose(fitted.intercepts, [-0.5, 1.5], atol=0.2)
    np.testing.assert_allclose(fitted.variances, [0.16, 1.0], rtol=0.2)
    np.testing.assert_allclose(fitted.stay, STAY, atol=0.06)
    assert fitted.beta[1] == pytest.approx(0.4, abs=0.05)
    mirrored = MarkovSwitching().fit(explained(-y, np.roll(x, -1)[:, None]))
    np.testing.assert_allclose(mirrored.intercepts, [0.5, -1.5], atol=0.2)
    assert mirrored.variances[0] < mirrored.variances[1]
    assert fitted.variances == on_grid(fitted.variances)


@pytest.mark.parametrize(("means", "deviations"), [((-2, 2), (1, 1)), ((0, 0), (0.3, 2))])
def test_regimes_that_differ_in_mean_or_in_variance_alone_are_found(
    means: tuple[float, float], deviations: tuple[float, float]
) -> None:
    rng = np.random.default_rng(3)
    _, _, regime = switching(400)
    y = np.array(means)[regime] + np.array(deviations)[regime] * rng.normal(size=400)
    found = MarkovSwitching().fit(hourly(y))
    order = np.argsort(found.intercepts if means[0] != means[1] else found.variances)
    np.testing.assert_allclose(np.array(found.intercepts)[order], means, atol=0.5)
    np.testing.assert_allclose(np.sqrt(found.variances)[order], deviations, rtol=0.2)


def test_a_prediction_weighs_the_regimes_by_what_the_past_expects() -> None:
    fitted = FittedMarkovSwitching((), (-1.0, 1.0), (0.01, 0.01), (0.9, 0.8), ())
    y = np.array([-1.0, -1.0, 1.0, 1.0, np.nan, -1.0])
    expected = [0.0, -0.8, -0.8, 0.6, 0.6, -1 + 2 * (0.8 * 0.8 + 0.2 * 0.1)]
    predicted = fitted.one_step(hourly(y, (1, 2, 3)))
    np.testing.assert_allclose(predicted, expected, atol=1e-9)


def test_the_columns_are_short_and_seasonal_lag_calendar_and_channels_if_rows_suffice() -> None:
    y, x = np.random.default_rng(0).normal(size=90), np.random.default_rng(1).normal(size=(90, 10))
    weekly = daily(y, (1, 2, 7), ("weekday:5",))
    assert [weekly.basis.names[i] for i in chosen_columns(weekly)] == ["y@1", "y@7", "weekday:5"]
    rich = explained(y, x)
    assert len(chosen_columns(rich)) == 11
    assert len(chosen_columns(explained(y[:40], x[:40]))) == 1


def test_families_agree_on_what_a_family_is(transit: Design, windows: Split) -> None:
    family = load_family("markov_switching")
    assert (family.name, family.exchange_weight) == ("markov_switching", 0.0)
    train = transit.within(windows.train)
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        fitted = family.fit(train)
    assert family.fit(train) == fitted
    y, naive = (transit.y[windows.train.start - lag : windows.train.stop - lag] for lag in (0, 7))
    error = fitted.one_step(train)[windows.train.rows] - y
    assert np.sqrt(np.mean(error**2)) < 0.95 * np.sqrt(np.mean((naive - y) ** 2))


def test_a_fit_looks_at_the_rows_that_count_only(transit: Design, windows: Split) -> None:
    y, X = transit.y.copy(), transit.X.copy()
    for values in (y, X):
        values[windows.test.start :] = 77.0
        values[: windows.train.start] = -77.0
    other = Design(transit.basis, transit.times, X, y, transit.rows).within(windows.train)
    fits = [MarkovSwitching().fit(rows) for rows in (transit.within(windows.train), other)]
    assert fits[0] == fits[1]


@given(t=st.integers(10, 79), seed=st.integers(0, 2**32 - 1))
def test_no_prediction_up_to_t_knows_y_from_t_on(t: int, seed: int) -> None:
    fitted = FittedMarkovSwitching((0, 3), (-0.5, 1.0), (0.3, 2.0), (0.9, 0.7), (0.4, -0.3))
    rng = np.random.default_rng(seed)
    y, x = np.where(rng.random(80) < 0.15, np.nan, rng.normal(size=80)), rng.normal(size=(80, 1))
    later_y, later_x = y.copy(), x.copy()
    later_y[t:], later_x[t:] = np.where(rng.random(80 - t) < 0.4, np.nan, 100.0), 100.0
    before, after = (
        fitted.one_step(Design(d.basis, d.times, d.X, d.y, np.arange(80) >= 9))[: t + 1]
        for d in (explained(y, x, (1, 2, 7)), explained(later_y, later_x, (1, 2, 7)))
    )
    np.testing.assert_array_equal(before, after)


def test_an_episode_starts_with_even_odds() -> None:
    fitted = FittedMarkovSwitching((), (-1.0, 1.0), (0.01, 0.01), (0.9, 0.8), ())
    y = np.array([-1.0, -1.0, np.nan, np.nan, 1.0, 1.0])
    predicted = fitted.one_step(hourly(y, (1,)))
    np.testing.assert_allclose(predicted[[0, 1, 4, 5]], [0.0, -0.8, 0.0, 0.6], atol=1e-9)


def test_missing_rows_are_passed_over_and_every_row_that_counts_is_predicted() -> None:
    y, x, _ = switching(200)
    y[[20, 21, 60]] = np.nan
    y[90:120] = np.nan
    panel = explained(y, np.roll(x, -1)[:, None])
    predictions = MarkovSwitching().fit(panel).one_step(panel)
    assert np.isfinite(predictions[panel.rows]).all()


def test_32_hours_are_enough_and_20_are_a_fit_error() -> None:
    y, _, _ = switching(HOURS)
    panel = hourly(y)
    assert np.isfinite(MarkovSwitching().fit(panel).one_step(panel)[panel.rows]).all()
    with pytest.raises(FitError, match="'markov_switching' needs 24 rows, got 18; train on more"):
        MarkovSwitching().fit(hourly(y[:20]))


def test_no_regime_shrinks_onto_one_value() -> None:
    """Without its prior the likelihood is unbounded where a variance goes to zero."""
    y = np.random.default_rng(1).normal(size=60)
    y[20:45] = 0.5
    calm, _ = MarkovSwitching().fit(hourly(y)).variances
    assert 0.01 < calm < 0.2


def test_a_series_without_noise_and_a_climb_without_end_are_fit_errors(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with pytest.raises(FitError, match="reproduces the series exactly"):
        MarkovSwitching().fit(hourly(np.zeros(60)))
    monkeypatch.setattr("ledgerfed.tasks.forecast.families.state_space._ITERATIONS", 2)
    with pytest.raises(FitError, match="'markov_switching' found no maximum within 2 steps"):
        MarkovSwitching().fit(hourly(switching(60)[0]))


def test_a_regime_without_noise_is_a_fit_error() -> None:
    noise = np.random.default_rng(0).normal(size=200) * np.repeat([1e-5, 2e-3], 100)
    with pytest.raises(FitError, match="reproduces the series exactly"):
        MarkovSwitching().fit(hourly(noise))


def test_the_gradient_of_the_likelihood_is_its_slope() -> None:
    y, x, _ = switching(120)
    seen, restarts = np.arange(120) % 11 != 5, np.arange(120) % 70 == 0
    model = Switching(y * seen, (x * seen)[:, None], seen, restarts, jumps=True)
    theta = np.array([2.0, -1.0, -0.4, 1.0, 0.3, 0.5, 0.6, 1.1])
    slope = [(model.loglike(theta + s)[0] - model.loglike(theta - s)[0]) / 2e-6 for s in 1e-6 * np.eye(8)]
    np.testing.assert_allclose(model.loglike(theta)[1], slope, atol=1e-5)


def test_forecasts_return_to_the_mean_as_fast_as_regimes_end() -> None:
    fitted = FittedMarkovSwitching((), (-1.0, 1.0), (0.01, 0.01), (0.9, 0.9), ())
    paths = fitted.paths(hourly(np.array([1.0, 1.0, *[np.nan] * 6])), 6)
    np.testing.assert_allclose(paths[:, 2:].diagonal(), 0.8 ** np.arange(1, 7))


@pytest.mark.parametrize(("apart", "louder"), [(3.0, 1.0), (0.0, 3.0), (0.0, 1.0)])
def test_selection_tries_the_family_only_on_series_with_signs_of_regimes(apart: float, louder: float) -> None:
    tried = []
    for seed in range(20):
        regime, noise = switching(400, seed)[2], np.random.default_rng(100 + seed).normal(size=400)
        y = apart * regime + np.where(regime, louder, 1.0) * noise
        tried.append(np.isfinite(MarkovSwitching().work(hourly(y))))
    assert sum(tried) <= 4 if (apart, louder) == (0.0, 1.0) else sum(tried) >= 18
