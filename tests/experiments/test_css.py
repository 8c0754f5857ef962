"""ARIMA by conditional least squares, against the exact likelihood and its own definition."""

from __future__ import annotations

from itertools import pairwise

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from scipy.signal import lfilter
from support.forecast.stable_models import simulated, step_down

from experiments.exchange.css import BOUND, fit_arima, fit_arma
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families.orders import Order

WELL_APART = (((1.2, -0.5), (0.4,)), ((0.8,), (-0.3,)), ((), (0.7, 0.3)), ((-0.5, 0.3, 0.2), ()))


@pytest.mark.integration
@pytest.mark.parametrize(("ar", "ma"), WELL_APART)
def test_conditional_least_squares_is_within_a_fifth_of_a_standard_error_of_exact_likelihood(
    ar: tuple[float, ...], ma: tuple[float, ...]
) -> None:
    """Both lie O(1/T) apart, a standard error is O(1/√T): at T = 1,000 the ratio is a few hundredths."""
    from statsmodels.tsa.arima import model as oracles

    y = 3.0 + simulated(1_000, ar, ma)
    own = fit_arma(y, len(ar), len(ma))
    oracle = oracles.ARIMA(y, order=(len(ar), 0, len(ma))).fit()
    estimates = np.array([own.mean, *own.ar, *own.ma, own.s2])
    assert (np.abs(estimates - oracle.params) / oracle.bse).max() < 0.2
    assert oracle.llf - oracle.model.loglike(estimates) < 0.05


def test_conditional_sums_of_squares_run_by_run() -> None:
    y = 2.0 + simulated(400, (0.6,), (0.4,))
    y[[100, 101, 250]] = np.nan
    own = fit_arma(y, 1, 1)
    phi, theta, total, rows = own.ar[0], own.ma[0], 0.0, 0
    for run in (y[:100], y[102:250], y[251:]):
        e = 0.0
        for before, value in pairwise(run):
            e = (value - own.mean) - phi * (before - own.mean) - theta * e
            total, rows = total + e * e, rows + 1
    assert (own.rows, own.runs) == (rows, 3)
    assert own.s2 == pytest.approx(total / rows, rel=1e-9)
    for change in (-1e-3, 1e-3):
        assert _conditional(y, own.mean, phi + change, theta) > total
        assert _conditional(y, own.mean, phi, theta + change) > total


def _conditional(y: np.ndarray, mean: float, phi: float, theta: float) -> float:
    total = 0.0
    for run in (y[:100], y[102:250], y[251:]):
        w = run - mean
        total += float((lfilter([1.0], [1.0, theta], w[1:] - phi * w[:-1]) ** 2).sum())
    return total


def test_a_difference_undone_stops_at_the_bound() -> None:
    noise = np.random.default_rng(0).normal(size=(20, 80))
    found = [fit_arma(np.diff(row), 0, 1).ma[0] for row in noise]
    assert min(found) == -BOUND


def test_the_first_rows_are_given_away() -> None:
    assert fit_arma(simulated(29, (0.7,), ()), 3, 0).rows == 26


@pytest.mark.integration
@settings(max_examples=60)
@given(
    seed=st.integers(0, 1 << 20),
    T=st.integers(30, 200),
    p=st.integers(0, 3),
    q=st.integers(0, 3),
    d=st.integers(0, 1),
)
def test_a_fit_is_stationary_and_invertible_or_an_error(seed: int, T: int, p: int, q: int, d: int) -> None:
    rng = np.random.default_rng(seed)
    y = np.cumsum(rng.normal(size=T)) if seed % 2 else rng.standard_t(3, size=T)
    y[rng.random(T) < 0.03] = np.nan
    try:
        own = fit_arima(y, Order(p, d, q))
    except FitError:
        return
    assert np.abs(step_down(own.ar)).max(initial=0) < 1
    assert np.abs(step_down([-theta for theta in own.ma])).max(initial=0) < 1
    assert own.s2 > 0


def test_what_cannot_be_fitted_says_why() -> None:
    with pytest.raises(FitError, match="needs 16 values behind each other, found 12"):
        fit_arima(np.arange(12.0), Order(0, 0, 1))
    with pytest.raises(FitError, match="leaves no noise"):
        fit_arima(np.full(60, 3.0), Order(0, 1, 1))


def test_a_search_that_does_not_converge_is_a_fit_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("experiments.exchange.css.ITERATIONS", 1)
    with pytest.raises(FitError, match="did not converge in 1 steps"):
        fit_arima(simulated(200, (0.5,), (0.8,)), Order(1, 0, 1))
