"""The settings that a founder's table suggests, before the founder edits them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ledgerfed.data.regression.features import suits_short_term
from ledgerfed.data.series.frequency import DAY, WEEK, YEAR, Frequency, Rule
from ledgerfed.data.tables.profile import Survey
from ledgerfed.data.tables.public_holidays import has_holidays
from ledgerfed.limits import MOST_HORIZON
from ledgerfed.membership.first_names import name_after
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.tasks.forecast.log_transform import suits_logarithm
from ledgerfed.tasks.forecast.settings import Decisions

PEOPLE: Final = ("patient", "person", "people", "subject", "participant", "resident")
"""A column that names the series holds people if its name has one of these words."""
FEWEST_PEOPLE: Final = 5
"""How many of them stand behind what a member sends."""


def decide(
    found: Survey,
    name: str | None,
    members: int,
    country: str | None = None,
    encodings: Sequence[Encoding] = (),
) -> Decisions:
    """Return what founders with such a table, and modalities with these `encodings`, would decide first.

    `country`, `yearly`, `short_term` and `last_week` are set only where they change the basis.
    """
    frequency = found.frequency
    decisions = Decisions(
        name=name or name_after(found.target),
        target=found.target,
        unit="",
        step=frequency.period,
        columns=tuple(column for column in found.known if column not in found.flags),
        flags=tuple(found.flags),
        rows=found.rows,
        horizon=horizon(frequency),
        every=DAY if frequency.within_day else frequency.period,
        members=members,
        min_series=FEWEST_PEOPLE if are_people(found) else 1,
        logarithm=suits_logarithm(found.panels),
        observed=found.observed,
        rule=frequency.rule,
        country=(country or "") if has_holidays(frequency) else "",
    )
    short_term = suits_short_term(frequency, found.rows)
    fullest = replace(
        decisions, yearly=True, short_term=short_term, last_week=True, encodings=tuple(encodings)
    )
    has_units = bool(fullest.basis().units)
    return replace(decisions, yearly=fullest.tells_variation, short_term=has_units, last_week=has_units)


def are_people(found: Survey) -> bool:
    """Return whether each series of a table seems to be a person."""
    return any(word in (found.named_in or "").lower() for word in PEOPLE)


def horizon(step: int | Frequency) -> int:
    """Return how many rows ahead people usually look: a day of short steps, a week of days, a year of months.

    It is four for other rows.
    """
    frequency = Frequency.of(step)
    if frequency.within_day:
        return min(MOST_HORIZON, DAY // frequency.period)
    span = {Rule.MONTHS: YEAR, Rule.STEPS: 0}.get(frequency.rule, WEEK)
    return max(4, span // frequency.period)
