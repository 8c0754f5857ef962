"""A site's counts and sums for Table 1 and for survival curves.

Vectors run by group first. A row without a value of `by` is in no group, and is only counted as left out.
For a flag, a site gives the plain count; `training.flags` hides it.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
from math import fsum

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.cells import windows
from ledgerfed.consensus.totals.statistics.curves import FATES
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.protocol.analysis_plan import HISTOGRAM_BINS, MILLION, AnalysisPlan, Curves, Describe, Variable
from ledgerfed.tasks.statistics.rows import Rows, numbers_of

Sums = list[Sequence[float]]
"""A list of numbers for each quantity of an ask."""
_Indices = NDArray[np.intp]


def cell_sizes(plan: AnalysisPlan, table: Describe, rows: Rows) -> Sums:
    """Return the rows of each group, and for each column those in each level or window of bins."""
    rows, group = _grouped(rows, table.by)
    groups = plan.groups(table.by)
    sums: Sums = [np.bincount(group, minlength=groups).tolist()]
    for variable in map(plan.variable, table.columns):
        size = HISTOGRAM_BINS if variable.is_numeric else len(variable.levels)
        counts = _counts(group, _places(rows, variable), groups, size + 1)[:, :size]
        sums.append(_in_windows(counts) if variable.is_numeric else counts.ravel().tolist())
    return sums


def table_one(plan: AnalysisPlan, table: Describe, rows: Rows, numbers: Sequence[int]) -> Sums:
    """Return the rows of each group and of none, and the counts and moments of each column that is shown.

    `numbers` has, for each column, how many cells it is merged into, and then the cell of each level or bin.
    """
    grouped, group = _grouped(rows, table.by)
    groups, asked = plan.groups(table.by), iter(numbers)
    sums: Sums = [[*np.bincount(group, minlength=groups).tolist(), len(rows) - len(grouped)]]
    for variable in map(plan.variable, table.columns):
        if not (cells := next(asked)):
            continue
        size = HISTOGRAM_BINS if variable.is_numeric else len(variable.levels)
        cell_of = np.array([*(next(asked) for _ in range(size)), cells])
        sums.append(_counts(group, cell_of[_places(grouped, variable)], groups, cells + 1).ravel().tolist())
        if variable.is_numeric:
            values = numbers_of(grouped.values[variable.name], variable)
            above = np.nan_to_num(values - (variable.low or 0) / MILLION) / variable.unit
            sums += [[fsum(power[group == one]) for one in range(groups)] for power in (above, above**2)]
    return sums


def event_windows(plan: AnalysisPlan, curves: Curves, rows: Rows) -> Sums:
    """Return each group's events in each window of time bins."""
    time, event, group = _followed(plan, curves, rows)
    bins = _time_bins(time[event], curves.edges)
    counts = _counts(group[event], bins, plan.groups(curves.by), len(curves.edges) - 1)
    return [_in_windows(counts)]


def life_table(plan: AnalysisPlan, curves: Curves, rows: Rows, numbers: Sequence[int]) -> Sums:
    """Return each group's bins, its early censored in the common bins, its rows beyond, and those left out.

    `numbers` has the common cuts and then each group's, each list after its length. A group's bin has its
    events, and those censored up to its middle, later within it, and at its end.
    """
    time, event, group = _followed(plan, curves, rows)
    asked = iter(numbers)
    common, *found = ([curves.edges[next(asked)] for _ in range(length)] for length in asked)
    counts: list[float] = []
    early: list[float] = []
    beyond: list[float] = []
    for place, edges in enumerate(found):
        is_own = group == place
        is_within = is_own & ((time <= edges[-1] / MILLION) | (edges[-1] == curves.edges[-1]))
        followed = time[is_within], event[is_within]
        counts += _fates(*followed, edges).ravel().tolist()
        early += _fates(*followed, [edge for edge in common if edge <= edges[-1]])[:, 1].tolist()
        beyond.append(int(is_own.sum() - is_within.sum()))
    return [counts, early, beyond, [len(rows) - len(time)]]


def _fates(time: Floats, event: Booleans, edges: Sequence[int]) -> _Indices:
    """Return the counts [bins, FATES] of rows whose times lie within the edges."""
    middles = np.array([(start + end) / (2 * MILLION) for start, end in pairwise(edges)])
    bins = _time_bins(time, edges)
    ends = np.array([edge / MILLION for edge in edges[1:]])
    fate = np.select([event, time <= middles[bins], time < ends[bins]], [0, 1, 2], 3)
    return _counts(bins, fate, len(ends), FATES)


def _grouped(rows: Rows, by: str | None) -> tuple[Rows, _Indices]:
    """Return the rows that have a group, and the group of each."""
    if by is None:
        return rows, np.zeros(len(rows), np.intp)
    known = rows[~np.isnan(rows.values[by])]
    return known, known.values[by].astype(np.intp)


def _places(rows: Rows, variable: Variable) -> _Indices:
    """Return each row's level, or its bin [a, b) of which the last is closed; one more if it is missing."""
    values = rows.values[variable.name]
    if not variable.is_numeric:
        return np.nan_to_num(values, nan=len(variable.levels)).astype(np.intp)
    inner = [edge / MILLION for edge in variable.edges[1:-1]]
    bins = np.searchsorted(inner, numbers_of(values, variable), side="right")
    return np.where(np.isnan(values), HISTOGRAM_BINS, bins)


def _followed(plan: AnalysisPlan, curves: Curves, rows: Rows) -> tuple[Floats, Booleans, _Indices]:
    """Return the time, whether it is that of an event, and the group of each complete row."""
    rows = Rows(rows.complete([curves.time, curves.event, *filter(None, [curves.by])]))
    time = numbers_of(rows.values[curves.time], plan.variable(curves.time))
    return time, rows.values[curves.event] == 1, _grouped(rows, curves.by)[1]


def _time_bins(time: Floats, edges: Sequence[int]) -> _Indices:
    return np.searchsorted([edge / MILLION for edge in edges[1:-1]], time, side="left")


def _counts(group: _Indices, place: _Indices, groups: int, places: int) -> _Indices:
    return np.bincount(group * places + place, minlength=groups * places).reshape(groups, places)


def _in_windows(counts: _Indices) -> list[float]:
    before = np.pad(counts.cumsum(axis=1), ((0, 0), (1, 0)))
    starts, ends = np.array(windows(counts.shape[1])).T
    found: list[float] = (before[:, ends] - before[:, starts]).ravel().tolist()
    return found
