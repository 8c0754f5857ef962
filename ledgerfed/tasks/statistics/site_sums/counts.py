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
from ledgerfed.protocol.statistics.analysis_plan import (
    HISTOGRAM_BINS,
    MILLION,
    AnalysisPlan,
    Describe,
    Variable,
)
from ledgerfed.tasks.statistics.levels import numbers_of
from ledgerfed.tasks.statistics.rows import Rows

Sums = list[Sequence[float]]
"""A list of numbers for each quantity of an ask."""
_Indices = NDArray[np.intp]


def cell_sizes(plan: AnalysisPlan, table: Describe, rows: Rows) -> Sums:
    """Return the rows of each group, and for each column those in each level or window of bins."""
    rows, group = grouped(rows, table.by)
    groups = plan.groups(table.by)
    sums: Sums = [np.bincount(group, minlength=groups).tolist()]
    for variable in plan.described(table):
        size = HISTOGRAM_BINS if variable.is_numeric else len(variable.levels)
        counts = counted(group, _places(rows, variable), groups, size + 1)[:, :size]
        sums.append(in_windows(counts) if variable.is_numeric else counts.ravel().tolist())
    return sums


def table_one(plan: AnalysisPlan, table: Describe, rows: Rows, numbers: Sequence[int]) -> Sums:
    """Return the rows of each group and of none, and the counts and moments of each column that is shown.

    `numbers` has, for each column, how many cells it is merged into, and then the cell of each level or bin.
    Under rules 8, the last quantity has each numeric column's rows off each of the `GRIDS`. From rules 9 on,
    it says whether the site has a value of each column, and any row; and how many patients.
    """
    known, group = grouped(rows, table.by)
    groups, asked, off_grids = plan.groups(table.by), iter(numbers), list[float]()
    sums: Sums = [[*np.bincount(group, minlength=groups).tolist(), len(rows) - len(known)]]
    for variable in plan.described(table):
        if not (cells := next(asked)):
            continue
        size = HISTOGRAM_BINS if variable.is_numeric else len(variable.levels)
        cell_of = np.array([*(next(asked) for _ in range(size)), cells])
        sums.append(counted(group, cell_of[_places(known, variable)], groups, cells + 1).ravel().tolist())
        if variable.is_numeric:
            values = numbers_of(known.values[variable.name], variable)
            above = np.nan_to_num(values - (variable.low or 0) / MILLION) / variable.unit
            sums += [[fsum(power[group == one]) for one in range(groups)] for power in (above, above**2)]
            off_grids += (
                []
                if plan.rule_set.searches_quartiles
                else [
                    int((np.abs(values - np.rint(values * (MILLION / step)) * step / MILLION) > 0).sum())
                    for step in GRIDS
                ]
            )
    if plan.rule_set.counts_sites:
        has_values = (int(not np.isnan(known.values[name]).all()) for name in table.columns)
        return [*sums, [*has_values, int(len(known) > 0), known.patients]]
    return [*sums, off_grids] if plan.rule_set.counts_grids and off_grids else sums


def value_counts(plan: AnalysisPlan, table: Describe, rows: Rows, numbers: Sequence[int]) -> Sums:
    """Return each group's rows with each value; `numbers` has a column's position before each value."""
    rows, group = grouped(rows, table.by)
    variables, found = plan.described(table), list[float]()
    for place, value in zip(numbers[::2], numbers[1::2], strict=True):
        has_it = numbers_of(rows.values[variables[place].name], variables[place]) == value / MILLION
        found += np.bincount(group[has_it], minlength=plan.groups(table.by)).tolist()
    return [found]


def part_counts(plan: AnalysisPlan, table: Describe, rows: Rows, numbers: Sequence[int]) -> Sums:
    """Return the rows in each part of some cells, of which `numbers` has the fields."""
    rows, group = grouped(rows, table.by)
    variables, found = plan.described(table), list[float]()
    cells = (Cell(*fields) for fields in pieces(numbers, len(Cell._fields)))
    for (place, asked), own in groupby(cells, lambda cell: cell[:2]):
        values = numbers_of(rows.values[variables[place].name], variables[place])
        values = np.sort(values[~np.isnan(values) & ((group == asked) | (asked == plan.groups(table.by)))])
        edges = variables[place].edges
        for cell in own:
            cuts = [
                -np.inf if cut == edges[0] else np.inf if cut > edges[-1] else cut / MILLION
                for cut in cell.cuts
            ]
            found += np.diff(np.searchsorted(values, cuts)).tolist()
    return [found]


def triangle(matrix: Floats) -> list[float]:
    """Return the entries on and above the diagonal, by rows."""
    upper: list[float] = matrix[np.triu_indices(len(matrix))].tolist()
    return upper


def grouped(rows: Rows, by: str | None) -> tuple[Rows, _Indices]:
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


def counted(group: _Indices, place: _Indices, groups: int, places: int) -> _Indices:
    """Return the rows [groups, places] with each pair."""
    return np.bincount(group * places + place, minlength=groups * places).reshape(groups, places)


def in_windows(counts: _Indices) -> list[float]:
    """Return each group's rows in each window of its bins."""
    before = np.pad(counts.cumsum(axis=1), ((0, 0), (1, 0)))
    starts, ends = np.array(windows(counts.shape[1])).T
    found: list[float] = (before[:, ends] - before[:, starts]).ravel().tolist()
    return found
