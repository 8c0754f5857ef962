"""The columns that a study reads at a site, and how well a site's table has them.

Internal: it may change in any release.
"""

from __future__ import annotations

import re
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class WantedColumn:
    """A column by the study's `name`, of the `table` under which column settings stand.

    `expects` says in words which values it may have. `levels` are a category's; other columns have a unit.
    """

    table: str
    name: str
    expects: str = ""
    levels: tuple[str, ...] = ()

    @property
    def unit(self) -> str:
        """What follows the range that it `expects`, such as "years" in "18 to 100 years"; or nothing."""
        match = re.fullmatch(r"\S+ to \S+ (.+)", self.expects)
        return match[1] if match and not self.levels else ""


@dataclass(frozen=True, slots=True)
class ColumnCount:
    """Of a column's `rows`, so many are `missing`, and so many `outside` its range or levels.

    A `problem` keeps it from being read. It may quote a value, so it is for custodians.
    """

    table: str
    name: str
    rows: int = 0
    missing: int = 0
    outside: int = 0
    problem: str | None = None
