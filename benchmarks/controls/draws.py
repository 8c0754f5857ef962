"""Limits that allow for the error of a few random draws."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any, Final

import numpy as np
from scipy import stats

from benchmarks.limits import Check

Mapper = Callable[..., Iterable[Any]]
"""`map`, or that of a pool of processes."""
FALSE_ALARM: Final = 0.01
"""The chance that a check fails although its figure is exactly at the limit."""


def share_at_most(name: str, hits: Sequence[bool], limit: float) -> Check:
    """Return the check that the chance of a hit is at most `limit`."""
    most = stats.binom.ppf(1 - FALSE_ALARM, len(hits), limit)
    return Check(name, float(np.mean(hits)), float(most) / len(hits))


def share_at_least(name: str, hits: Sequence[bool], limit: float) -> Check:
    """Return the check that the chance of a hit is at least `limit`."""
    least = stats.binom.ppf(FALSE_ALARM, len(hits), limit)
    return Check(name, float(np.mean(hits)), float(least) / len(hits), is_least=True)


def mean_at_most(name: str, values: Sequence[float], limit: float) -> Check:
    """Return the check that the expected value is at most `limit`."""
    allowed = stats.t.ppf(1 - FALSE_ALARM, len(values) - 1) * stats.sem(values)
    return Check(name, float(np.mean(values)), limit + float(allowed))
