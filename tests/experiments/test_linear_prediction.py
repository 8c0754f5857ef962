from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from statsmodels.tsa.statespace.tools import constrain_stationary_univariate
from statsmodels.tsa.stattools import levinson_durbin_pacf
from support.forecast.stable_models import reflections

from experiments.exchange.linear_prediction import step_down, step_up
from ledgerfed.errors import InvalidValueError


@given(k=reflections(12))
def test_partial_autocorrelations_survive_the_way_to_coefficients_and_back(k: np.ndarray) -> None:
    np.testing.assert_allclose(step_down(step_up(k)), k, atol=1e-9)


@given(k=reflections(12, least=1))
def test_step_up_agrees_with_statsmodels(k: np.ndarray) -> None:
    expected, _ = levinson_durbin_pacf(np.concatenate([[1.0], k]))
    np.testing.assert_allclose(step_up(k), expected, atol=1e-11)


@given(unconstrained=st.lists(st.floats(-3, 3), min_size=1, max_size=8).map(np.array))
def test_step_up_agrees_with_the_transformation_to_stationarity_of_statsmodels(
    unconstrained: np.ndarray,
) -> None:
    k = unconstrained / np.sqrt(1 + unconstrained**2)
    np.testing.assert_allclose(step_up(-k), constrain_stationary_univariate(unconstrained), atol=1e-11)


@given(k=reflections(8))
def test_step_up_gives_stable_models(k: np.ndarray) -> None:
    roots = np.roots(np.concatenate([[1.0], -step_up(k)]))
    assert np.abs(roots).max(initial=0) < 1


def test_an_unstable_model_has_no_partial_autocorrelations() -> None:
    with pytest.raises(InvalidValueError, match=r"not stable: partial autocorrelation 1\.0 at lag 1"):
        step_down([1.0])
    with pytest.raises(InvalidValueError, match=r"autocorrelation -1\.2 at lag 2; difference first"):
        step_down([1.1, -1.2])


def test_a_bound_brings_an_unstable_model_back_and_leaves_a_stable_one_alone() -> None:
    np.testing.assert_allclose(step_down([0.5, -0.3], bound=0.999), step_down([0.5, -0.3]))
    np.testing.assert_allclose(step_down([1.1, -1.2], bound=0.9), [1.1 * 0.1 / 0.19, -0.9])
    np.testing.assert_allclose(step_down([1.7], bound=0.9), [0.9])
    for bound in (1.0, -0.1, np.nan):
        with pytest.raises(InvalidValueError, match="lies in"):
            step_down([0.5], bound=bound)
