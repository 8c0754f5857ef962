"""The columns that a study reads at a site, and how well a site's table has them."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import Final

from ledgerfed.protocol.task import STATISTICS

AN_EVENT: Final = "1 for the event, 0 for none"
A_FLAG: Final = "1 for yes, 0 for no"
IDS: Final = "patients' ids"
NUMBERS_IN: Final = "numbers in "
TIMES: Final = "ds"
"""The name of the times in each table of a risk study."""
_RANGE: Final = re.compile(r"(?P<low>-?\d[\d.e+-]*) to (?P<high>-?\d[\d.e+-]*)(?: (?P<unit>.+))?")


@dataclass(frozen=True, slots=True)
class WantedColumn:
    """A column by the study's `name`, of the `table` under which column settings stand.

    `expects` says in words which values it may have. `levels` are a category's; other columns have a unit.
    Pages call it by its `label`, if the study gives one. `event` is the level of a risk study's outcome that
    counts as 1, if the study names it.
    """

    table: str
    name: str
    expects: str = ""
    levels: tuple[str, ...] = ()
    label: str = field(default="", compare=False)
    event: str = ""

    @property
    def is_event(self) -> bool:
        """Whether it is the outcome of a risk study."""
        return self.expects == AN_EVENT or bool(self.event)

    @property
    def is_unnamed_event(self) -> bool:
        """Whether it is an outcome of which the study says no more than that some code is the event."""
        return self.is_event and (not self.event or (self.event.isdecimal() and self.label == self.name))

    @property
    def is_required(self) -> bool:
        """Whether no site can take part without it; a risk model does without a predictor."""
        return self.table == STATISTICS or self.is_event or self.name == TIMES

    @property
    def unit(self) -> str:
        """What follows the range that it `expects`, such as "years" in "18 to 100 years"; or nothing."""
        if self.expects.startswith(NUMBERS_IN) and not self.levels:
            return self.expects.removeprefix(NUMBERS_IN)
        match = None if self.levels else _RANGE.fullmatch(self.expects)
        return (match["unit"] or "") if match else ""

    @property
    def bounds(self) -> tuple[float, float] | None:
        """The ends of the range that it `expects`, to six digits; None if it has none."""
        match = None if self.levels else _RANGE.fullmatch(self.expects)
        return (float(match["low"]), float(match["high"])) if match else None

    @property
    def choices(self) -> tuple[str, ...]:
        """The values that a site's levels may be read as; none if it holds measurements."""
        if self.levels:
            return self.levels
        is_binary = self.is_event or self.expects == A_FLAG or self.bounds == (0, 1)
        return ("0", "1") if is_binary else ()


@dataclass(frozen=True, slots=True)
class ColumnCount:
    """Of a column's `rows`, so many are `missing`, and so many `outside` its range or levels.

    A `problem` keeps it from being read, and a `doubt` does not. `quartiles` are the least number, the three
    quartiles and the largest number, in the study's unit. `levels` are each level with its rows. These may
    all show a patient's value, so they are for custodians. `label` and `heading` are the site's own, and
    `unit` is the study's.
    """

    table: str
    name: str
    rows: int = 0
    missing: int = 0
    outside: int = 0
    problem: str | None = None
    quartiles: tuple[float, ...] = ()
    levels: tuple[tuple[str, int], ...] = ()
    doubt: str | None = None
    label: str = field(default="", compare=False)
    heading: str = field(default="", compare=False)
    unit: str = field(default="", compare=False)
