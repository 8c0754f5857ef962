"""The columns that a plan wants of a site, and the counts that a custodian sees before signing."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from math import ceil
from typing import Final

import numpy as np

from ledgerfed.data.modalities.table_encoders.cells import quartiles_of, read_cells
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.values.labels import labels
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.wanted_columns import IDS, ColumnCount, WantedColumn
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Variable
from ledgerfed.tasks.statistics.columns import OutsideError, SiteColumn, read_column
from ledgerfed.tasks.statistics.plans.variables import range_as_floats
from ledgerfed.tasks.statistics.site_file import SECTION, cells_by_variable

_MOST_LEVELS: Final = 200
"""Of a column with more different values, only so many are held against the levels."""
_NARROW_SHARE: Final = 1 / 5
"""Weeks that are taken for days fill at most a seventh of a range."""


def wanted_columns(plan: AnalysisPlan) -> tuple[WantedColumn, ...]:
    """Return the columns that are read: those of the codebook that are not derived, then ids and visits."""
    read = [
        WantedColumn(
            table=SECTION,
            name=variable.name,
            expects=_describe_expected(variable),
            levels=variable.levels,
            label=variable.label or "",
        )
        for variable in plan.variables
        if not variable.expression
    ]
    keys = {plan.id_col: IDS, plan.cluster_col: IDS, plan.visit_col: "visits"}
    return (*read, *(WantedColumn(SECTION, name, text) for name, text in keys.items() if name))


def column_counts(source: Source, plan: AnalysisPlan) -> Iterator[ColumnCount]:
    """Yield the counts of the table's rows for each column of the codebook; raises as `read_rows`."""
    cells_by_name = cells_by_variable(source, plan)
    for variable in plan.variables:
        if variable.expression:
            continue
        if variable.name not in cells_by_name:
            yield ColumnCount(SECTION, variable.name, problem="no column is chosen for it")
            continue
        cells = cells_by_name[variable.name]
        column = SiteColumn(place=repr(variable.name), cells=cells, variable=replace(variable, is_date=False))
        count = _count_rows(column)
        if not variable.levels and not variable.is_date:
            quartiles = quartiles_of(read_cells(cells).numbers)
            count = replace(count, quartiles=quartiles, doubt=_find_unit_doubt(variable, quartiles))
        yield count


def _find_unit_doubt(variable: Variable, quartiles: tuple[float, ...]) -> str | None:
    """Return a doubt if numbers keep to the start of their range: a larger unit breaks no bound from 0."""
    if not quartiles:
        return None
    low, high = range_as_floats(variable)
    least, largest = quartiles[0], quartiles[-1]
    keeps_to_start = 0 <= low <= least < largest < low + _NARROW_SHARE * (high - low)
    if not keeps_to_start:
        return None
    percent = ceil(100 * (largest - low) / (high - low))
    return f"your values keep to the lowest {percent} % of the study's range; check their unit"


def _count_rows(column: SiteColumn) -> ColumnCount:
    """Return the counts, by reading the column again without the rows that were refused."""
    cells = column.cells
    values = np.empty(0)
    first_problem: str | None = None
    # Each reading refuses only the rows of one unknown level, or of one kind of mistake.
    for _ in range(_MOST_LEVELS):
        if not len(cells):
            break
        try:
            values, _ = read_column(replace(column, cells=cells))
            break
        except OutsideError as error:
            first_problem = first_problem or str(error)
            cells = cells[~error.rows]
        except InvalidValueError as error:  # it names no rows to go on without
            first_problem = first_problem or str(error)
            break
    else:
        # With so many unknown levels, every cell that is not empty counts as outside.
        cells = cells[np.array(labels(cells)) == ""]
        values = np.full(len(cells), np.nan)

    levels = column.variable.levels
    return ColumnCount(
        table=SECTION,
        name=column.variable.name,
        rows=len(column.cells),
        missing=int(np.isnan(values).sum()),
        outside=len(column.cells) - len(cells),
        problem=first_problem,
        levels=tuple((level, int((values == index).sum())) for index, level in enumerate(levels)),
    )


def _describe_expected(variable: Variable) -> str:
    if variable.levels or variable.is_date:
        return ", ".join(variable.levels) or "dates"
    low, high = range_as_floats(variable)
    return f"{low:g} to {high:g} {variable.measured_in or ''}".strip()
