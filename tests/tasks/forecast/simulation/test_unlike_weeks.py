"""Members whose busy days and holidays differ train together."""

from __future__ import annotations

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf

DAYS = 420
HOLIDAYS = (64, 71)
"""In the oldest fifth, which is held out."""
WEEKS = (
    (0.93, 1.0, 1.02, 1.0, 1.03, 1.06, 0.96),
    (0.8, 1.0, 1.0, 1.02, 1.04, 1.1, 1.04),
    (1.0, 1.03, 1.02, 1.03, 1.0, 0.98, 0.94),
    (1.08, 1.1, 1.1, 1.1, 1.05, 0.82, 0.75),
    (0.9, 0.92, 0.95, 0.95, 1.02, 1.15, 1.11),
)
"""How busy five swimming pools are from Monday to Sunday."""


def pools() -> pd.DataFrame:
    rng = np.random.default_rng(3)
    days = pd.date_range("2025-10-20", periods=DAYS)
    found = []
    for number, week in enumerate(WEEKS):
        weather, own = np.zeros(DAYS), np.zeros(DAYS)
        for day in range(1, DAYS):
            weather[day] = 0.75 * weather[day - 1] + rng.normal(scale=0.012)
            own[day] = 0.6 * own[day - 1] + rng.normal(scale=0.018)
        used = 1500 * np.resize(week, DAYS) * (1 + weather) * (1 + own) * rng.normal(1, 0.015, DAYS)
        used[[*HOLIDAYS]] *= 0.55
        found.append(pd.DataFrame({"unique_id": f"pool {number}", "ds": days, "y": used}))
    return pd.concat(found)


@pytest.mark.slow
def test_honest_members_whose_weeks_differ_are_admitted() -> None:
    fed = lf.simulate(pools(), h=7, privacy="open")
    assert fed.refused.empty
    assert not any("given up" in line for line in fed.summary())
