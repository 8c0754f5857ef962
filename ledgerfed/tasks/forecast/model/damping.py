"""Damps the trend of an autoregression's forecasts at long horizons.

With a root near 1, whatever is added to the equation adds up from row to row: the constant, and the newest
errors (`forecast.model.residuals`). That is a trend, and fades (`forecast.families.trends`). The way back to
the series' mean is no trend.
"""

from __future__ import annotations

import numpy as np

from ledgerfed.data.regression.design import Design, back
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.families.trends import UNDAMPED, faded_drift
from ledgerfed.tasks.forecast.model.multistep import response


def damped(paths: Floats, rows: Design, theta: Floats, trained: int) -> Floats:
    """Return an autoregression's forecasts, float64 [steps, T], with the trend of its constant damped."""
    used, past = rows.rows[:trained], rows.basis.past
    if len(paths) <= UNDAMPED or not used.any():
        return paths
    constant = float(np.mean(rows.X[:trained][used, past:] @ theta[past:]))
    level = np.nan_to_num(rows.X[:, :past].mean(axis=1))
    returning = float(np.mean(level[:trained][used])) - level
    pulled = 1 - float(theta[:past].sum())
    drift = constant - pulled * level
    drift -= np.clip(drift, *np.sort([0 * returning, max(pulled, 0.0) * returning], axis=0))
    lasting = response(rows.basis, theta, len(paths))
    excess = lasting - faded_drift(lasting, int(used.sum()))
    return np.array(
        [
            path - less * back(drift, ahead) if ahead >= UNDAMPED else path
            for ahead, (path, less) in enumerate(zip(paths, excess, strict=True))
        ]
    )
