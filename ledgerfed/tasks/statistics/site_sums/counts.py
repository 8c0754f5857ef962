"""A site's counts and sums for Table 1.

Vectors run by group first. A row without a value of `by` is in no group, and is only counted as left out.
For a flag, a site gives the plain count; `training.flags` hides it.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby
from math import fsum

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.cells import windows
from ledgerfed.consensus.totals.statistics.exact_quartiles import GRIDS
from ledgerfed.consensus.totals.statistics.figures import pieces
from ledgerfed.consensus.totals.statistics.quartile_search import Cell
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.conditions.levels import numbers_of
from ledgerfed.protocol.statistics.analysis_plan import (
    HISTOGRAM_BINS,
    MILLION,
    AnalysisPlan,
    Describe,
    Variable,
)
from ledgerfed.tasks.statistics.rows import Rows

Sums = list[Sequence[float]]
"""A list of numbers for each quantity of an ask."""
_Indices = NDArray[np.intp]


def cell_sizes(plan: AnalysisPlan, table: Describe, rows: Rows) -> Sums:
    """Return the rows of each group, and for each column those in each level or window of bins."""
    rows, group = assign_groups(rows, table.by)
    groups = plan.groups(table.by)
    sums: Sums = [np.bincount(group, minlength=groups).tolist()]
    for variable in plan.described(table):
        places = _count_places(variable)
        with_missing = cross_tabulate(group, _place_rows(rows, variable), groups, places + 1)
        counts = with_missing[:, :places]
        sums.append(in_windows(counts) if variable.is_numeric else counts.ravel().tolist())
    return sums


def table_one(plan: AnalysisPlan, table: Describe, rows: Rows, numbers: Sequence[int]) -> Sums:
    """Return the rows of each group and of none, and the counts and moments of each column that is shown.

    `numbers` has, for each column, how many cells it is merged into, and then the cell of each level or bin.
    Under rules 8, the last quantity has each numeric column's rows off each of the `GRIDS`. From rules 9 on,
    it says whether the site has a value of each column, and any row; and how many patients.
    """
    in_groups, group = assign_groups(rows, table.by)
    groups = plan.groups(table.by)
    without_group = len(rows) - len(in_groups)
    sums: Sums = [[*np.bincount(group, minlength=groups).tolist(), without_group]]

    unread_numbers = iter(numbers)
    off_grids: list[float] = []
    for variable in plan.described(table):
        cells = next(unread_numbers)
        if not cells:  # the column is withheld
            continue
        asked_cells = (next(unread_numbers) for _ in range(_count_places(variable)))
        cell_of_place = np.array([*asked_cells, cells])  # missing values have a further cell
        cell = cell_of_place[_place_rows(in_groups, variable)]
        sums.append(cross_tabulate(group, cell, groups, cells + 1).ravel().tolist())
        if not variable.is_numeric:
            continue

        values = numbers_of(in_groups.values[variable.name], variable)
        # A missing value becomes 0, and so adds nothing to the moments.
        above_low = np.nan_to_num(values - (variable.low or 0) / MILLION) / variable.unit
        for powers in (above_low, above_low**2):
            sums.append([fsum(powers[group == number]) for number in range(groups)])
        if not plan.rule_set.searches_quartiles:
            off_grids += [_count_off_grid(values, step) for step in GRIDS]

    if plan.rule_set.counts_sites:
        has_values = [int(not np.isnan(in_groups.values[name]).all()) for name in table.columns]
        sums.append([*has_values, int(len(in_groups) > 0), in_groups.patients])
    elif plan.rule_set.counts_grids and off_grids:
        sums.append(off_grids)
    return sums


def _count_off_grid(values: Floats, step: int) -> int:
    """Return how many values are no multiple of `step` millionths; missing ones do not count."""
    nearest_multiples = np.rint(values * (MILLION / step)) * step / MILLION
    return int((np.abs(values - nearest_multiples) > 0).sum())


def value_counts(plan: AnalysisPlan, table: Describe, rows: Rows, numbers: Sequence[int]) -> Sums:
    """Return each group's rows with each value; `numbers` has a column's position before each value."""
    rows, group = assign_groups(rows, table.by)
    variables = plan.described(table)
    counts: list[float] = []
    for position, value in zip(numbers[::2], numbers[1::2], strict=True):
        variable = variables[position]
        has_value = numbers_of(rows.values[variable.name], variable) == value / MILLION
        counts += np.bincount(group[has_value], minlength=plan.groups(table.by)).tolist()
    return [counts]


def part_counts(plan: AnalysisPlan, table: Describe, rows: Rows, numbers: Sequence[int]) -> Sums:
    """Return the rows in each part of some cells, of which `numbers` has the fields."""
    rows, group = assign_groups(rows, table.by)
    variables = plan.described(table)
    counts: list[float] = []
    asked_cells = (Cell(*fields) for fields in pieces(numbers, len(Cell._fields)))
    for (position, asked_group), cells in groupby(asked_cells, lambda cell: (cell.column, cell.group)):
        variable = variables[position]
        values = numbers_of(rows.values[variable.name], variable)
        is_counted = ~np.isnan(values)
        if asked_group != plan.groups(table.by):  # the group after the last is that of all rows
            is_counted &= group == asked_group
        sorted_values = np.sort(values[is_counted])
        edges = variable.edges
        for cell in cells:
            cuts = [_convert_cut(cut, edges) for cut in cell.cuts]
            counts += np.diff(np.searchsorted(sorted_values, cuts)).tolist()
    return [counts]


def _convert_cut(cut: int, edges: Sequence[int]) -> float:
    """Return a cut in the column's units. The outermost parts are open, as the bins of `_place_rows` are."""
    if cut == edges[0]:
        return -np.inf
    if cut > edges[-1]:
        return np.inf
    return cut / MILLION


def upper_triangle(matrix: Floats) -> list[float]:
    """Return the entries on and above the diagonal, by rows."""
    upper: list[float] = matrix[np.triu_indices(len(matrix))].tolist()
    return upper


def assign_groups(rows: Rows, by: str | None) -> tuple[Rows, _Indices]:
    """Return the rows that have a group, and the group of each."""
    if by is None:
        return rows, np.zeros(len(rows), np.intp)
    known = rows[~np.isnan(rows.values[by])]
    return known, known.values[by].astype(np.intp)


def _count_places(variable: Variable) -> int:
    """Return the number of a column's bins, or else of its levels."""
    return HISTOGRAM_BINS if variable.is_numeric else len(variable.levels)


def _place_rows(rows: Rows, variable: Variable) -> _Indices:
    """Return each row's level, or its bin [a, b) of which the last is closed; one more if it is missing."""
    values = rows.values[variable.name]
    if not variable.is_numeric:
        return np.nan_to_num(values, nan=len(variable.levels)).astype(np.intp)
    inner_edges = [edge / MILLION for edge in variable.edges[1:-1]]
    bins = np.searchsorted(inner_edges, numbers_of(values, variable), side="right")
    return np.where(np.isnan(values), HISTOGRAM_BINS, bins)


def cross_tabulate(group: _Indices, place: _Indices, groups: int, places: int) -> _Indices:
    """Return the rows [groups, places] with each pair."""
    return np.bincount(group * places + place, minlength=groups * places).reshape(groups, places)


def in_windows(counts: _Indices) -> list[float]:
    """Return each group's rows in each window of bins, from their `counts` [groups, bins]."""
    before = np.pad(counts.cumsum(axis=1), ((0, 0), (1, 0)))
    starts, ends = np.array(windows(counts.shape[1])).T
    return [*(before[:, ends] - before[:, starts]).ravel().tolist()]
