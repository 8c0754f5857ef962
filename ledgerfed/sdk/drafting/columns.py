"""The columns that a form offers: a codebook's listed ones, and those that a plan has brought along.

Rules:
- a plan's own definition of a column holds against the codebook's, so that editing changes nothing unasked;
- of two levels that say no and yes, no comes first, since a plan takes the second for the event.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from itertools import count
from typing import Any

from ledgerfed.data.tables.conditions.levels import no_and_yes
from ledgerfed.protocol.statistics.analysis_plan import LONGEST_LABEL, Variable
from ledgerfed.sdk.codebook.entries import Codebook, ColumnKind, Entry
from ledgerfed.sdk.drafting.answers import number_text, read_number
from ledgerfed.sdk.drafting.choices import Column, ColumnChoices
from ledgerfed.sdk.drafts import FieldError
from ledgerfed.tasks.statistics.plans.entries import written_column

Columns = Mapping[str, Column]


def offered_columns(codebook: Codebook | None, defined: Iterable[Column] = ()) -> dict[str, Column]:
    """Return the columns by name, in the codebook's order; derived ones come last, in the plan's order."""
    listed = () if codebook is None else codebook.listed()
    columns = {entry.name: _column_of(entry) for entry in listed}
    for column in defined:
        if column.expression:
            columns.pop(column.name, None)
        columns[column.name] = column
    return columns


def find_column(columns: Columns, name: str, *place: str) -> Column:
    """Return a chosen column; FieldError: the data set has none of this name."""
    if name not in columns:
        raise FieldError(f"This data set has no column “{name}”. Choose another.", *place)
    return columns[name]


def require_level(column: Column, level: str, *place: str) -> None:
    """Raise FieldError unless a column has a level."""
    if level not in column.levels:
        raise FieldError(f"“{column.title}” has no level “{level}”. Choose another.", *place)


def usual_event(column: Column) -> str:
    """Return the level that says yes; nothing for other words, of which the event is never guessed."""
    return column.levels[1] if no_and_yes(column.levels) == (0, 1) else ""


def write_column(column: Column, chosen: ColumnChoices, *place: str) -> dict[str, Any]:
    """Return a column's entry in a plan; FieldError: its range is missing or wrong."""
    ends = [*column.fixed_range] if column.fixed_range else []
    if column.needs_range:
        ends = _read_range(column, chosen, *place)
    entry = {
        "expression": column.expression,
        "range": ends,
        "levels": [*column.levels],
        "skewed": chosen.skewed and bool(ends),
        "date": column.kind is ColumnKind.DATE,
        "visit": chosen.visit,
        "label": column.label,
        "unit": column.unit,
    }
    return {key: value for key, value in entry.items() if value}


def read_column(variable: Variable) -> tuple[Column, ColumnChoices]:
    """Return the column and the choices for which `write_column` gives a plan's variable."""
    ends = written_column(variable).get("range")
    is_condition = variable.expression is not None and ends == [0, 1]
    is_fixed = is_condition or variable.is_date or bool(variable.levels)
    kind = ColumnKind.NUMBER if variable.is_numeric else ColumnKind.CATEGORY
    column = Column(
        name=variable.name,
        kind=ColumnKind.DATE if variable.is_date else kind,
        label=variable.label or "",
        unit=variable.measured_in or "",
        levels=variable.levels,
        expression=variable.expression or "",
        fixed_range=(ends[0], ends[1]) if ends and is_fixed else None,
    )
    low, high = map(number_text, ends) if ends and not is_fixed else ("", "")
    return column, ColumnChoices(low=low, high=high, skewed=variable.skewed, visit=variable.visit or "")


def unused_name(stem: str, columns: Columns) -> str:
    """Return a name for a derived column that no other has."""
    names = (stem if number == 1 else f"{stem}_{number}" for number in count(1))
    return next(name for name in names if name not in columns)


def plan_label(text: str) -> str:
    """Return a text as a plan takes it for a label: one line, and not too long."""
    line = " ".join("".join(letter if letter.isprintable() else " " for letter in text).split())
    return line if len(line) <= LONGEST_LABEL else line[: LONGEST_LABEL - 1] + "…"


def _column_of(entry: Entry) -> Column:
    levels = entry.levels if entry.kind is ColumnKind.CATEGORY else ()
    return Column(
        name=entry.name,
        kind=entry.kind,
        label=plan_label(entry.label),
        unit=plan_label(entry.unit),
        levels=levels[::-1] if no_and_yes(levels) == (1, 0) else levels,
    )


def _read_range(column: Column, chosen: ColumnChoices, *place: str) -> list[int | float]:
    for end, text in (("low", chosen.low), ("high", chosen.high)):
        if not text:
            raise FieldError(f"Give the range of “{column.title}”, from the study's protocol.", *place, end)
    low, high = read_number(chosen.low, *place, "low"), read_number(chosen.high, *place, "high")
    if low >= high:
        raise FieldError(f"The range of “{column.title}” must end above {chosen.low}.", *place, "high")
    return [low, high]
