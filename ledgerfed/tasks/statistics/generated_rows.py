"""Rows that are generated from a plan's ranges and levels alone, to show what its results will look like.

Rules:
- each column is drawn by itself, and evenly over its range or levels, so the rows hold no association;
- a derived number is drawn too, since a difference of two such columns would leave its range;
- events are 0 and 1, counts are whole, and an entry precedes the end of follow-up.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from math import ceil, floor
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.conditions.expressions import evaluate_expression
from ledgerfed.protocol.statistics.analysis_plan import POISSON, Variable
from ledgerfed.tasks.statistics.codebook import Use, uses_in
from ledgerfed.tasks.statistics.plans.derived_columns import codebook_of
from ledgerfed.tasks.statistics.plans.entries import written_column
from ledgerfed.tasks.statistics.plans.formula import parse
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.plans.variables import range_as_floats
from ledgerfed.tasks.statistics.rows import PATIENT, Rows, rows_of

_USUAL_DATES: Final = (16_436, 21_915)
"""The years 2015 to 2029, in days since 1970."""
_SHORTEST_WHOLE_RANGE: Final = 20
"""A number with a range of this length or more is generated in whole numbers, as ages and days are."""
_ENTRY_DIVISOR: Final = 10
"""Entries are moved into the first tenth of their range, so that most precede the end of follow-up."""


def without_derived_numbers(written: WrittenPlan) -> WrittenPlan:
    """Return the plan in which only conditions and categories are derived."""
    codebook = codebook_of(written.columns)
    columns = {}
    for name, variable in codebook.items():
        if variable.expression is not None:
            value = evaluate_expression(variable.expression, {}, codebook)
            if not (value.levels or value.is_condition):
                variable = replace(variable, expression=None)
        columns[name] = written_column(variable)
    return replace(written, columns=columns)


def generate_rows(written: WrittenPlan, count: int, rng: np.random.Generator) -> Rows:
    """Return so many rows for a plan `without_derived_numbers`, each of a patient or of a visit."""
    plan = written.finished()

    # 1. A range does not say that a column is binary or a count; its use in an analysis does.
    binary: set[str] = set()
    counts: set[str] = set()
    for analysis in written.analysis:
        binary |= {name for name, uses in uses_in(analysis, written.subset).items() if Use.EVENT in uses}
        if "propensity" in analysis:
            binary.add(parse(analysis["propensity"]).outcome.column)
        counts.update(_list_count_columns(analysis))

    # 2. Draw each column that is not derived.
    cells: dict[str, NDArray[Any]] = {}
    for variable in plan.variables:
        if variable.expression is not None:
            continue
        if variable.levels:
            cells[variable.name] = rng.choice(np.array(variable.levels, object), count)
        elif variable.name in binary:
            cells[variable.name] = rng.integers(0, 2, count).astype(np.float64)
        elif variable.is_date:
            days = _draw_numbers(variable, count, rng, is_whole=True).astype("timedelta64[D]")
            cells[variable.name] = np.datetime64(0, "ms") + days
        else:
            cells[variable.name] = _draw_numbers(variable, count, rng, is_whole=variable.name in counts)

    # 3. Make late entries early.
    for analysis in written.analysis:
        entry_column = analysis.get("entry")
        if entry_column in cells and not plan.codebook[entry_column].levels:
            earliest, _ = range_as_floats(plan.codebook[entry_column])
            cells[entry_column] = earliest + (cells[entry_column] - earliest) / _ENTRY_DIVISOR

    # 4. Read the cells as a site reads its own, which also derives the other columns.
    rows = rows_of(cells, plan, place="the generated rows")
    if plan.cluster_col is None:
        return rows

    # 5. Each row has a patient of its own. Under repeated measures, a patient has a row of each visit.
    patients = np.arange(count, dtype=np.float64)
    for visits in (rows.values[fit.visits.column] for fit in plan.regressions if fit.visits is not None):
        for visit in np.unique(visits):
            patients[visits == visit] = np.arange((visits == visit).sum())
    return Rows({**rows.values, PATIENT: patients})


def _list_count_columns(analysis: Mapping[str, Any]) -> list[str]:
    names = [analysis[key] for key in ("freq_weights", "since_entry") if key in analysis]
    if analysis.get("family") == POISSON:
        names.append(parse(analysis["formula"]).outcome.column)
    return names


def _draw_numbers(variable: Variable, count: int, rng: np.random.Generator, *, is_whole: bool) -> Floats:
    low, high = range_as_floats(variable)
    if variable.is_date and low < _USUAL_DATES[0] and high > _USUAL_DATES[1]:
        low, high = _USUAL_DATES
    wants_whole_numbers = is_whole or high - low >= _SHORTEST_WHOLE_RANGE
    has_whole_numbers = ceil(low) <= floor(high)
    if wants_whole_numbers and has_whole_numbers:
        drawn = np.floor(rng.uniform(ceil(low), floor(high) + 1, count))
        return np.clip(drawn, low, floor(high))
    return rng.uniform(low, high, count)
