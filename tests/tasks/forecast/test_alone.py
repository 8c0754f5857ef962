"""`alone` is what a member gets from ledgerfed with no partner."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def table(freq, lengths, values):
    """Return generated series that end together; `values(member, rows, rng)` gives the columns of one."""
    rng, times = np.random.default_rng(5), pd.date_range("2015-01-05", periods=max(lengths), freq=freq)
    return pd.concat(
        pd.DataFrame({"unique_id": f"m{member}", "ds": times[-rows:], **values(member, rows, rng)})
        for member, rows in enumerate(lengths)
    )


def yearly_and_growing(member, rows, rng):
    """The last member is young, and the only one that does not grow by shares."""
    t = np.arange(-rows, 0)
    season = 0.4 * np.sin(2 * np.pi * t / 12)
    if member == 3:
        return {"y": 50 + 10 * season + rng.normal(size=rows)}
    return {"y": 100 * np.exp(0.03 * t + season + 0.05 * rng.normal(size=rows))}


def with_covariates(member, rows, rng):
    """The last member has a useless sensor and no promotions."""
    sensor, promotion = rng.normal(size=rows + 1), (rng.random(rows) < 0.1) * (member < 3)
    y = 50 + 5 * (member < 3) * sensor[:-1] + 9 * promotion + rng.normal(size=rows)
    future = np.arange(rows) >= rows - 3
    return {
        "y": np.where(future, np.nan, y),
        "sensor": np.where(future, np.nan, sensor[1:]),
        "promotion": promotion * 1.0,
    }


def hours(_member, rows, rng):
    return {"y": 20 + 8 * np.sin(2 * np.pi * np.arange(-rows, 0) / 24) + np.cumsum(rng.normal(size=rows)) / 4}


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("freq", "lengths", "values"),
    [
        ("MS", (84, 84, 84, 14), yearly_and_growing),
        ("D", (120, 120, 120, 30), with_covariates),
        ("h", (400, 400, 400, 90), hours),
    ],
)
def test_alone_equals_the_forecast_of_a_simulation_without_partners(freq, lengths, values):
    df = table(freq, lengths, values)
    federation = lf.simulate(df, h=3, privacy="open")
    assert federation.trained_together
    together = federation.cross_validation(n_windows=2)
    for member in ("m0", "m3"):
        solo = lf.simulate(df[df.unique_id == member], h=3, privacy="open").cross_validation(n_windows=2)
        own = together[together.unique_id == member]
        np.testing.assert_allclose(own["alone"], solo["ledgerfed"], rtol=1e-9)
        np.testing.assert_array_equal(solo["alone"], solo["ledgerfed"])
    assert "global" in set(federation.models()["model"])


@pytest.mark.slow
def test_white_noise_gains_next_to_nothing_from_partners():
    df = table("D", [200] * 8, lambda _member, rows, rng: {"y": 100 + rng.normal(size=rows)})
    found = lf.simulate(df, h=4, privacy="open").compare()
    assert abs(found["gain"].mean()) < 2
