"""Tables of daily series that share a week and a memory, as an organisation's export would hold them."""

from __future__ import annotations

import numpy as np
import pandas as pd

NAMES = ("east", "far", "high", "low", "mid", "north", "south", "west")
WEEK = np.array([0.0, 0.4, 0.6, 0.6, 1.6, -2.4, -3.0])


def daily(days: int = 400, names: tuple[str, ...] = NAMES, seed: int = 0) -> pd.DataFrame:
    """Return one row a name and day: unique_id, ds, y."""
    rng = np.random.default_rng(seed)
    ds = pd.date_range("2025-01-01", periods=days)
    parts = []
    for place, name in enumerate(names, start=1):
        noise = np.zeros(days)
        for day in range(1, days):
            noise[day] = 0.5 * noise[day - 1] + rng.standard_normal()
        week = WEEK * (1 + 0.2 * rng.standard_normal())
        y = 100 * place + 10 * (week[ds.day_of_week] + noise)
        parts.append(pd.DataFrame({"unique_id": name, "ds": ds, "y": y}))
    return pd.concat(parts, ignore_index=True)
