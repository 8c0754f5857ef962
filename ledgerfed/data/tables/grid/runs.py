"""Aggregates runs of adjacent rows, such as those of one time or of one period."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from ledgerfed.data.series.arrays import Floats, Integers


def run_starts(*keys: NDArray[Any]) -> Integers:
    """Return where each run of rows begins that are equal in all `keys`, each [n] with n ≥ 1."""
    changed = np.logical_or.reduce([key[1:] != key[:-1] for key in keys])
    return np.flatnonzero(np.append(True, changed))


def run_lengths(starts: Integers, rows: int) -> Integers:
    """Return the number of rows in each run, of `rows` in all."""
    return np.diff(starts, append=rows)


def aggregated(values: Floats, starts: Integers, how: str) -> Floats:
    """Return one of `timing.AGGREGATES` of each run's values, float64 [runs]; NaN for a run without any."""
    present = ~np.isnan(values)
    counts = np.add.reduceat(present.astype(np.int64), starts)
    found, filled = np.full(len(starts), np.nan), counts > 0
    if filled.any():
        found[filled] = _of_runs(values[present], counts[filled], how)
    return found


def _of_runs(values: Floats, counts: Integers, how: str) -> Floats:
    starts = np.cumsum(counts) - counts
    if how == "count":
        return counts.astype(np.float64)
    if how in ("first", "last"):
        return np.asarray(values[starts if how == "first" else starts + counts - 1])
    if how == "median":
        ordered = values[np.lexsort((values, np.repeat(starts, counts)))]
        return np.asarray((ordered[starts + (counts - 1) // 2] + ordered[starts + counts // 2]) / 2)
    reduced = {"min": np.minimum, "max": np.maximum}.get(how, np.add).reduceat(values, starts)
    return np.asarray(reduced / counts if how == "mean" else reduced)
