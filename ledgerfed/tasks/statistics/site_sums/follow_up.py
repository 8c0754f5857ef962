"""A site's counts for life tables, and its part of the log-rank test that is stratified by member."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.curves import FATES
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan, Curves, Regression
from ledgerfed.tasks.statistics.site_sums.cases import Cases
from ledgerfed.tasks.statistics.site_sums.counts import Sums, counted, in_windows, triangle

_Indices = NDArray[np.intp]


@dataclass(frozen=True, slots=True, eq=False)
class FollowUp:
    """Each complete row's `time`, whether that is of an `event`, its `group` of so many, and `entry`."""

    time: Floats
    event: Booleans
    group: _Indices
    groups: int
    entry: Floats | None = None

    @classmethod
    def of_cases(cls, plan: AnalysisPlan, fit: Regression, cases: Cases) -> FollowUp:
        """Return the cases of a Cox model, in its strata if these have common baselines."""
        groups, entry = plan.baselines(fit), None if fit.methods.entry is None else cases.entry
        return cls(cases.design.outcome, cases.design.y > 0, cases.strata * (groups > 1), groups, entry)

    def fates(self, numbers: Sequence[int]) -> list[float]:
        """Return each cell's `LifeTableCounts` by group; `numbers` has the start and the end of each cell."""
        starts, ends = np.array([number / MILLION for number in numbers]).reshape(-1, 2).T
        found = np.zeros((len(ends), self.groups, 4 if self.entry is None else 6), np.intp)
        entries = [] if self.entry is None else [(self.entry, 4, 1)]
        for times, first, to_last in [(self.time, ~self.event * 1, 2), *entries]:
            cell = np.minimum(np.searchsorted(ends, times), len(ends) - 1)
            fate, is_asked = (
                first + to_last * (times == ends[cell]),
                (starts[cell] < times) & (times <= ends[cell]),
            )
            np.add.at(found, (cell[is_asked], self.group[is_asked], fate[is_asked]), 1)
        return [*found.ravel().tolist()]

    def log_rank(self) -> Sums:
        """Return each group's observed less expected events on exact times, and their covariance."""
        times, when = np.unique(self.time, return_inverse=True)
        events = counted(when[self.event], self.group[self.event], len(times), self.groups)
        at_risk = counted(when, self.group, len(times), self.groups)[::-1].cumsum(axis=0)[::-1]
        rows, died = at_risk.sum(axis=1), events.sum(axis=1)
        shares, spread = at_risk / rows[:, None], died * (rows - died) / np.maximum(rows - 1, 1)
        covariance = np.diag(spread @ shares) - (shares.T * spread) @ shares
        return [(events.sum(axis=0) - died @ shares).tolist(), triangle(covariance)]


def event_windows(followed: FollowUp, curves: Curves) -> Sums:
    """Return each group's events in each window of time bins, for a plan with flags."""
    bins = _time_bins(followed.time[followed.event], curves.edges)
    return [in_windows(counted(followed.group[followed.event], bins, followed.groups, len(curves.edges) - 1))]


def merged_life_table(followed: FollowUp, curves: Curves, numbers: Sequence[int]) -> Sums:
    """Return each group's merged bins, its early censored in the common bins, and its rows beyond.

    `numbers` has the common cuts and then each group's, each list after its length. A group's bin has its
    events, and those censored up to its middle, later within it, and at its end.
    """
    asked = iter(numbers)
    common, *found = ([curves.edges[next(asked)] for _ in range(length)] for length in asked)
    counts: list[float] = []
    early: list[float] = []
    beyond: list[float] = []
    for place, edges in enumerate(found):
        is_own = followed.group == place
        is_within = is_own & ((followed.time <= edges[-1] / MILLION) | (edges[-1] == curves.edges[-1]))
        own = followed.time[is_within], followed.event[is_within]
        counts += _fates(*own, edges).ravel().tolist()
        early += _fates(*own, [edge for edge in common if edge <= edges[-1]])[:, 1].tolist()
        beyond.append(int(is_own.sum() - is_within.sum()))
    return [counts, early, beyond]


def _fates(time: Floats, event: Booleans, edges: Sequence[int]) -> _Indices:
    """Return the counts [bins, FATES] of rows whose times lie within the edges."""
    middles = np.array([(start + end) / (2 * MILLION) for start, end in pairwise(edges)])
    bins = _time_bins(time, edges)
    ends = np.array([edge / MILLION for edge in edges[1:]])
    fate = np.select([event, time <= middles[bins], time < ends[bins]], [0, 1, 2], 3)
    return counted(bins, fate, len(ends), FATES)


def _time_bins(time: Floats, edges: Sequence[int]) -> _Indices:
    return np.searchsorted([edge / MILLION for edge in edges[1:-1]], time, side="left")
