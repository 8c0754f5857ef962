"""Damps the trend of an autoregression's forecasts at long horizons.

With a root near 1, whatever is added to the equation adds up from row to row: the constant, and the newest
errors (`forecasting.residuals`). That is a trend, and trends seldom last (Gardner and McKenzie 1985,
Management Science 31).

Rules:
- the first `UNDAMPED` rows are left as they are;
- from there on a trend fades: soon if it comes from the newest errors, and more slowly the longer the history
  that shows it;
- the way back to the series' mean is no trend.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.exchange.design import Design, back
from ledgerfed.forecasting.multistep import response
from ledgerfed.series.arrays import Floats

UNDAMPED: Final = 24
ERROR_FADES: Final = 10.0
"""After so many further rows, a trend from the newest errors has fallen to about a third."""
DRIFT_FADES: Final = 1 / 8
"""The same for the trend of the whole history, as a share of its rows."""


def faded(lasting: Floats, rows: float) -> Floats:
    """Return a `response` [steps] whose growth falls to about a third within so many rows after UNDAMPED."""
    beyond = np.maximum(0, np.arange(1, len(lasting) + 1) - UNDAMPED)
    return np.cumsum(np.diff(lasting, prepend=0.0) * np.exp(-beyond / rows))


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
    excess = lasting - faded(lasting, max(ERROR_FADES, DRIFT_FADES * used.sum()))
    return np.array(
        [
            path - less * back(drift, ahead) if ahead >= UNDAMPED else path
            for ahead, (path, less) in enumerate(zip(paths, excess, strict=True))
        ]
    )
