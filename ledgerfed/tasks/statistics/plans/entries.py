"""A plan's columns and analyses as a person writes them."""

from __future__ import annotations

from typing import Any

from ledgerfed.protocol.statistics.analysis_plan import Analysis, Variable
from ledgerfed.tasks.statistics.kinds.table import kind_of
from ledgerfed.tasks.statistics.plans.variables import as_number, variable_of


def written_column(variable: Variable) -> dict[str, Any]:
    """Return a column's entry in `[columns]`."""
    ends = [as_number(end) for end in (variable.low, variable.high) if end is not None]
    any_date = variable_of(variable.name, {"date": True})
    if variable.is_date and (variable.low, variable.high) == (any_date.low, any_date.high):
        ends = []  # `date = true` gives this range by itself
    entry: dict[str, Any] = {
        "expression": variable.expression,
        "range": ends,
        "levels": [*variable.levels],
        "skewed": variable.skewed,
        "date": variable.is_date,
        "visit": variable.visit,
        "label": variable.label,
        "unit": variable.measured_in,
    }
    return {key: value for key, value in entry.items() if value}


def written_analysis(analysis: Analysis) -> dict[str, Any]:
    """Return the `[[analysis]]` that gives an analysis."""
    keys = kind_of(analysis).written(analysis) | {"subset": list(analysis.subset)}
    given = {key: value for key, value in keys.items() if value}
    return {"name": analysis.name, "kind": analysis.kind, **given}
