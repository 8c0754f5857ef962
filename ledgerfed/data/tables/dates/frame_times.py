"""Reads the time column of a pandas, polars or pyarrow frame.

Rules:
- datetimes, dates and pandas periods are times as they are; a period is its first day or second;
- text and numbers are read like the cells of a file (`tables.dates.time_columns`);
- a time with a zone or an offset is held as its instant and its offset. So is a Unix time, which is in UTC;
- fractions of a second are dropped; a few rows may lack a time, and a note names them.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, tzinfo
from typing import TYPE_CHECKING, Any, Final

import narwhals as nw
import numpy as np

from ledgerfed.data.series.arrays import ONE_SECOND, Integers, Times
from ledgerfed.data.series.zones import Zone
from ledgerfed.data.tables.dates.named_format import IsoTime, times_in
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.time_columns import NAMED, left_out, require_iso_cells, times_of
from ledgerfed.data.tables.grid.local_clock import are_midnights
from ledgerfed.data.tables.layout.keys import distinct
from ledgerfed.data.tables.values.numbers import cells_of
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    import pandas as pd

_OFFSET: Final = re.compile(r"[+-]\d\d:\d\d$")
_MIDNIGHT: Final = re.compile(r"00:00 ?(?:Z|([+-])(\d\d):?(\d\d)?)$")


@dataclass(frozen=True, slots=True, eq=False)
class FrameTimes:
    """A frame's `times`, NaT where a row has none; `offsets`, `counted` and `zone` are as in `LongRows`.

    `tz` is the column's own time zone as pandas takes it, and `unix` says that its cells are Unix times.
    """

    times: Times
    offsets: Integers | None = None
    counted: bool = False
    tz: tzinfo | None = None
    unix: bool = False
    notes: tuple[str, ...] = ()

    @property
    def zone(self) -> str | None:
        """The IANA name of the column's time zone, be that of zoneinfo, pytz or dateutil."""
        path = str(getattr(self.tz, "_filename", "")).rpartition("zoneinfo/")[2]
        name = getattr(self.tz, "key", None) or getattr(self.tz, "zone", None) or path
        name = "UTC" if self.tz is UTC else name
        try:
            return Zone.named(name).name if name else None
        except InvalidValueError:
            return None

    @property
    def walls(self) -> Times:
        """The times as they were written, without their offsets."""
        return self.times if self.offsets is None else np.asarray(self.times + self.offsets * ONE_SECOND)

    @property
    def are_dates(self) -> bool:
        """Whether all times were written as midnights."""
        return are_midnights(self.walls[~np.isnat(self.times)])

    def like(self, other: FrameTimes, named: Zone | None) -> FrameTimes:
        """Return the times with offsets if the `other` have some, else without; `named` is the clock."""
        if (self.offsets is None) == (other.offsets is None):
            return self
        if other.offsets is None:
            walls = self.walls if self.are_dates else named.walls(self.times) if named else self.times
            return FrameTimes(walls)
        own = Zone(other.zone or "", offsets=(int(other.offsets[other.times.astype(np.int64).argmax()]),))
        instants = (own if named is None or other.are_dates else named).instants(self.times)
        return FrameTimes(instants, _ahead(self.times, instants))

    def column(self) -> pd.Series:
        """Return a pandas column from which the same times are read."""
        import pandas as pd

        missing = np.isnat(self.times)
        if self.counted:
            return pd.Series(pd.arrays.IntegerArray(self.times.astype(np.int64), missing))
        times = pd.Series(self.times)
        if self.offsets is None:
            return times
        if self.tz is not None:
            return times.dt.tz_localize(UTC).dt.tz_convert(self.tz)
        offsets, places = np.unique(self.offsets, return_inverse=True)
        texts = [
            f"{'-' if s < 0 else '+'}{abs(s) // 3600:02}:{abs(s) // 60 % 60:02}" for s in offsets.tolist()
        ]
        return pd.Series(np.char.add(self.walls.astype(str), np.array(texts)[places])).mask(missing)


def read_frame_times(table: nw.DataFrame[Any], name: str) -> FrameTimes:
    """Return the times in a column; InvalidValueError: it holds none, or too many rows lack one."""
    column = table[name]
    frame_times = _typed(column)
    if frame_times is None:
        cells = column.to_list()
        frame_times = _objects(cells)
        if frame_times is None:
            return _written(name, cells)
    missing = np.flatnonzero(np.isnat(frame_times.times))
    if not missing.size:
        return frame_times
    rows = ", ".join(str(row + 1) for row in missing[:NAMED])
    if len(missing) > NAMED:
        rows += ", …"
    said = (
        f"row {rows} has no time in {name!r}"
        if len(missing) == 1
        else f"rows {rows} have no time in {name!r}"
    )
    if len(missing) > max(2, len(table) // 20) or 2 * len(missing) >= len(table):
        raise InvalidValueError(f"{said}; fill in the times, or remove these {len(missing):,} rows")
    return replace(frame_times, notes=(f"left out: {said}",))


def with_named_times(table: nw.DataFrame[Any], name: str, time_format: str | None) -> nw.DataFrame[Any]:
    """Return a frame with datetimes for the times in a format, or ISO 8601 text if they have offsets.

    InvalidValueError: a cell does not have the format.
    """
    if time_format is None or name not in table.columns or _typed(table[name]) is not None:
        return table
    with times_in(time_format):
        cells = require_iso_cells(cells_of(table[name].to_list()), f"the column {name!r}")
    are_naive = all(isinstance(cell, IsoTime) and not _OFFSET.search(cell) for cell in cells if cell)
    times = np.array(cells, "datetime64[us]") if are_naive else [*map(str, cells)]
    return table.with_columns(nw.new_series(name, times, backend=nw.get_native_namespace(table)))


def period_frequency(column: nw.Series[Any]) -> Any:
    """Return the frequency of a column of pandas periods; None for any other."""
    return getattr(getattr(column.to_native(), "dtype", None), "freq", None)


def _typed(column: nw.Series[Any]) -> FrameTimes | None:
    """Return the times in a column of datetimes, dates or periods; None for any other."""
    import pandas as pd

    native, kind = column.to_native(), column.dtype
    if period_frequency(column) is not None:
        return FrameTimes(native.dt.start_time.to_numpy("datetime64[s]"))
    if isinstance(getattr(native, "dtype", None), pd.DatetimeTZDtype):
        return _aware(pd.DatetimeIndex(native))
    if kind not in (nw.Datetime, nw.Date):
        return None
    zone = kind.time_zone if isinstance(kind, nw.Datetime) else None
    times = pd.to_datetime(column.to_numpy(), utc=True)
    return _aware(times.tz_convert(zone)) if zone else FrameTimes(times.tz_convert(None).to_numpy("M8[s]"))


def _aware(times: pd.DatetimeIndex) -> FrameTimes:
    instants = times.tz_convert(None).to_numpy("datetime64[s]")
    walls = times.tz_localize(None).to_numpy("datetime64[s]")
    return FrameTimes(instants, _ahead(walls, instants), tz=times.tz)


def _ahead(walls: Times, instants: Times) -> Integers:
    return np.where(np.isnat(instants), 0, (walls - instants).astype(np.int64))


def _objects(cells: Sequence[Any]) -> FrameTimes | None:
    """Return the times in cells that are Python's dates and datetimes, or missing; None for other cells."""
    import pandas as pd

    if not all(isinstance(cell, date | np.datetime64) or pd.isna(cell) is True for cell in cells):
        return None
    zones = [cell.tzinfo for cell in cells if isinstance(cell, datetime) and cell is not pd.NaT]
    if any(zones) and not all(zones):
        raise InvalidValueError("some times have a time zone and others none; give all with one, or none")
    times = pd.to_datetime(pd.Index(cells, dtype=object), utc=True)
    instants = times.tz_convert(None).to_numpy("datetime64[s]")
    if not any(zones):
        return FrameTimes(instants)
    if all(zone == zones[0] for zone in zones):
        return _aware(times.tz_convert(zones[0]))
    offsets = [0 if pd.isna(cell) else int(cell.utcoffset().total_seconds()) for cell in cells]
    return FrameTimes(instants, np.array(offsets))


def _written(name: str, cells: Sequence[object]) -> FrameTimes:
    column = times_of(name, cells)
    if column.doubt is not None:
        raise InvalidValueError(f"the column {name!r} holds no times that can be read: {column.doubt}")
    notes = tuple(f"{name!r}: {note}" for note in (column.note, left_out(column)) if note)
    if column.utc and column.offsets is None:
        return FrameTimes(column.values, np.zeros(len(cells), np.int64), tz=UTC, unix=True, notes=notes)
    if column.offsets is None and (offsets := _offsets_of_dates(column.cells)) is not None:
        return FrameTimes(column.values - offsets.astype("timedelta64[s]"), offsets, notes=notes)
    return FrameTimes(column.values, column.offsets, column.spelling is Spelling.COUNT, notes=notes)


def _offsets_of_dates(cells: Sequence[str]) -> Integers | None:
    """Return the offsets of midnights that all have one; files read these as dates, but they come back so."""
    if not _MIDNIGHT.search(cells[0]):
        return None
    codes, texts = distinct(cells)
    found = [match for match in map(_MIDNIGHT.search, texts) if match]
    seconds = [int(f"{m[1] or '+'}1") * (3600 * int(m[2] or 0) + 60 * int(m[3] or 0)) for m in found]
    return np.array(seconds)[codes] if len(found) == len(texts) else None
