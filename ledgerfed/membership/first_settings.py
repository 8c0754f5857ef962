"""The settings that a founder's table suggests, before the founder edits them."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

from ledgerfed.membership.log_transform import suits_logarithm
from ledgerfed.membership.settings import Decisions
from ledgerfed.series.frequency import DAY, WEEK
from ledgerfed.tables.member import Source
from ledgerfed.tables.profile import Survey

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


def decide(found: Survey, name: str | None, members: int) -> Decisions:
    """Return what founders with such a table would decide first."""
    return Decisions(
        name=name or found.target,
        target=found.target,
        unit="",
        step=found.step,
        columns=tuple(column for column in found.known if column not in found.flags),
        flags=tuple(found.flags),
        rows=found.rows,
        horizon=horizon(found.step),
        every=max(DAY, found.step),
        members=members,
        min_series=FEWEST_PEOPLE if are_people(found) else 1,
        logarithm=suits_logarithm(found.panels),
        observed=found.observed,
    )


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


def horizon(step: int) -> int:
    """Return how many rows ahead people usually look: a day of short steps, a week of days, else four."""
    if step < DAY:
        return max(1, DAY // step)
    return max(4, WEEK // step)
