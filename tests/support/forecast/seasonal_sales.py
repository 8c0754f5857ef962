"""Daily takings of ice-cream parlours: several times as much in summer, and ups and downs to match."""

from __future__ import annotations

import numpy as np
import pandas as pd

SHOPS = {"beach": 1.9, "market": 1.0, "oldtown": 1.1, "station": 0.7, "uni": 0.8}
"""How strongly each feels the season."""
WEEK = np.array([0.8, 0.85, 0.9, 0.95, 1.15, 1.5, 1.45])


def takings(days: int = 420, closed: dict[str, int] | None = None, seed: int = 0) -> pd.DataFrame:
    """Return one row a shop and day until a Sunday in December: unique_id, ds, y.

    `closed` names shops with the weekday, Monday is 0, on which they have no value.
    """
    rng = np.random.default_rng(seed)
    ds = pd.date_range(end="2026-12-20", periods=days)
    warmth = -11 * np.cos(2 * np.pi * (ds.day_of_year.to_numpy() - 20) / 365)
    weather = np.zeros(days)
    for day in range(1, days):
        weather[day] = 0.7 * weather[day - 1] + 2.2 * rng.standard_normal()
    parts = []
    for name, sense in SHOPS.items():
        noise = 0.12 * rng.standard_normal(days)
        y = 800 * np.exp(0.055 * sense * (warmth + weather) + noise) * WEEK[ds.day_of_week]
        y = np.where(ds.day_of_week == (closed or {}).get(name), np.nan, y.round(2))
        parts.append(pd.DataFrame({"unique_id": name, "ds": ds, "y": y}))
    return pd.concat(parts, ignore_index=True)
