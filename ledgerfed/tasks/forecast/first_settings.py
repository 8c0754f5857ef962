"""The settings that a founder's table suggests, before the founder edits them."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from ledgerfed.limits import MOST_HORIZON
from ledgerfed.membership.settings import LONGEST, Decisions
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.series.frequency import DAY, WEEK, YEAR, Frequency, Rule
from ledgerfed.tables.member import Source
from ledgerfed.tables.profile import Survey
from ledgerfed.tables.public_holidays import has_holidays
from ledgerfed.tasks.forecast.log_transform import suits_logarithm

PEOPLE: Final = ("patient", "person", "people", "subject", "participant", "resident")
"""A column that names the series holds people if its name has one of these words."""
FEWEST_PEOPLE: Final = 5
"""How many of them stand behind what a member sends."""
COMMON: Final = frozenset(
    (
        *("data", "table", "values", "export", "series", "history", "daily", "daten", "tabelle", "werte"),
        *("downloads", "documents", "dokumente", "desktop", "home", "root", "tmp", "ledgerfed"),
    )
)
"""Words in the names of files and folders that say nothing about whose they are."""


def decide(
    found: Survey,
    name: str | None,
    members: int,
    country: str | None = None,
    encodings: Sequence[Encoding] = (),
) -> Decisions:
    """Return what founders with such a table, and modalities with these `encodings`, would decide first.

    `country` and `yearly` are set only where they change the basis.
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
    yearly = replace(decisions, yearly=True, encodings=tuple(encodings)).tells_variation
    return replace(decisions, yearly=yearly)


def name_after(target: str) -> str:
    """Return a name for the federation: the target's in one line, cut to the length that a name may have."""
    line = " ".join("".join(sign if sign.isprintable() else " " for sign in target).split()) or "federation"
    return line if len(line) <= LONGEST["name"] else f"{line[: LONGEST['name'] - 1].rstrip()}…"


def are_people(found: Survey) -> bool:
    """Return whether each series of a table seems to be a person."""
    return any(word in (found.named_in or "").lower() for word in PEOPLE)


def own_name(source: Source, target: str) -> str:
    """Return a name for the founder: its file's, or its folder's where the file's only says what it holds."""
    if "://" in source.place:
        return "founder"
    place = Path(source.place).resolve()
    names = (place.stem, place.parent.name)
    return next((name for name in names if _words(name) - _words(target) - COMMON), place.stem)


def _words(text: str) -> set[str]:
    return set(re.findall(r"[^\W\d_]+", text.casefold()))


def horizon(step: int | Frequency) -> int:
    """Return how many rows ahead people usually look: a day of short steps, a week of days, a year of months.

    It is four for other rows.
    """
    frequency = Frequency.of(step)
    if frequency.within_day:
        return min(MOST_HORIZON, DAY // frequency.period)
    span = {Rule.MONTHS: YEAR, Rule.STEPS: 0}.get(frequency.rule, WEEK)
    return max(4, span // frequency.period)
