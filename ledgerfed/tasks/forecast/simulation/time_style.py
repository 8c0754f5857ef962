"""Returns the times of forecasts in the type that the user's time column has.

Rules:
- datetimes keep their unit and time zone; without a zone they are wall times of the local clock;
- dates become midnights: of the column's own clock if it has only midnights, else of the local clock;
- dates, pandas periods, counted rows and Unix times stay what they are;
- text stays text, in the column's format if that is known, else in ISO 8601.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta, tzinfo
from typing import TYPE_CHECKING, Any, Final
from zoneinfo import ZoneInfo

import narwhals as nw
import numpy as np
from numpy.typing import NDArray

from ledgerfed.data.series.zones import Zone
from ledgerfed.data.tables.dates.frame_times import FrameTimes, period_frequency, read_frame_times
from ledgerfed.data.tables.dates.time_formats import formatted, is_day
from ledgerfed.data.tables.layout.keys import distinct
from ledgerfed.data.tables.values.numbers import cells_of

if TYPE_CHECKING:
    import pandas as pd

_SAMPLE: Final = 2_000


@dataclass(frozen=True, slots=True, eq=False)
class TimeStyle:
    """How a column holds times: an `example` of its cells, and how they were `read`.

    `clock` is the one on which times without an offset are; None if that is the column's own offsets, which
    `seen` has for each series. `zone` is the IANA name of the column's own time zone.
    """

    example: nw.Series[Any]
    read: FrameTimes
    clock: tzinfo | None
    seen: Mapping[str, Zone]
    zone: str | None

    @staticmethod
    def of(table: nw.DataFrame[Any], name: str, series: NDArray[np.object_], named: Zone | None) -> TimeStyle:
        """Return the style of a column, whose rows are of these `series`; `named` is the local clock."""
        read = read_frame_times(table, name)
        dated = np.flatnonzero(~np.isnat(read.times))
        own = named is None or (read.are_dates and read.tz is not None)
        clock = read.tz if own or named is None else ZoneInfo(named.name)
        seen = {} if clock or read.offsets is None else _seen(read, series, dated)
        rows = dated[np.unique(np.linspace(0, len(dated) - 1, _SAMPLE).astype(np.int64))]
        offsets = None if read.offsets is None else read.offsets[rows]
        few = FrameTimes(read.times[rows], offsets, read.counted, read.tz, read.unix)
        return TimeStyle(table[name][rows], few, clock, seen, read.zone)

    def column(self, name: str, cells: Sequence[Any], series: Sequence[str], backend: Any) -> nw.Series[Any]:
        """Return a column of the times of these `series`, which are given as `Forecast.dated` gives them."""
        import pandas as pd

        native = self.example.to_native()
        kind = self.example.dtype
        first = self.example[:1].to_list()[0]
        if self.read.counted or self.read.unix:
            numbers = list(cells) if self.read.counted else self._unix(cells, float(first))
            if not kind.is_numeric():
                return nw.new_series(name, [str(number) for number in numbers], backend=backend)
            fits = kind in (nw.Int32, nw.UInt32) and max(numbers) < 1 << 31
            return nw.new_series(
                name, numbers, kind if fits or kind == nw.Float64 else nw.Int64, backend=backend
            )
        if (frequency := period_frequency(self.example)) is not None:
            return _as_series(pd.Series(self._walls(cells).to_period(frequency)))
        if kind in (nw.Datetime, nw.Date) or isinstance(getattr(native, "dtype", None), pd.DatetimeTZDtype):
            return self._typed(name, cells, backend)
        times = self._datetimes(cells, series)
        if isinstance(first, date | np.datetime64):
            times = times if isinstance(first, datetime | np.datetime64) else [time.date() for time in times]
            return _as_series(pd.Series(times, dtype=object if kind == nw.Object else None))
        return nw.new_series(name, self._written(times), backend=backend)

    def _typed(self, name: str, cells: Sequence[Any], backend: Any) -> nw.Series[Any]:
        import pandas as pd

        native = self.example.to_native()
        kind = self.example.dtype
        times = self._walls(cells) if self.read.tz is None else self._instants(cells)
        if isinstance(native, pd.Series):
            own = times if self.read.tz is None else times.tz_convert(self.read.tz)
            return _as_series(pd.Series(own).astype(native.dtype))
        column = nw.new_series(name, times.tz_localize(None).to_numpy("datetime64[us]"), backend=backend)
        if isinstance(kind, nw.Datetime) and kind.time_zone is not None:
            column = column.dt.replace_time_zone("UTC").dt.convert_time_zone(kind.time_zone)
        return column.cast(kind)

    def _instants(self, cells: Sequence[datetime]) -> pd.DatetimeIndex:
        """Return times in UTC. Where a clock skips midnight, a day begins with its first instant."""
        times, naive = _in_utc(cells)
        local = times.tz_localize(None).tz_localize(self.clock, np.ones(len(times), bool), "shift_forward")
        return times.where(~naive, local.tz_convert(UTC))

    def _walls(self, cells: Sequence[datetime]) -> pd.DatetimeIndex:
        times, naive = _in_utc(cells)
        return times.tz_localize(None).where(naive, times.tz_convert(self.clock).tz_localize(None))

    def _unix(self, cells: Sequence[datetime], example: float) -> list[int]:
        per_second = 1000 ** round(np.log10(example / self.read.times[0].astype(np.int64)) / 3)
        seconds = self._instants(cells).tz_localize(None).to_numpy("datetime64[s]").astype(np.int64)
        return list((seconds * per_second).tolist())

    def _datetimes(self, cells: Sequence[datetime], series: Sequence[str]) -> list[Any]:
        """Return the times with offsets if the column has some, else without."""
        if self.read.offsets is None:
            return list(self._walls(cells).to_pydatetime())
        if self.clock is not None:
            return list(self._instants(cells).tz_convert(self.read.tz or self.clock).to_pydatetime())
        usual = next(iter(self.seen.values()))
        zones = (self.seen.get(name, usual) for name in series)
        return [
            cell if cell.tzinfo else _on_clock(cell, zone) for cell, zone in zip(cells, zones, strict=True)
        ]

    def _written(self, times: Sequence[datetime]) -> list[Any]:
        """Return the times as text, or as numbers such as 20260131 where the column has these."""
        codes, keys = distinct([(time.replace(tzinfo=None), time.utcoffset(), time) for time in times])
        different = [time for *_, time in keys]
        texts: list[Any] | None = formatted(different, self.example.name, cells_of(self.example.to_list()))
        if self.example.dtype.is_numeric():
            texts = [int(text) for text in texts] if texts and all(map(str.isdigit, texts)) else different
        elif texts is None:
            days = all(map(is_day, different))
            texts = [(time.date() if days else time).isoformat() for time in different]
        return [texts[code] for code in codes]


def _in_utc(cells: Sequence[datetime]) -> tuple[pd.DatetimeIndex, NDArray[np.bool_]]:
    """Return the times in UTC, with those without an offset as if they were, and which these are."""
    import pandas as pd

    naive = np.array([cell.tzinfo is None for cell in cells])
    walls = np.array(
        [cell.replace(tzinfo=None) - (cell.utcoffset() or timedelta()) for cell in cells], dtype=object
    )
    return pd.DatetimeIndex(walls, dtype="datetime64[us]").tz_localize(UTC), naive


def _on_clock(wall: datetime, zone: Zone) -> datetime:
    return zone.datetimes(zone.instants(np.array([wall], "datetime64[s]")))[0]


def _seen(read: FrameTimes, series: NDArray[np.object_], dated: NDArray[np.intp]) -> dict[str, Zone]:
    """Return the zone that the offsets of each series show."""
    import pandas as pd

    order = dated[np.argsort(read.times[dated], kind="stable")]
    offsets = (read.walls - read.times).astype(np.int64)
    places = pd.Series(order).groupby(series[order]).indices
    return {name: Zone.seen(read.times[order[own]], offsets[order[own]]) for name, own in places.items()}


def _as_series(native: Any) -> nw.Series[Any]:
    series: nw.Series[Any] = nw.from_native(native, series_only=True)
    return series
