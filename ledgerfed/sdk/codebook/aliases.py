"""How a column was read for a study that has another name, other levels or another unit for it.

Rules:
- an alias holds only for the unit or the levels that it was made for;
- where no plan names a unit, a conversion holds only for the same range;
- a conversion whose study is not known holds for no study that says what it expects.
"""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.membership.wanted_columns import WantedColumn
from ledgerfed.sdk.mappings import MappedColumn


@dataclass(frozen=True, slots=True)
class Alias:
    """The column was `mapped` so, and signed for each of the studies' columns that it is `made_for`."""

    mapped: MappedColumn
    made_for: tuple[WantedColumn, ...] = ()

    def is_named_as(self, column: WantedColumn | MappedColumn) -> bool:
        """Return whether it has the name of a study's column."""
        return (self.mapped.table, self.mapped.name) == (column.table, column.name)

    def other_use(self, wanted: WantedColumn) -> str | None:
        """Return in words what it was made for; None if it holds for this column too."""
        if not self.made_for and self.mapped.converts and wanted.expects:
            return "a unit that is not known"
        return next((earlier.expects for earlier in self.made_for if not self._holds(earlier, wanted)), None)

    def _holds(self, earlier: WantedColumn, wanted: WantedColumn) -> bool:
        is_as_written = not self.mapped.codes and not self.mapped.converts
        if earlier.levels and wanted.levels:
            return is_as_written or {*earlier.levels} == {*wanted.levels}
        if earlier.unit or wanted.unit:
            return earlier.unit == wanted.unit
        return is_as_written or earlier.expects == wanted.expects
