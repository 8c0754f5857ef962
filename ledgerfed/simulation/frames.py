"""Returns tables of the kind that the user gave: pandas, polars or pyarrow, with the same column types."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import narwhals as nw

from ledgerfed.tables.dataframe import Columns, opened


@dataclass(frozen=True, slots=True)
class Frames:
    """Makes frames with the same types as the user's, so that their rows can be joined."""

    names: Columns
    backend: Any
    series_type: Any
    time_type: Any

    @staticmethod
    def like(frame: Any, names: Columns) -> Frames:
        """Return a `Frames` that makes frames like this one."""
        table = opened(frame)
        series, time = table[names.series].dtype, table[names.time].dtype
        return Frames(names, nw.get_native_namespace(frame), series, time)

    @property
    def zone(self) -> str | None:
        """The time zone of the user's times, if they have one."""
        return self.time_type.time_zone if isinstance(self.time_type, nw.Datetime) else None

    def series(self, frame: Any) -> list[Any]:
        """Return the names of the series in a frame."""
        return list(opened(frame)[self.names.series].unique().to_list())

    def others(self, frame: Any) -> set[str]:
        """Return the names of the columns besides series, time and target."""
        names = opened(frame).columns
        return set(names) - {self.names.series, self.names.time, self.names.target}

    def made(self, columns: Mapping[str, Sequence[Any]]) -> Any:
        """Return a frame of these columns, in which series are text and times `datetime`s in UTC."""
        table = nw.from_dict(columns, backend=self.backend)
        if not len(table):
            return table.to_native()
        if self.names.series in columns and (
            self.series_type.is_numeric() or self.series_type == nw.Categorical
        ):
            table = table.with_columns(nw.col(self.names.series).cast(self.series_type))
        times = [name for name in (self.names.time, "cutoff") if name in columns]
        return table.with_columns(*(self._time(nw.col(name)) for name in times)).to_native()

    def _time(self, column: nw.Expr) -> nw.Expr:
        kind = self.time_type
        if isinstance(kind, nw.Datetime) and kind.time_zone is not None:
            column = column.dt.replace_time_zone("UTC").dt.convert_time_zone(kind.time_zone)
        return column.cast(kind) if kind in (nw.Date, nw.Datetime) else column
