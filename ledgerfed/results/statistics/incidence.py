"""Aalen and Johansen's estimate of cumulative incidence, for curves with weights or a competing event.

The certified table of such curves has for each group a list of `blocks`, in the order of time. A *block*
holds the rows whose follow-up ends within one short span, or at one time:

    [start, end, is_tied, [censored, events, competing]]

The last three count its rows by *fate*. With weights, a fifth entry has for each fate the sum of the weights
and that of their squares. The rows of a block that `is_tied` end at the same time. Within any other block
their order is unknown, so half of its censored rows are taken to be at risk. The plan's time bins, which a
result shows, are coarser than the blocks.

Without a competing event the incidence is one less the Kaplan-Meier estimate. Its variance is the
infinitesimal jackknife's, as in R's `survfit`: a row's influence depends only on its block and fate, so the
sums of squared weights suffice.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from ledgerfed.protocol.statistics.analysis_plan import MILLION, Curves
from ledgerfed.results.statistics.words import Table

Floats = NDArray[np.float64]
_CENSORED, _EVENT, _COMPETING = range(3)
"""The places of the fates in a block's counts and sums."""
_NEGLIGIBLE_SHARE: Final = 1e-12
"""No share below this is divided by; a curve that has fallen so low is 0."""
_LEAST_AT_RISK: Final = 1e-100
"""Avoids a division by 0 where no weight is left at risk; its inverse can be squared."""


def estimate_name(curves: Curves) -> str:
    """Return the name of the result's column that has the curves' estimate."""
    return "survival" if curves.competing is None else "incidence"


def add_incidence(curves: Curves, table: Table) -> Table:
    """Return the table with estimates from its blocks, in the form of a Kaplan-Meier table.

    The certified estimates are unweighted, and count either kind of event. `_estimate_curve` lists the keys
    that are replaced or added, each with an entry for each group. Log-rank tests stay, if there are any.
    """
    groups = [
        _estimate_curve(blocks, curves.edges, followed_bins=len(certified_survival))
        for blocks, certified_survival in zip(table["blocks"], table["survival"], strict=True)
    ]
    return {
        "chi2": None,
        "stratified": {"chi2": None},
        **table,
        **{key: [group[key] for group in groups] for key in groups[0]},
    }


def _estimate_curve(blocks: Sequence[Any], edges: Sequence[int], followed_bins: int) -> dict[str, Any]:
    """Return one group's entries of the table.

    Args:
        blocks: the group's blocks.
        edges: the edges of the bins, in millionths.
        followed_bins: in how many of the first bins anybody is at risk.

    Returns:
        `events` and `competing`: the unweighted counts in each bin.
        `survival` and `greenwood`: at the end of each followed bin, one less the incidence, and the variance
            of its logarithm.
        `steps`: for each block with an event, its start and end, how many distinct times its events are
            taken to have, and the survival and greenwood after it.
        `by_events`: for the same blocks, the events so far, the incidence and its variance.
    """
    block_counts, block_sums, are_tied, block_bins = [], [], [], []
    for _, end, is_tied, by_fate, *weighted in blocks:
        block_counts.append(by_fate)
        # Without weights each row weighs 1, so both sums are the count.
        block_sums.append(weighted[0] if weighted else [(count, count) for count in by_fate])
        are_tied.append(is_tied)
        # A bin includes its upper edge, and the first one also time 0.
        block_bins.append(max(0, bisect_left(edges, round(float(end) * MILLION)) - 1))
    counts = np.array(block_counts, np.float64).reshape(-1, 3)
    weights, squares = np.array(block_sums, np.float64).reshape(-1, 3, 2).transpose(2, 0, 1)
    bins = np.array(block_bins, np.intp)

    incidence, variance = aalen_johansen(weights, squares, are_tied)
    # Entry k is the curve after k blocks.
    curve = [to_survival(0.0, 0.0), *map(to_survival, incidence.tolist(), variance.tolist())]
    blocks_up_to_bin_ends = np.searchsorted(bins, range(followed_bins), side="right")
    at_bin_ends = [curve[passed] for passed in blocks_up_to_bin_ends]

    with_event: list[int] = np.flatnonzero(counts[:, _EVENT]).tolist()
    steps = []
    for place in with_event:
        start, end, is_tied, *_ = blocks[place]
        steps.append([start, end, 1 if is_tied else counts[place, _EVENT], *curve[place + 1]])
    events_so_far = counts[:, _EVENT].cumsum()
    return {
        "events": np.bincount(bins, counts[:, _EVENT], len(edges) - 1).astype(int).tolist(),
        "competing": np.bincount(bins, counts[:, _COMPETING], len(edges) - 1).astype(int).tolist(),
        "survival": [survival for survival, _ in at_bin_ends],
        "greenwood": [greenwood for _, greenwood in at_bin_ends],
        "steps": steps,
        "by_events": np.column_stack([events_so_far, incidence, variance])[with_event].tolist(),
    }


def to_survival(incidence: float, variance: float) -> tuple[float, float | None]:
    """Return the share without the event, and the variance of its logarithm; None for a share of 0."""
    survival = 1 - incidence
    if survival > _NEGLIGIBLE_SHARE:
        return survival, variance / survival**2  # the delta method
    return 0.0, None


def aalen_johansen(weights: Floats, squares: Floats, are_tied: Sequence[bool]) -> tuple[Floats, Floats]:
    """Return the cumulative incidence of the event, and its variance, after each block.

    Args:
        weights: [blocks, 3], the summed weights of the censored rows, the events and the competing events.
        squares: [blocks, 3], the same sums of the squared weights.
        are_tied: for each block, whether all its rows end at the same time.
    """
    censored_share_at_risk = np.where(are_tied, 1.0, 0.5)
    at_block_start = weights.sum(axis=1)[::-1].cumsum()[::-1]
    censored_early = (1 - censored_share_at_risk) * weights[:, _CENSORED]
    at_risk = np.maximum(at_block_start - censored_early, _LEAST_AT_RISK)
    hazard = np.clip(weights[:, _EVENT] / at_risk, 0, 1)
    any_hazard = np.clip(weights[:, _EVENT:].sum(axis=1) / at_risk, 0, 1)  # of either kind of event
    event_free = np.append(1.0, np.cumprod(1 - any_hazard))[:-1]  # before each block
    incidence = np.cumsum(event_free * hazard)

    # A row's influence is the derivative of the incidence after `end` blocks by the row's weight.
    variance = np.zeros(len(hazard))
    for end in range(1, len(hazard) + 1):
        # The incidence that accrues after a block is proportional to 1 - any_hazard of that block.
        accrued_later = incidence[end - 1] - incidence[:end]
        later_factor = accrued_later / np.maximum(1 - any_hazard[:end], _NEGLIGIBLE_SHARE)

        # A row acts by being at risk in its own block and in all earlier ones, by leaving the risk set with
        # an event of either kind, and by having the event of interest.
        by_risk = (later_factor * any_hazard[:end] - event_free[:end] * hazard[:end]) / at_risk[:end]
        by_earlier_risk = np.cumsum(by_risk) - by_risk
        by_leaving = -later_factor / at_risk[:end]
        of_censored = by_earlier_risk + censored_share_at_risk[:end] * by_risk
        of_competing = by_earlier_risk + by_risk + by_leaving
        of_event = of_competing + event_free[:end] / at_risk[:end]
        influence = np.column_stack([of_censored, of_event, of_competing])

        # The rows of later blocks were at risk all along.
        of_later_rows = by_risk.sum() ** 2 * squares[end:].sum()
        variance[end - 1] = (influence**2 * squares[:end]).sum() + of_later_rows
    return incidence, np.maximum(variance, 0)
