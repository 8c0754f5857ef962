"""How a column writes times that are periods or numbers, so that forecasts are dated in the same way."""

from __future__ import annotations

from datetime import datetime
from enum import Enum, auto


class Spelling(Enum):
    """The kinds of times. A period is held as its first day, a `COUNT` as so many seconds after 1970."""

    DATE = auto()
    ISO_WEEK = auto()
    MONTH = auto()
    QUARTER = auto()
    YEAR = auto()
    COUNT = auto()

    def of(self, time: datetime) -> str:
        """Return a time written so: 2026-01-31T14:00:00, 2026-W05, 2026-01, 2026-Q1, 2026 or 84."""
        week = time.isocalendar()
        return {
            Spelling.DATE: time.isoformat(),
            Spelling.ISO_WEEK: f"{week.year}-W{week.week:02}",
            Spelling.MONTH: f"{time.year}-{time.month:02}",
            Spelling.QUARTER: f"{time.year}-Q{(time.month + 2) // 3}",
            Spelling.YEAR: str(time.year),
            Spelling.COUNT: str(int((time.replace(tzinfo=None) - datetime(1970, 1, 1)).total_seconds())),
        }[self]
