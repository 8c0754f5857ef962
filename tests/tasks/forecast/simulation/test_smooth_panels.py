"""Members whose series are so smooth that an update's rounding could exceed their noise."""

import numpy as np
import pandas as pd
import pytest
from scipy.ndimage import gaussian_filter1d

import ledgerfed as lf

MEMBERS = 16


def population(rng, rows):
    growth = rng.uniform(0.005, 0.04) * gaussian_filter1d(rng.normal(size=rows), rng.uniform(2, 6))
    return rng.uniform(1e5, 1e8) * np.exp(np.cumsum(rng.uniform(0, 0.03) + growth))


def price_index(rng, rows):
    inflation = 10 ** rng.uniform(-3, -1.3) * (1 + 2 * gaussian_filter1d(rng.normal(size=rows), 4))
    return np.round(100 * np.exp(np.cumsum(inflation)), 2)


def cumulative_cases(rng, rows):
    wave = (np.arange(rows) / rows - rng.uniform(0.4, 1.1)) / rng.uniform(0.15, 0.3)
    return np.cumsum(rng.poisson(10 ** rng.uniform(4, 8) * np.exp(-(wave**2) / 2))).astype(float)


def noisy(rng, rows):
    return 100 + rng.normal(size=rows).cumsum()


def table(kind, rows, freq, series=MEMBERS):
    rng, times = np.random.default_rng(7), pd.date_range("1960", periods=rows, freq=freq)
    return pd.concat(
        pd.DataFrame({"unique_id": f"s{number}", "ds": times, "y": kind(rng, rows)})
        for number in range(series)
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "rows", "freq", "each"),
    [
        (population, 60, "YS", 1),
        (population, 120, "QS", 1),
        (population, 60, "YS", 2),
        (price_index, 240, "MS", 1),
        (cumulative_cases, 120, "D", 1),
    ],
)
def test_honest_members_with_smooth_series_are_admitted_and_state_their_error(kind, rows, freq, each):
    df = table(kind, rows, freq, each * MEMBERS)
    played = lf.simulate(df, h=4, family="ar", rounds=3, n_members=MEMBERS, privacy="open").played
    verdicts = [verdict for manifest in played.decided for verdict in manifest.verdicts]
    assert [verdict.reason.value for verdict in verdicts] == ["admitted"] * 3 * MEMBERS
    assert max(dict(verdict.measures)["misfit"] for verdict in verdicts) < 1.5 * 2**16


@pytest.mark.slow
def test_attackers_among_smooth_series_are_refused_and_nobody_else():
    hostile = {"s0": "sign flip", "s1": "free rider"}
    refused = lf.simulate(
        table(population, 60, "YS"), h=4, byzantine=hostile, family="ar", rounds=3, privacy="open"
    ).refused
    assert refused.groupby("unique_id").size().to_dict() == {"s0": 3, "s1": 3}


def test_only_smooth_series_send_the_larger_update():
    sizes = {
        kind: lf.simulate(table(kind, 60, "YS", 4), h=4, family="ar", privacy="open")
        .played.payload_sizes[-1]
        .values()
        for kind in (noisy, population)
    }
    assert max(sizes[noisy]) < max(sizes[population])
