"""Where a member's rows are, and what its columns mean.

Every node has a `Source`, whatever its task, so the readers of tables are imported only when one is read.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import some_of

if TYPE_CHECKING:
    from ledgerfed.data.tables.dates.timing import Timing
    from ledgerfed.data.tables.grid.series_rows import LongRows
    from ledgerfed.data.tables.layout.schema import Layout
    from ledgerfed.data.tables.table import Table


@dataclass(frozen=True, slots=True)
class Source:
    """The location of a member's rows, and the roles of its columns.

    `place` is the path of a table, or a database URL with a `query`. `target`, `time` and `series` name
    columns of the table; those that are None are found. `series` = `columns` means that each column of
    numbers is a series (`tables.layout.schema`). With `keep_unusual`, values that look like typing errors are
    used (`tables.values.outliers`). `sheet` names the sheet of a workbook. `mapping` is the path of a file
    with column settings, in place of the one beside the table. Only the rows `where` a condition holds are
    read (`tables.conditions.where`), and not the columns to `ignore`, which have commas between them. For
    the other fields, see `tables.dates.timing`.
    """

    place: str
    target: str | None = None
    time: str | None = None
    series: str | None = None
    query: str | None = None
    keep_unusual: bool = False
    freq: str | None = None
    agg: str | None = None
    timezone: str | None = None
    country: str | None = None
    sheet: str | None = None
    season: str | None = None
    mapping: str | None = None
    time_format: str | None = None
    where: str | None = None
    ignore: str | None = None

    @property
    def timing(self) -> Timing:
        """What the member says about the table's times."""
        from ledgerfed.data.tables.dates.timing import Timing

        return Timing(
            self.freq, self.agg, self.timezone, self.country, self.season, self.time_format, self.where
        )

    def read(self) -> Table:
        """Return the table; NotFoundError, InvalidValueError: there is none, or it cannot be read."""
        from ledgerfed.data.tables.dates.named_format import times_in
        from ledgerfed.data.tables.listed_series import read_listing
        from ledgerfed.data.tables.read import read_dated

        named = self.target, self.series, self.ignore
        listing = read_listing(self.mapping, self.series) if self.mapping else ()
        with times_in(self.time_format):
            table = read_dated(
                self.place,
                self.query,
                sheet=self.sheet,
                time=self.time,
                named=named,
                listing=listing,
                where=self.where,
            )
        return table.without(self.ignore)

    def rows(self, table: Table, layout: Layout, columns: Sequence[str]) -> LongRows:
        """Return the table's rows with these other columns; InvalidValueError: it has no value to use."""
        import numpy as np

        from ledgerfed.data.tables.layout.schema import long_rows

        rows = long_rows(table, layout, columns, zoned=self.timezone is not None)
        if np.isnan(rows.target).all():
            raise InvalidValueError(f"{table.place} has no value in {some_of(layout.targets)}")
        return rows

    def resolved(self) -> Source:
        """Return the source with an absolute path, of a table or of a SQLite file."""
        before, sqlite, path = self.place.rpartition("sqlite:///")
        found = replace(self, mapping=str(Path(self.mapping).resolve())) if self.mapping else self
        if not self.place or ("://" in self.place and not (sqlite and path)):
            return found
        return replace(found, place=f"{before}{sqlite}{Path(path).resolve()}")
