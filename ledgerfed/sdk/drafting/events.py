"""Gives a plan the column that says whether a row has the chosen event, and reads that choice back.

A plan takes the second of two levels for the event, in all its analyses. So any other level becomes a
derived column of 0 and 1, an indicator, and two analyses can count different levels of one column.
"""

from __future__ import annotations

import re

from ledgerfed.data.tables.conditions.expressions import columns_in
from ledgerfed.data.tables.conditions.levels import no_and_yes
from ledgerfed.sdk.codebook.entries import ColumnKind
from ledgerfed.sdk.drafting.choices import Column, Condition, Event
from ledgerfed.sdk.drafting.columns import (
    Columns,
    find_column,
    plan_label,
    require_level,
    unused_name,
    usual_event,
)
from ledgerfed.sdk.drafting.conditions import IN, read_condition, write_condition
from ledgerfed.sdk.drafts import FieldError


def chosen_level(event: Event, column: Column, *place: str) -> str:
    """Return the level of a category that is the event; FieldError: none of its levels is chosen."""
    level = event.level or usual_event(column)
    if not level:
        raise FieldError(f"Choose the level of “{column.title}” that counts.", *place, "level")
    require_level(column, level, *place, "level")
    return level


def event_column(event: Event, columns: Columns, *place: str, as_number: bool = False) -> Column:
    """Return the column to name for an event; it may be a new one.

    A linear or Poisson model takes its outcome `as_number`, which of levels only no and yes can be.
    Raises:
        FieldError: the column or its level is not there.
    """
    column = find_column(columns, event.column, *place, "column")
    if column.is_number:
        return column
    level = chosen_level(event, column, *place)
    for other in columns.values():
        if indicated_event(other, columns) == Event(column.name, level):
            return other
    answers = no_and_yes(column.levels)
    is_second_of_two = column.levels[1:] == (level,)
    if is_second_of_two and (answers == (0, 1) or not (answers or as_number)):
        return column
    stem = "_".join([column.name, *re.findall("[a-z0-9]+", level.lower())])[:60]
    return Column(
        name=unused_name(stem, columns),
        kind=ColumnKind.NUMBER,
        label=plan_label(f"{column.title}: {level}"),
        expression=write_condition(Condition(column.name, IN, levels=(level,)), columns, *place),
        fixed_range=(0, 1),
    )


def read_event(name: str, columns: Columns) -> Event:
    """Return the choice for which `event_column` gives the column of this name."""
    column = columns[name]
    level = "" if column.is_number else column.levels[-1]
    return indicated_event(column, columns) or Event(name, level)


def indicated_event(column: Column, columns: Columns) -> Event | None:
    """Return the event of which a column is the indicator, if it is one."""
    if not column.expression or column.levels or len(columns_in(column.expression)) != 1:
        return None
    condition = read_condition(column.expression, columns)
    if condition.comparison == IN and len(condition.levels) == 1:
        return Event(condition.column, condition.levels[0])
    return None
