"""Lets a trend fade at long horizons, since trends seldom last (Gardner and McKenzie 1985, Man. Science 31).

Rules:
- the first `UNDAMPED` rows are left as they are;
- from there on a trend fades: soon if it comes from the newest errors, and more slowly the longer the history
  that shows it.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats

UNDAMPED: Final = 24
ERROR_FADES: Final = 10.0
"""After so many further rows, a trend from the newest errors has fallen to about a third."""
DRIFT_FADES: Final = 1 / 8
"""The same for the trend of the whole history, as a share of its rows."""


def faded(lasting: Floats, rows: float) -> Floats:
    """Return a `response` [steps] whose growth falls to about a third within so many rows after UNDAMPED."""
    beyond = np.maximum(0, np.arange(1, len(lasting) + 1) - UNDAMPED)
    return np.cumsum(np.diff(lasting, prepend=0.0) * np.exp(-beyond / rows))


def faded_drift(lasting: Floats, history: int) -> Floats:
    """Return `faded` for a trend that so many rows of `history` show."""
    return faded(lasting, max(ERROR_FADES, DRIFT_FADES * history))


def with_fading_slope(paths: Floats, season: int, history: int) -> Floats:
    """Return forecasts [steps, T] of a straight trend and a `season` of at most UNDAMPED rows, faded."""
    if len(paths) <= UNDAMPED:
        return paths
    ahead, found = np.arange(1.0, len(paths) + 1), paths.copy()
    slopes = (paths[season, season + 1 :] - paths[0, 1:-season]) / season  # by origin
    excess = ahead - faded_drift(ahead, history)
    for step in range(UNDAMPED + 1, min(len(paths) + 1, paths.shape[1])):
        found[step - 1, step:] -= excess[step - 1] * slopes[: paths.shape[1] - step]
    return found
