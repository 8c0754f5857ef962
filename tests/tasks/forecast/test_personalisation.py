from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from ledgerfed.data.regression import Information, dequantise, information, noise_about, quantise
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.model.personalisation import KAPPA, shrunk

IDS = {"schema": b"\x01" * 32, "base_model": b"\x02" * 32, "family": b"\x03" * 4}
Sample = tuple[np.ndarray, np.ndarray]


def nodes(
    seed: int, count: int = 12, d: int = 5, n: int = 60, apart: float = 0.0, mix: float = 0.5
) -> list[Sample]:
    """Nodes whose coefficients differ by `apart` from a common truth."""
    rng = np.random.default_rng(seed)
    truth, columns = rng.normal(size=d), np.eye(d) + mix * rng.normal(size=(d, d))
    made = []
    for _ in range(count):
        X = rng.normal(size=(n, d)) @ columns
        made.append((X, X @ (truth + apart * rng.normal(size=d)) + rng.normal(size=n)))
    return made


def pooled(infos: list[Information]) -> tuple[np.ndarray, np.ndarray]:
    """The least-squares coefficients of all members' information, and their precision."""
    R, z = np.vstack([info.R for info in infos]), np.concatenate([info.z for info in infos])
    return np.linalg.lstsq(R, z)[0], R.T @ R


def federation(samples: list[Sample]) -> tuple[list[Information], np.ndarray, np.ndarray]:
    """Messages, global coefficients and mean precision after a second round, noise about the global model."""
    infos = [information(X, y, y, 1.0) for X, y in samples]
    theta, _ = pooled(infos)
    infos = [information(X, y, y, 1.0, noise_about(X, y, theta)) for X, y in samples]
    theta, precision = pooled(infos)
    return infos, theta, precision / len(infos)


def test_the_personal_coefficients_solve_the_normal_equations() -> None:
    (own, *_), theta, mean = federation(nodes(2, apart=0.3))
    expected = np.linalg.solve(own.precision() + KAPPA * mean, own.eta() + KAPPA * mean @ theta)
    np.testing.assert_allclose(shrunk(own, theta, mean), expected, rtol=1e-8, atol=1e-10)


def test_a_column_that_only_others_have_comes_from_them() -> None:
    samples = nodes(10, mix=0.0)
    _, theta, mean = federation(samples)
    X, y = samples[0]
    X = X.copy()
    X[:, 2] = 0.0
    own = information(X, y, y, 1.0, noise_about(X, y, theta))
    assert shrunk(own, theta, mean)[2] == pytest.approx(theta[2], abs=0.05)


@given(seed=st.integers(0, 2**32 - 1), power=st.floats(0, 7))
def test_nearly_deterministic_columns_give_finite_forecasters(seed: int, power: float) -> None:
    """Two columns that differ by 10^-power of their size, as a jacket's and a dryer's temperature do."""
    samples = []
    for X, y in nodes(seed, count=4):
        X = X.copy()
        X[:, 1] = X[:, 0] + 10.0**-power * X[:, 1]
        samples.append((X, y))
    infos, theta, mean = federation(samples)
    found = shrunk(dequantise(quantise(infos[0], **IDS)), theta, mean)
    assert np.isfinite(found).all()
    X, y = samples[0]
    worst = max(np.std(y - X @ theta), np.std(y - X @ infos[0].theta()))
    assert np.std(y - X @ found) <= 1.01 * worst


def test_a_prior_that_rounding_made_singular_still_gives_a_forecaster() -> None:
    """Columns that only differ in the last bit of what a model carries: one direction has no precision."""
    infos, theta, mean = federation(nodes(14))
    mean = mean.copy()
    mean[1], mean[:, 1] = mean[0], mean[:, 0]
    mean[1, 1] = mean[0, 0] * (1 - 1e-13)
    assert np.linalg.eigvalsh(mean).min() < 0
    found = shrunk(infos[0], theta, mean)
    assert np.isfinite(found).all()
    assert np.linalg.norm(found - infos[0].theta()) < 1.0


def test_what_is_no_prior_is_refused() -> None:
    infos, theta, _ = federation(nodes(12))
    for wrong in (np.zeros((5, 5)), np.full((5, 5), np.nan)):
        with pytest.raises(InvalidValueError, match="positive diagonal"):
            shrunk(infos[0], theta, wrong)
