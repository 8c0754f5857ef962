"""Joins a frame with newer rows, and with the rows to come.

Rules:
- the values of a series and time are those of the last frame that has any; within a frame all are kept, since
  they may be transactions;
- in the other columns, the last frame that says something about a series and time counts;
- times are joined on the clock of the first frame.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

import narwhals as nw
import numpy as np

from ledgerfed.data.series.zones import Zone
from ledgerfed.data.tables.dates.frame_times import FrameTimes, read_frame_times
from ledgerfed.data.tables.frame_columns import (
    Columns,
    holds_numbers,
    holds_text,
    names_in,
    numbers_in,
    opened,
    require_columns,
    require_numbers,
)
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    import pandas as pd


def joined(names: Columns, *frames: Any, zone: Zone | None = None) -> pd.DataFrame:
    """Return one frame with the series, the times and all columns of numbers or text of the frames.

    None is ignored. `zone` is the clock of times without an offset, where other frames have times with one.
    Raises:
        InvalidValueError: one is no frame, has no column of series or times, or text as target.
    """
    import pandas as pd

    tables = [opened(frame) for frame in frames if frame is not None]
    for table in tables:
        require_columns(table, id_col=names.series, time_col=names.time)
    tables = [table for table in tables if len(table)]
    if not tables:
        raise InvalidValueError("the table has no rows")
    times = _times([read_frame_times(table, names.time) for table in tables], names.time, zone)
    numeric = {n for table in tables for n in table.columns if _has_numbers(table, n)}
    rows = pd.concat([_part(table, names, numeric) for table in tables], ignore_index=True)
    key = rows.groupby([rows[names.series], times.times.astype(np.int64)], sort=False).ngroup()
    part = pd.Series(np.repeat(np.arange(len(tables)), [len(table) for table in tables]))
    valued = rows[names.target].notna() if names.target in rows else pd.Series(False, rows.index)
    newest = part.where(valued).groupby(key).transform("max")
    kept = (valued & (part == newest)) | (newest.isna() & ~key.duplicated())
    for name in rows.columns.difference([names.series, names.target]):
        said = rows[name].notna()
        own = said & kept & (part == part.where(said).groupby(key).transform("max"))
        rows[name] = rows[name].where(own & valued, rows[name].groupby(key).transform("last"))
    rows.insert(1, names.time, times.column())
    order = np.lexsort((times.times, pd.factorize(rows[names.series], sort=True)[0]))
    return rows.iloc[order[kept.to_numpy()[order]]].reset_index(drop=True)


def _has_numbers(table: nw.DataFrame[Any], name: str) -> bool:
    return holds_numbers(table, name) and table[name].null_count() < len(table)


def _part(table: nw.DataFrame[Any], names: Columns, numeric: set[str]) -> pd.DataFrame:
    """Return a frame's series, numbers and text, but no text in columns that are `numeric` elsewhere."""
    import pandas as pd

    if names.target in table.columns and table[names.target].null_count() < len(table):
        require_numbers(table, names.target)
    others = [name for name in table.columns if name not in (names.series, names.time, *names.keys)]
    numbers = {name: numbers_in(table, name) for name in others if holds_numbers(table, name)}
    worded = (name for name in others if name not in (*numeric, names.target) and holds_text(table, name))
    texts = {name: pd.Series(table[name].to_list(), dtype=object) for name in worded}
    return pd.DataFrame({names.series: names_in(table, names.series), **numbers, **texts})


def _times(parts: list[FrameTimes], name: str, zone: Zone | None) -> FrameTimes:
    first = parts[0]
    if any(part.counted != first.counted for part in parts):
        raise InvalidValueError(
            f"{name!r} counts rows in one frame and has dates in another; write them alike"
        )
    parts = [part.like(first, zone) for part in parts]
    offsets = [part.offsets for part in parts if part.offsets is not None]
    times = np.concatenate([part.times for part in parts])
    return replace(first, times=times, offsets=np.concatenate(offsets) if offsets else None)
