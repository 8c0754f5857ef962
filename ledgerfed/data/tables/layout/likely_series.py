"""Guesses how a table could be read as series, where `tables.layout.schema` finds that ambiguous.

Rules:
- rows are in order if most columns resemble their previous row, as measurements in time do;
- the likeliest target is a column with a heading such as `sales`, and then one with many different values.

These are for questions to the user. Nothing here changes a table.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.dates.time_names import role_of
from ledgerfed.data.tables.layout.headings import has_word, is_called
from ledgerfed.data.tables.layout.schema import measures
from ledgerfed.data.tables.layout.series_keys import groups_of
from ledgerfed.data.tables.table import Kind, Table

_AMOUNTS: Final = (
    r"sales|revenue|total|amount|quantity|qty|count|cnt|cases|deaths|visits|orders|consumption|usage|kwh|"
    r"riders|ridership|passengers|umsatz|menge|verbrauch"
)
_TARGETS: Final = rf"y|target|value|demand|load|close|{_AMOUNTS}"
_OWNERS: Final = (
    r"id|site|store|shop|branch|station|hospital|plant|machine|device|unit|sensor|firm|city|state|country|"
    r"region|subject|patient"
)
_CODES: Final = r"id|code|no|nr|zip|fips|lat|latitude|lon|long|longitude"
_NUMBERINGS: Final = r"(\w+ )?id|(transaction|invoice|order|receipt|ticket|case|visit) ?(id|no|nr|number)?"
_QUANTITIES: Final = (
    *(r"temp\w*", r"humid\w*|rh", r"precip\w*|rain\w*", r"wind\w*", r"pressure", r"volt\w*", r"vibration"),
    *(r"price|cost", r"revenue|profit", r"quantity|volume", r"power|energy|kwh?|consum\w*|usage|demand|load"),
    *(r"open", r"close", r"light", r"sound"),
)
_UNIT: Final = re.compile(r"[(\[]\s*([^\d()\[\]]{1,8}?)\s*[)\]]\s*$")
_TIME_OF_DAY: Final = re.compile(r"\D*(?:[0-2]?\d[:h][0-5]\d|\d\d? ?(?:[ap]m|Uhr)\b).*", re.IGNORECASE)
_HOUR: Final = re.compile(r"(?:h|he|hr|hour|hora|heure|stunde)?[ _]?(\d\d?) ?h?", re.IGNORECASE)
_WEEKDAYS: Final = r"(mon|tues?|wed|wednes|thu|thurs?|fri|sat|satur|sun)(day)?|mo|di|mi|do|fr|sa|so"
_MANY_VALUES: Final = 10
_IN_ORDER: Final = 0.3
"""The correlation of neighbouring rows from which they are taken for a series."""


def is_in_order(table: Table) -> bool:
    """Return whether most columns of numbers resemble their previous row."""
    numbers = [table.columns[name].values for name in likely_targets(table, ())]
    return 2 * sum(map(follows_itself, numbers)) > len(numbers)


def likely_targets(table: Table, taken: Collection[str]) -> list[str]:
    """Return the columns that could be forecast, the likeliest first."""

    def doubts(name: str) -> tuple[bool, ...]:
        column = table.columns[name]
        known = column.values[~np.isnan(column.values)]
        return (
            is_numbering(name),
            has_word(name, _CODES) or is_called(name, _OWNERS) or role_of(name) is not None,
            column.doubt is not None or 2 * len(known) < len(table),
            len(np.unique(known)) <= _MANY_VALUES,
            not names_a_target(name),
        )

    free = [name for name, column in table.columns.items() if name not in taken and not column.empty]
    return sorted(measures(table, free), key=doubts)


def likely_groups(table: Table, taken: Collection[str]) -> list[str]:
    """Return the columns that could name the series of rows that are aggregated, the likeliest first."""
    groups = groups_of(table, [name for name in table.columns if name not in taken and not role_of(name)])
    owners = [name for name in groups if has_word(name, _OWNERS)]
    return owners or [name for name in groups if table.columns[name].kind is Kind.TEXT]


def names_a_target(heading: str) -> bool:
    """Return whether a heading names something that is commonly forecast."""
    return has_word(heading, _TARGETS) and not has_word(heading, "days?|hours?|period")


def is_amount(heading: str) -> bool:
    """Return whether a heading names something that adds up over time."""
    return has_word(heading, _AMOUNTS)


def measure_different_things(headings: Collection[str]) -> bool:
    """Return whether the headings have different units in brackets, or name different quantities."""
    units = {unit.lower() for heading in headings for unit in _UNIT.findall(heading)}
    quantities = {
        next((words for words in _QUANTITIES if has_word(heading, words)), None) for heading in headings
    }
    return len(units) > 1 or len(quantities - {None}) > 1


def are_parts_of_period(headings: Sequence[str]) -> bool:
    """Return whether the headings are times of day, the 24 hours by their numbers, or the days of a week."""
    if len(headings) > 2 and all(map(_TIME_OF_DAY.fullmatch, headings)):
        return True
    hours = [int(match[1]) for match in map(_HOUR.fullmatch, headings) if match]
    is_week = len(headings) >= 5 and all(is_called(heading, _WEEKDAYS) for heading in headings)
    return is_week or hours in ([*range(24)], [*range(1, 25)], [*range(1, 26)])


def is_numbering(heading: str) -> bool:
    """Return whether a heading names the number of a receipt or a record, whose sum means nothing."""
    return is_called(heading, _NUMBERINGS)


def follows_itself(values: Floats) -> bool:
    """Return whether values resemble the one before them, as those of a series do."""
    known = values[np.isfinite(values)]
    if len(known) <= _MANY_VALUES:
        return False
    centred = known - known.mean()
    return bool(centred[1:] @ centred[:-1] > _IN_ORDER * (centred @ centred))
