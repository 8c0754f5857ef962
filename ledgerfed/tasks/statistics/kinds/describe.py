"""Table 1, as the task plans, answers and checks it."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

import numpy as np

from ledgerfed.data.tables.conditions.levels import numbers_of
from ledgerfed.display.wording import compose, join
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import (
    AnalysisPlan,
    Describe,
)
from ledgerfed.protocol.statistics.plan_words import (
    grouping_in_words,
    name_column,
)
from ledgerfed.protocol.totals import Ask
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.words import Table
from ledgerfed.tasks.statistics.kinds.kind import Kind, PlanContext
from ledgerfed.tasks.statistics.plans.planned_fits import (
    Entry,
    grouping_of,
)
from ledgerfed.tasks.statistics.plans.variables import (
    find_variable,
    require_levels,
    texts_of,
)
from ledgerfed.tasks.statistics.row_sets import RowSet, define_column, list_groups, sources_of
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.cell_counts import count_described
from ledgerfed.tasks.statistics.site_sums.counts import (
    Sums,
    assign_groups,
    cell_sizes,
    part_counts,
    table_one,
    value_counts,
)
from ledgerfed.tasks.statistics.subsets import apply_filters
from ledgerfed.tasks.statistics.unit_check import MeanComparison


def _plan(name: str, entry: Entry, subset: tuple[str, ...], context: PlanContext) -> Describe:
    codebook = context.codebook
    columns = texts_of(entry.get("columns"), "columns", '["age", "sex"]')
    for column in columns:
        find_variable(codebook, column)
    by = grouping_of(entry, codebook)
    if by in columns:
        raise InvalidValueError(f"{by!r} makes the groups, whose sizes are shown; leave it out of columns")

    categorical: Sequence[str] = ()
    if "categorical" in entry:
        categorical = texts_of(entry["categorical"], "categorical", '["grade"]')
    for column in categorical:
        if column not in columns:
            raise InvalidValueError(f"categorical has {column!r}, which is not described; add it to columns")
        require_levels(codebook[column], "categorical")
    # A column without a range is counted by level anyway, so the plan does not list it.
    with_range = tuple(column for column in categorical if codebook[column].is_numeric)
    return Describe(name=name, columns=columns, by=by, categorical=with_range, subset=subset)


def _written(analysis: Describe) -> dict[str, Any]:
    return {"columns": list(analysis.columns), "by": analysis.by, "categorical": list(analysis.categorical)}


def _columns(analysis: Describe) -> tuple[str, ...]:
    if analysis.by:
        return (*analysis.columns, analysis.by)
    return analysis.columns


def _in_words(analysis: Describe) -> str:
    columns = join(", ", map(name_column, analysis.columns))
    by_level = "".join(f", {name} counted by level" for name in analysis.categorical)
    return compose("Table 1 of {}{}{}", columns, grouping_in_words(analysis.by), by_level)


@dataclass(frozen=True, slots=True, eq=False)
class _Answers:
    plan: AnalysisPlan
    analysis: Describe
    rows: Rows

    def answer(self, ask: Ask) -> Sums | None:
        plan, analysis = self.plan, self.analysis
        rows, _ = apply_filters(self.rows, analysis.subset, plan)
        numbers = [int(number) for number in ask.numbers]
        match ask.step:
            case "cells":
                return cell_sizes(plan, analysis, rows)
            case "counts":
                return table_one(plan, analysis, rows, numbers)
            case "values":
                return value_counts(plan, analysis, rows, numbers)
            case "parts":
                return part_counts(plan, analysis, rows, numbers)
        return None

    def compare_means(self, table: Table, /) -> Iterator[MeanComparison]:
        filtered, _ = apply_filters(self.rows, self.analysis.subset, self.plan)
        rows, _ = assign_groups(filtered, self.analysis.by)
        for variable, column in zip(self.plan.described(self.analysis), table["columns"], strict=True):
            if not variable.is_numeric or variable.levels:  # codes have no unit
                continue
            pooled_mean = column["mean"][-1]  # the last group is that of all rows
            if pooled_mean is None:
                continue
            values = numbers_of(rows.values[variable.name], variable)
            known_values = values[~np.isnan(values)]
            yield MeanComparison(variable.name, known_values, float(pooled_mean), sum(column["counts"][-1]))

    def find_doubts(self, _result: AnalysisResult, _site: str, /) -> Iterable[str]:
        return ()


def _row_sets(analysis: Describe, table: Table, plan: AnalysisPlan, whole: RowSet) -> Iterator[RowSet]:
    """Yield all rows, and for each numeric column those with a value: in all, and in each group."""
    yield replace(whole, columns=sources_of(analysis.columns, plan))
    groups = list_groups(analysis.by, plan)
    for column in table["columns"]:
        if "mean" not in column:  # a release rounds the counts of levels, so they need no check
            continue
        number = define_column(column["name"], plan)
        sizes = [sum(counts) for counts in column["counts"]]  # of each group, and last of all
        with_value = replace(whole, size=sizes[-1], columns=number.sources, mean_of=number, is_whole=False)
        yield with_value
        for group, size in zip(groups, sizes, strict=False):
            yield with_value.in_group(group, size)


KIND: Final[Kind[Describe]] = Kind(
    keys={"describe": ("columns", "by", "categorical")},
    plan=_plan,
    written=_written,
    require_derivable=None,
    columns=_columns,
    weights=lambda _: None,
    in_words=_in_words,
    answers=_Answers,
    select=lambda _, table, rows: rows.has([table.by] if table.by else []),
    count_cells=count_described,
    row_sets=_row_sets,
)
