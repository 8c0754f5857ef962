"""Weights and concordance for right-censored cases.

A case has the outcome `y`, and was `followed` for a share of the horizon, both float64 [n]. It is censored if
it had no event and was not followed to the end. At equal times, an event comes before a censoring.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.series.arrays import Floats

FEWEST_CASES: Final = 10
"""Cases of neighbouring times since entry share their estimate of the censoring until they are so many."""
LEAST_FOLLOWED: Final = 1 / 3
"""Later cases are left out where their chance to be followed to the end is below this share of the first
ones': a few cases would stand for all."""


def censoring_weights(
    y: Floats, followed: Floats, since_entry: Floats
) -> tuple[Floats, npt.NDArray[np.bool_]]:
    """Return each case's inverse probability of censoring weight [n], and which cases the weights stand for.

    A censored case has the weight 0, and any other 1 over the Kaplan-Meier estimate of its chance to stay
    uncensored so long (Graf, Schmoor, Sauerbrei and Schumacher 1999). That is estimated apart by the time
    since entry, on which both censoring and risk depend: a study's last cases are all censored.
    """
    weights, measured, least = np.zeros(len(y)), np.zeros(len(y), np.bool_), 0.0
    for cases in runs_by_entry(since_entry):
        own, to_the_end = _weights(y[cases], followed[cases])
        if to_the_end > least:
            weights[cases], measured[cases] = own, True
            least = least or LEAST_FOLLOWED * to_the_end
    return weights, measured


def concordance(y: Floats, followed: Floats, risk: Floats) -> float:
    """Return Harrell's C within the horizon, with tied risks counted half; NaN if no pair can be compared.

    It is the share of pairs in which the case with the earlier event has the higher risk.
    """
    order = 2 * np.unique(followed, return_inverse=True)[1] + (y == 0)
    ranks, events = np.unique(risk, return_inverse=True)[1], y == 1
    later = len(y) - np.searchsorted(np.sort(order), order[events], side="right")
    if not later.any():
        return np.nan
    last_first = ranks[np.argsort(-order, kind="stable")]
    below, up_to = (_count_below(last_first, later, ranks[events] + tie) for tie in (0, 1))
    return float((below + up_to) / (2 * later.sum()))


def _weights(y: Floats, followed: Floats) -> tuple[Floats, float]:
    """Return the weights of one stratum, and its chance to stay uncensored to the end of the horizon."""
    place, censored = np.unique(followed, return_inverse=True)[1], (y == 0) & (followed < 1)
    lost, longer = np.bincount(place, censored), len(y) - np.cumsum(np.bincount(place))
    staying = np.cumprod(np.append(1.0, 1 - lost / np.maximum(longer + lost, 1)))
    return np.where(censored, 0, 1 / staying[place]), float(staying[-1])


def runs_by_entry(since_entry: Floats) -> Iterator[npt.NDArray[np.intp]]:
    """Yield the cases in runs of ascending time, which never part equal times."""
    order, start = np.argsort(since_entry, kind="stable"), 0
    for end in np.flatnonzero(np.diff(since_entry[order])) + 1:
        if min(end - start, len(order) - end) >= FEWEST_CASES:
            yield order[start:end]
            start = int(end)
    if len(order):
        yield order[start:]


def _count_below(
    values: npt.NDArray[np.intp], ends: npt.NDArray[np.intp], limits: npt.NDArray[np.intp]
) -> int:
    """Return the sum, over pairs of an end and a limit, of how many of `values[:end]` are below the limit.

    A prefix is one block of 2^k values for each bit k of its length, so sorted blocks answer all at once.
    """
    size, count = len(values) + 1, 0
    for bit in range(len(values).bit_length()):
        keys, asked = np.sort((np.arange(len(values)) >> bit) * size + values), (ends >> bit) % 2 == 1
        block = (ends[asked] >> bit) - 1
        count += int((np.searchsorted(keys, block * size + limits[asked]) - (block << bit)).sum())
    return count
