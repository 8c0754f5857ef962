"""What the tables of all analyses share as journals print them: rounded numbers, and intervals in one cell.

The rows of an `AnalysisResult` have one number a cell, with all digits, for JSON and CSV. Each module of
`kinds/` makes of them the `Grid` of texts that people read, with these functions. It uses only the result's
own figures, so a released result stays as it was redacted.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final

from ledgerfed.display.numbers import ratio_text, ratio_texts, readable, tell_apart
from ledgerfed.protocol.statistics.analysis_plan import ROUND_TO
from ledgerfed.results.statistics.labels import column_label
from ledgerfed.results.statistics.parts import Part
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.words import p_value
from ledgerfed.results.value import NO_FIGURE, Grid

NOT_FOR_PUBLICATION: Final = "Exact figures, for the study's members and auditors: not for publication."
FOR_MEMBERS: Final = (
    "For the study's members, with the plan's redaction and rounding: publish only a release."
)
RELEASED: Final = "Released: small counts are redacted and the others rounded, as the plan says."
INTERVAL: Final = "{} ({} to {})"

Record = Mapping[str, Any]
Columns = dict[str, Callable[[Record], str]]
"""Each heading of a grid, with the function that makes its cell from a row."""


def marking_of(result: AnalysisResult) -> str:
    """Return for whom a result is meant; empty for a plug-in's totals, which have no release."""
    if result.plan is None:
        return ""
    if not result.is_released:
        return NOT_FOR_PUBLICATION
    if result.is_for_members:
        return FOR_MEMBERS
    if result.plan.min_cell > 1:
        return RELEASED
    counts = "rounded" if is_rounded(result) else "exact"
    return f"Released without redaction, as the plan says: all counts are shown, and are {counts}."


def is_rounded(result: AnalysisResult) -> bool:
    """Return whether a result is released with rounded counts."""
    plan = result.plan
    return result.is_released and plan is not None and max(plan.min_cell, plan.round_to or ROUND_TO) > 1


def count_text(count: int | None) -> str:
    """Return a count, or the mark of a redacted one."""
    return format_number(count, ",")


def label_of(result: AnalysisResult, column: str) -> str:
    """Return what a table or a figure calls a column: from protocol version 9 on, its label with its unit."""
    plan = result.plan
    return column_label(plan.variable(column)) if plan is not None and plan.rule_set.shows_labels else column


def plain_columns(names: Sequence[str]) -> Columns:
    """Return columns of a further table that need no format of their own."""
    return {name: partial(format_cell, name) for name in names}


def grid_of_columns(part: Part, columns: Columns) -> Grid:
    """Return the readable form of a further table."""
    header = tuple(name.replace("smd_", "SMD ") for name in columns)
    rows = tuple(tuple(make_cell(row) for make_cell in columns.values()) for row in part.records())
    return Grid(header, rows, part.title)


def format_cell(name: str, row: Record) -> str:
    """Return the cell of a further table, in the form that suits its column and its type."""
    value = row[name]
    if name == "p":
        return p_value(value)
    if isinstance(value, str):
        return value
    if isinstance(value, int):
        return count_text(value)
    return format_number(value, "z.3f" if "smd" in name else "")


def with_interval(
    value: float | None, low: float | None, high: float | None, *, is_ratio: bool = False
) -> str:
    """Return a value with its interval, in as many digits as tell them apart."""
    if value is None or low is None or high is None:
        return ratio_text(value) if is_ratio and value is not None else format_number(value)
    return INTERVAL.format(*(ratio_texts if is_ratio else tell_apart)(value, low, high))


def format_number(value: float | None, format_spec: str = "") -> str:
    """Return a number in that format, by default with few digits."""
    if value is None:
        return NO_FIGURE
    return format(value, format_spec) if format_spec else readable(value)
