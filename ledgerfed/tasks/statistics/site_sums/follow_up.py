"""A site's counts for life tables, and its part of the log-rank test that is stratified by member."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.curves import FATES
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan, Curves, Regression
from ledgerfed.tasks.statistics.site_sums.cases import Cases
from ledgerfed.tasks.statistics.site_sums.counts import Sums, cross_tabulate, in_windows, upper_triangle

_Indices = NDArray[np.intp]
_EVENTS, _CENSORED, _LAST_EVENTS, _LAST_CENSORED, _ENTRIES, _LAST_ENTRIES = range(6)
"""The positions of the fields of `LifeTableCounts`."""
_EARLY_CENSORED: Final = 1
"""In a plan with flags, the position of a bin's rows that are censored up to its middle."""


@dataclass(frozen=True, slots=True, eq=False)
class FollowUp:
    """The follow-up of n complete rows.

    Attributes:
        time: when each row leaves [n].
        event: whether it leaves with an event [n].
        group: the number of its group [n].
        groups: how many groups the plan has.
        entry: when it enters [n]; None without delayed entry.
    """

    time: Floats
    event: Booleans
    group: _Indices
    groups: int
    entry: Floats | None = None

    @classmethod
    def of_cases(cls, plan: AnalysisPlan, fit: Regression, cases: Cases) -> FollowUp:
        """Return the cases of a Cox model, in its strata if these have common baselines."""
        groups = plan.baselines(fit)
        group = cases.strata if groups > 1 else np.zeros_like(cases.strata)
        entry = None if fit.methods.entry is None else cases.entry
        return cls(
            time=cases.design.outcome, event=cases.design.y > 0, group=group, groups=groups, entry=entry
        )

    def fates(self, numbers: Sequence[int]) -> list[float]:
        """Return each cell's `LifeTableCounts` by group; `numbers` has the start and the end of each cell."""
        starts, ends = np.array([number / MILLION for number in numbers]).reshape(-1, 2).T
        last_field = _LAST_CENSORED if self.entry is None else _LAST_ENTRIES
        counts = np.zeros((len(ends), self.groups, last_field + 1), np.intp)

        def count_times(times: Floats, *, field_inside: _Indices | int, field_at_end: _Indices | int) -> None:
            cell = np.minimum(np.searchsorted(ends, times), len(ends) - 1)
            field = np.where(times == ends[cell], field_at_end, field_inside)
            # The step `split` asks only for some cells, so a time can be in none of them.
            is_asked = (starts[cell] < times) & (times <= ends[cell])
            np.add.at(counts, (cell[is_asked], self.group[is_asked], field[is_asked]), 1)

        count_times(
            self.time,
            field_inside=np.where(self.event, _EVENTS, _CENSORED),
            field_at_end=np.where(self.event, _LAST_EVENTS, _LAST_CENSORED),
        )
        if self.entry is not None:
            count_times(self.entry, field_inside=_ENTRIES, field_at_end=_LAST_ENTRIES)
        return [*counts.ravel().tolist()]

    def log_rank(self) -> Sums:
        """Return each group's observed less expected events on exact times, and their covariance."""
        times, time_of_row = np.unique(self.time, return_inverse=True)
        # These three are [times, groups].
        events = cross_tabulate(time_of_row[self.event], self.group[self.event], len(times), self.groups)
        leaving = cross_tabulate(time_of_row, self.group, len(times), self.groups)
        at_risk = leaving[::-1].cumsum(axis=0)[::-1]

        all_at_risk = at_risk.sum(axis=1)
        all_events = events.sum(axis=1)
        shares = at_risk / all_at_risk[:, None]
        # Without a difference between the groups, each time's events are hypergeometric.
        spread = all_events * (all_at_risk - all_events) / np.maximum(all_at_risk - 1, 1)
        covariance = np.diag(spread @ shares) - (shares.T * spread) @ shares
        expected = all_events @ shares
        return [(events.sum(axis=0) - expected).tolist(), upper_triangle(covariance)]


def event_windows(followed: FollowUp, curves: Curves) -> Sums:
    """Return each group's events in each window of time bins, for a plan with flags."""
    bins = _find_time_bins(followed.time[followed.event], curves.edges)
    events = cross_tabulate(followed.group[followed.event], bins, followed.groups, len(curves.edges) - 1)
    return [in_windows(events)]


def merged_life_table(followed: FollowUp, curves: Curves, numbers: Sequence[int]) -> Sums:
    """Return each group's merged bins, its early censored in the common bins, and its rows beyond.

    `numbers` has the common cuts and then each group's, each list after its length. A group's bin has its
    events, and those censored up to its middle, later within it, and at its end.
    """
    unread_numbers = iter(numbers)
    common_edges, *edges_by_group = (
        [curves.edges[next(unread_numbers)] for _ in range(length)] for length in unread_numbers
    )
    counts: list[float] = []
    early: list[float] = []
    beyond: list[float] = []
    for group, edges in enumerate(edges_by_group):
        is_in_group = followed.group == group
        is_within = is_in_group
        if edges[-1] != curves.edges[-1]:  # no row is beyond the end of the plan's range
            is_within = is_in_group & (followed.time <= edges[-1] / MILLION)
        time = followed.time[is_within]
        event = followed.event[is_within]
        counts += _count_fates(time, event, edges).ravel().tolist()
        reached_edges = [edge for edge in common_edges if edge <= edges[-1]]
        early += _count_fates(time, event, reached_edges)[:, _EARLY_CENSORED].tolist()
        beyond.append(int(is_in_group.sum() - is_within.sum()))
    return [counts, early, beyond]


def _count_fates(time: Floats, event: Booleans, edges: Sequence[int]) -> _Indices:
    """Return the counts [bins, FATES] of rows whose times lie within the edges."""
    middles = np.array([(start + end) / (2 * MILLION) for start, end in pairwise(edges)])
    bins = _find_time_bins(time, edges)
    ends = np.array([edge / MILLION for edge in edges[1:]])
    # The first that holds: an event, censored early, censored late; else censored at the bin's end.
    fate = np.select([event, time <= middles[bins], time < ends[bins]], [0, _EARLY_CENSORED, 2], 3)
    return cross_tabulate(bins, fate, len(ends), FATES)


def _find_time_bins(time: Floats, edges: Sequence[int]) -> _Indices:
    """Return each time's bin (a, b]; the first includes 0."""
    return np.searchsorted([edge / MILLION for edge in edges[1:-1]], time, side="left")
