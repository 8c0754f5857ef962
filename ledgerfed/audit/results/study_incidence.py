"""Aalen and Johansen's estimate of cumulative incidence, from the blocks of a life table, with any weights.

Without a competing event it is one less the Kaplan-Meier estimate. Its variance is the infinitesimal
jackknife's, as in R's `survfit`: a row's influence depends only on its block and fate, so the sums of squared
weights suffice. Within a block that is not tied, half of the censored rows are at risk.

Internal: it may change in any release.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from ledgerfed.audit.results.study_words import Table
from ledgerfed.protocol.analysis_plan import MILLION, Curves

Floats = NDArray[np.float64]
_NOTHING: Final = 1e-12


def estimate_name(curves: Curves) -> str:
    """Return the column that has the curves' estimate."""
    return "survival" if curves.competing is None else "incidence"


def as_estimated(curves: Curves, table: Table) -> Table:
    """Return the table with the keys of Kaplan-Meier curves, for the event of interest and with the weights.

    `survival` is one less the incidence, and `greenwood` the variance of its logarithm. It gains the
    `competing` events of each bin, and `by_events`: the events so far, the incidence and its variance.
    """
    groups = [
        _curve(blocks, curves.edges, len(own))
        for blocks, own in zip(table["blocks"], table["survival"], strict=True)
    ]
    return {
        **table,
        **{key: [one[key] for one in groups] for key in groups[0]},
        "chi2": None,
        "stratified": {"chi2": None},
    }


def _curve(blocks: Sequence[Any], edges: Sequence[int], followed: int) -> dict[str, Any]:
    """Return a group's lists; anybody is at risk in the first `followed` bins."""
    counts = np.array([block[3] for block in blocks], np.float64).reshape(-1, 3)
    sums = np.array(
        [block[4] if block[4:] else [*zip(block[3], block[3], strict=True)] for block in blocks], np.float64
    )
    weights, squares = sums.reshape(-1, 3, 2).transpose(2, 0, 1)
    incidence, variance = aalen_johansen(weights, squares, [block[2] for block in blocks])
    bins = np.array(
        [max(0, bisect_left(edges, round(float(block[1]) * MILLION)) - 1) for block in blocks], np.intp
    )
    events, competing = (
        np.bincount(bins, counts[:, fate], len(edges) - 1).astype(int).tolist() for fate in (1, 2)
    )
    figures = [free_of_event(0.0, 0.0), *map(free_of_event, incidence.tolist(), variance.tolist())]
    at_ends = [figures[passed] for passed in np.searchsorted(bins, range(followed), side="right")]
    steps: list[int] = np.flatnonzero(counts[:, 1]).tolist()
    return {
        "events": events,
        "competing": competing,
        "survival": [share for share, _ in at_ends],
        "greenwood": [spread for _, spread in at_ends],
        "steps": [[*blocks[at][:2], 1 if blocks[at][2] else counts[at, 1], *figures[at + 1]] for at in steps],
        "by_events": np.column_stack([counts[:, 1].cumsum(), incidence, variance])[steps].tolist(),
    }


def free_of_event(incidence: float, variance: float) -> tuple[float, float | None]:
    """Return the share without the event, and the variance of its logarithm unless it is 0."""
    rest = 1 - incidence
    return (rest, variance / rest**2) if rest > _NOTHING else (0.0, None)


def aalen_johansen(weights: Floats, squares: Floats, are_tied: Sequence[bool]) -> tuple[Floats, Floats]:
    """Return the incidence and its variance after each block; the sums [blocks, 3] are by fate."""
    stays = np.where(are_tied, 1.0, 0.5)
    at_risk = np.maximum(weights.sum(axis=1)[::-1].cumsum()[::-1] - (1 - stays) * weights[:, 0], 1e-300)
    own, either = np.clip(weights[:, 1] / at_risk, 0, 1), np.clip(weights[:, 1:].sum(axis=1) / at_risk, 0, 1)
    free = np.append(1.0, np.cumprod(1 - either))[:-1]
    incidence, variance = np.cumsum(free * own), np.zeros(len(own))
    for end in range(1, len(own) + 1):
        later = (incidence[end - 1] - incidence[:end]) / np.maximum(1 - either[:end], _NOTHING)
        of_risk = (later * either[:end] - free[:end] * own[:end]) / at_risk[:end]
        before, jump = np.cumsum(of_risk) - of_risk, -later / at_risk[:end]
        censored, competing = before + stays[:end] * of_risk, before + of_risk + jump
        influence = np.column_stack([censored, competing + free[:end] / at_risk[:end], competing])
        variance[end - 1] = (influence**2 * squares[:end]).sum() + of_risk.sum() ** 2 * squares[end:].sum()
    return incidence, np.maximum(variance, 0)
