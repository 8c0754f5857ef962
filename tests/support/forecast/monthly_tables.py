"""Generated monthly sales with one seasonal pattern, and noise of each member's own."""

from __future__ import annotations

import numpy as np
import pandas as pd

PATTERN = np.array([100, 90, 150, 110, 120, 130, 140, 135, 115, 105, 100, 180.0])


def monthly(seed: int, months: int = 60, noise: float = 2.0, freq: str = "MS") -> pd.DataFrame:
    """Return the columns `month` and `sales` from January 2021 on; more months continue fewer."""
    times = pd.date_range("2021-01-01", periods=months, freq=freq)
    sales = PATTERN[times.month - 1] + noise * np.random.default_rng(seed).standard_normal(months)
    return pd.DataFrame({"month": times, "sales": sales.round(2)})
