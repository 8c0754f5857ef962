"""The columns that a plan wants of a site, and the counts that a custodian sees before signing.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.labels import labels
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.wanted_columns import ColumnCount, WantedColumn
from ledgerfed.protocol.analysis_plan import MILLION, AnalysisPlan, Variable
from ledgerfed.tasks.statistics.columns import OutsideError, SiteColumn, read_column
from ledgerfed.tasks.statistics.site_file import SECTION, cells_by_variable

_MOST_LEVELS: Final = 200
"""Of a column with more different values, only so many are held against the levels."""


def wanted_columns(plan: AnalysisPlan) -> tuple[WantedColumn, ...]:
    """Return the columns that are read: those of the codebook that are not derived, then ids and visits."""
    read = [WantedColumn(SECTION, v.name, _expects(v), v.levels) for v in plan.variables if not v.expression]
    keys = {plan.id_col: "patients' ids", plan.cluster_col: "patients' ids", plan.visit_col: "visits"}
    return (*read, *(WantedColumn(SECTION, name, text) for name, text in keys.items() if name))


def column_counts(source: Source, plan: AnalysisPlan) -> Iterator[ColumnCount]:
    """Yield the counts of the table's rows for each column of the codebook; raises as `read_rows`."""
    found = cells_by_variable(source, plan)
    for variable in (one for one in plan.variables if not one.expression):
        if variable.name not in found:
            yield ColumnCount(SECTION, variable.name, problem="no column is chosen for it")
            continue
        cells = found[variable.name]
        yield _count(SiteColumn(repr(variable.name), cells, replace(variable, is_date=False), False))


def _count(column: SiteColumn) -> ColumnCount:
    """Return the counts, by reading the column again without the rows that were refused."""
    cells, problem, missing = column.cells, None, 0
    for _ in range(_MOST_LEVELS):
        try:
            missing = int(np.isnan(read_column(replace(column, cells=cells))[0]).sum()) if len(cells) else 0
            break
        except OutsideError as error:
            cells, problem = cells[~error.rows], problem or str(error)
        except InvalidValueError as error:
            problem = problem or str(error)
            break
    else:
        cells = cells[np.array(labels(cells)) == ""]
        missing = len(cells)
    rows = len(column.cells)
    return ColumnCount(SECTION, column.variable.name, rows, missing, rows - len(cells), problem)


def _expects(variable: Variable) -> str:
    if variable.levels or variable.is_date:
        return ", ".join(variable.levels) or "dates"
    low, high = ((end or 0) / MILLION for end in (variable.low, variable.high))
    return f"{low:g} to {high:g} {variable.measured_in or ''}".strip()
