"""The generated tables of the benchmark."""

from __future__ import annotations

import numpy as np
import pandas as pd

PREDICTORS = [f"x{number}" for number in range(20)]
DAYS = 730


def patients(count: int, seed: int, sites: int = 8) -> pd.DataFrame:
    """Return patients with an id, a site, an arm, a sex, the PREDICTORS and the outcome `died`."""
    rng = np.random.default_rng([seed, count])
    values = rng.normal(size=(count, len(PREDICTORS)))
    risk = 1 / (1 + np.exp(1.5 - values[:, :6] @ [0.8, -0.6, 0.5, 0.4, -0.3, 0.2]))
    table = pd.DataFrame((50 + 10 * values).round(2), columns=PREDICTORS)
    table.insert(0, "patient_id", [f"P{seed}{number:07}" for number in range(count)])
    return table.assign(
        site=rng.choice([f"site-{number}" for number in range(sites)], count),
        arm=rng.choice(["control", "treated"], count),
        sex=rng.choice(["F", "M"], count),
        died=(rng.random(count) < risk).astype(int),
    )


def daily_series(count: int, seed: int) -> pd.DataFrame:
    """Return series of DAYS days, each a random walk with a weekly cycle and noise."""
    rng, days = np.random.default_rng([seed, count]), np.arange(DAYS)
    level = 200 + 0.5 * rng.normal(size=(count, DAYS)).cumsum(1)
    week = rng.uniform(5, 20, (count, 1)) * np.sin(2 * np.pi * (days / 7 + rng.random((count, 1))))
    values = level + week + 4 * rng.normal(size=(count, DAYS))
    names = [f"series-{seed}-{number}" for number in range(count)]
    times = pd.date_range("2024-01-01", periods=DAYS)
    return pd.DataFrame(
        {"unique_id": np.repeat(names, DAYS), "ds": np.tile(times, count), "y": values.ravel().round(1)}
    )
