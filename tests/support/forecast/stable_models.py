"""Random stable autoregressions and invertible moving averages, and their partial autocorrelations."""

from __future__ import annotations

import numpy as np
from hypothesis import strategies as st
from scipy.signal import lfilter

from ledgerfed.tasks.forecast.families import arma_forms


def step_down(ar) -> np.ndarray:
    """Return the partial autocorrelations of a stable autoregression: Levinson's recursion, backwards."""
    ar, found = np.asarray(ar, dtype=np.float64), []
    while len(ar):
        k = ar[-1]
        assert abs(k) < 1, f"not stable: partial autocorrelation {k} at lag {len(ar)}"
        found.insert(0, k)
        ar = (ar[:-1] + k * ar[-2::-1]) / ((1 - k) * (1 + k))
    return np.array(found)


def _step_up(partials: np.ndarray) -> np.ndarray:
    return np.array(arma_forms.step_up(partials.tolist())[0])


def reflections(most: int, least: int = 0) -> st.SearchStrategy[np.ndarray]:
    """Partial autocorrelations of a stable model: `least` to `most` of them."""
    return st.lists(st.floats(-0.9, 0.9), min_size=least, max_size=most).map(np.array)


def autoregressions(most: int, least: int = 0) -> st.SearchStrategy[np.ndarray]:
    """Coefficients of a stable autoregression."""
    return reflections(most, least).map(_step_up)


def moving_averages(most: int, least: int = 0) -> st.SearchStrategy[np.ndarray]:
    """Coefficients of an invertible moving average."""
    return reflections(most, least).map(lambda k: -_step_up(k))


def simulated(T: int, ar: tuple[float, ...], ma: tuple[float, ...], seed: int = 0) -> np.ndarray:
    """T values of an ARMA process with standard normal noise."""
    noise = np.random.default_rng(seed).normal(size=T + 500)
    return np.asarray(lfilter([1.0, *ma], [1.0, *(-a for a in ar)], noise))[500:]
