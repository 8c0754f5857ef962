"""Frequencies as seconds between rows, and the seasons that they have."""

from __future__ import annotations

from typing import Final

HOUR: Final = 3_600
DAY: Final = 86_400
WEEK: Final = 7 * DAY


def season(step: int) -> int:
    """Return the number of rows in a season: a day, else a week, else 1."""
    for cycle in (DAY, WEEK):
        if step < cycle and cycle % step == 0:
            return cycle // step
    return 1


def cycles(step: int) -> tuple[int, ...]:
    """Return the number of rows in a day and in a week, leaving out what the step does not divide."""
    return tuple(cycle // step for cycle in (DAY, WEEK) if step < cycle and cycle % step == 0)
