"""Generated speeds of roads every quarter of an hour, which break down in most rush hours and recover."""

import numpy as np
import pandas as pd

DAY = 96


def speeds(roads, days, seed=0):
    """Return a long table of roads named a, b, ..."""
    rng, hours = np.random.default_rng(seed), np.arange(days * DAY) % DAY / 4
    is_rush = (np.abs(hours - 8) < 1) | (np.abs(hours - 17) < 1)
    times, tables = pd.date_range("2026-03-02", periods=len(hours), freq="15min"), []
    for name in "abcdefghijkl"[:roads]:
        jam = np.zeros(len(hours))
        for row in range(1, len(hours)):
            breaks = is_rush[row] and (jam[row - 1] > 0.3 or rng.random() < 0.4)
            jam[row] = jam[row - 1] + 0.6 * (1 - jam[row - 1]) if breaks else max(0.0, jam[row - 1] - 0.15)
        values = rng.uniform(55, 70) * (1 - rng.uniform(0.4, 0.7) * jam) + rng.normal(0, 1.5, len(hours))
        tables.append(pd.DataFrame({"unique_id": name, "ds": times, "y": values.round(2)}))
    return pd.concat(tables, ignore_index=True)
