"""Takes the groups without any row out of a certified table, and out of the plan that names them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import compress
from typing import Any, Final

from ledgerfed.display.wording import column_name, compose
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Curves, Describe
from ledgerfed.results.statistics.words import Table

_KEYS_BY_GROUP: Final = (
    *("groups", "counts", "missing", "mean", "variance", "quartiles", "fine_counts"),
    *("edges", "at_risk", "at_end", "events", "censored", "beyond", "survival", "greenwood", "steps"),
    "blocks",
)
"""The lists of a certified table, and of its columns, that have an entry for each group. Those of Table 1 end
with one more, for all rows."""


def drop_empty_groups(
    table: Table, plan: AnalysisPlan, by: str, sizes: Sequence[int]
) -> tuple[Table, AnalysisPlan]:
    """Return the table and the plan without the groups of size 0; the table lists them as `empty_groups`.

    If all groups are empty, all stay.
    """
    has_rows = [size > 0 for size in sizes]
    if all(has_rows) or not any(has_rows):
        return table, plan

    def drop_entries(lists: Table) -> dict[str, Any]:
        narrowed = dict(lists)
        for key in _KEYS_BY_GROUP:
            if key in lists:
                narrowed[key] = list(compress(lists[key], [*has_rows, True]))  # the entry of all rows stays
        return narrowed

    narrowed_table = drop_entries(table)
    narrowed_table["columns"] = [drop_entries(column) for column in table.get("columns", ())]

    grouping = plan.variable(by)
    narrowed_grouping = replace(grouping, levels=tuple(compress(grouping.levels, has_rows)))
    variables = tuple(narrowed_grouping if variable is grouping else variable for variable in plan.variables)
    narrowed_table["empty_groups"] = list(compress(grouping.levels, [size == 0 for size in sizes]))
    return narrowed_table, replace(plan, variables=variables)


def note_empty_groups(analysis: Describe | Curves, table: Table) -> Iterator[str]:
    """Yield the note on the groups that were dropped from a table."""
    if levels := table.get("empty_groups"):
        template = "after the filter, no row has {} = {}" if analysis.subset else "no row has {} = {}"
        yield compose(template, column_name(analysis.by or ""), ", ".join(levels))


def note_absent_groups(analysis: Describe | Curves, table: Table, small: Iterable[str]) -> Iterator[str]:
    """Yield a release's note on empty and `small` groups; their order does not say which is which."""
    if levels := sorted([*table.get("empty_groups", ()), *small]):
        yield compose("too few rows or none have {} = {}", column_name(analysis.by or ""), ", ".join(levels))
