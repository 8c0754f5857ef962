"""The columns that a plan wants of a site, and the counts that a custodian sees before signing.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from math import ceil
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cells import quartiles_of, read_cells
from ledgerfed.data.modalities.labels import labels
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.wanted_columns import IDS, ColumnCount, WantedColumn
from ledgerfed.protocol.statistics.analysis_plan import MILLION, AnalysisPlan, Variable
from ledgerfed.tasks.statistics.columns import OutsideError, SiteColumn, read_column
from ledgerfed.tasks.statistics.site_file import SECTION, cells_by_variable

_MOST_LEVELS: Final = 200
"""Of a column with more different values, only so many are held against the levels."""
_NARROW: Final = 1 / 5
"""Weeks that are taken for days fill at most a seventh of a range."""


def wanted_columns(plan: AnalysisPlan) -> tuple[WantedColumn, ...]:
    """Return the columns that are read: those of the codebook that are not derived, then ids and visits."""
    read = [
        WantedColumn(SECTION, variable.name, _expects(variable), variable.levels, variable.label or "")
        for variable in plan.variables
        if not variable.expression
    ]
    keys = {plan.id_col: IDS, plan.cluster_col: IDS, plan.visit_col: "visits"}
    return (*read, *(WantedColumn(SECTION, name, text) for name, text in keys.items() if name))


def column_counts(source: Source, plan: AnalysisPlan) -> Iterator[ColumnCount]:
    """Yield the counts of the table's rows for each column of the codebook; raises as `read_rows`."""
    found = cells_by_variable(source, plan)
    for variable in (one for one in plan.variables if not one.expression):
        if variable.name not in found:
            yield ColumnCount(SECTION, variable.name, problem="no column is chosen for it")
            continue
        cells = found[variable.name]
        count = _count(SiteColumn(repr(variable.name), cells, replace(variable, is_date=False), False))
        if not variable.levels and not variable.is_date:
            quartiles = quartiles_of(read_cells(cells).numbers)
            count = replace(count, quartiles=quartiles, doubt=_doubt_of_unit(variable, quartiles))
        yield count


def _doubt_of_unit(variable: Variable, quartiles: tuple[float, ...]) -> str | None:
    """Return a doubt if numbers keep to the start of their range: a larger unit breaks no bound from 0."""
    low, high = ((end or 0) / MILLION for end in (variable.low, variable.high))
    if not quartiles or not 0 <= low <= quartiles[0] < quartiles[-1] < low + _NARROW * (high - low):
        return None
    share = ceil(100 * (quartiles[-1] - low) / (high - low))
    return f"your values keep to the lowest {share} % of the study's range; check their unit"


def _count(column: SiteColumn) -> ColumnCount:
    """Return the counts, by reading the column again without the rows that were refused."""
    cells, problem, values = column.cells, None, np.empty(0)
    for _ in range(_MOST_LEVELS):
        try:
            values = read_column(replace(column, cells=cells))[0] if len(cells) else np.empty(0)
            break
        except OutsideError as error:
            cells, problem = cells[~error.rows], problem or str(error)
        except InvalidValueError as error:
            problem = problem or str(error)
            break
    else:
        cells = cells[np.array(labels(cells)) == ""]
        values = np.full(len(cells), np.nan)
    rows, variable = len(column.cells), column.variable
    return ColumnCount(
        SECTION,
        variable.name,
        rows=rows,
        missing=int(np.isnan(values).sum()),
        outside=rows - len(cells),
        problem=problem,
        levels=tuple((level, int((values == place).sum())) for place, level in enumerate(variable.levels)),
    )


def _expects(variable: Variable) -> str:
    if variable.levels or variable.is_date:
        return ", ".join(variable.levels) or "dates"
    low, high = ((end or 0) / MILLION for end in (variable.low, variable.high))
    return f"{low:g} to {high:g} {variable.measured_in or ''}".strip()
