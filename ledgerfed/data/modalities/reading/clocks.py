"""Reads the column `ds`: dates with or without a time zone, or plain numbers such as cycles.

Dates with a time zone are instants, and become UTC. Dates without one are compared as they are written. The
two kinds are never compared with each other: an offset of an hour would let the future into a feature. A
caller that needs the calendar day asks for `local` times, as the clocks of their zone show them.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, Protocol

import numpy as np

from ledgerfed.data.modalities.encoder import Clock
from ledgerfed.data.series.arrays import ONE_SECOND, Floats
from ledgerfed.data.tables.dates.empty_dates import spells_no_date
from ledgerfed.data.tables.dates.named_format import format_advice
from ledgerfed.data.tables.dates.times import read_times
from ledgerfed.data.tables.values.labels import coded
from ledgerfed.data.tables.values.numbers import NOT_AVAILABLE, read_numbers
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    import pandas as pd

_ISO: Final = re.compile(r"\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d(?::?\d\d)?)?)?")
_ZONE: Final = re.compile(r":\d\d(?:[.,]\d+)? ?(?:[ap]m)? ?(?:Z|UTC|GMT|[+-]\d\d:?(?:\d\d)?)$", re.IGNORECASE)
_ISO_OFFSET: Final = re.compile(r"(:[\d.]+)[Z+-].*")
_MICROSECONDS: Final = 1e6


class Timed(Protocol):
    """Anything with a clock: cases, or a modality's table."""

    @property
    def clock(self) -> Clock: ...

    @property
    def zoned(self) -> bool | None: ...


@dataclass(frozen=True, slots=True, eq=False)
class Times:
    """The time of each row, NaN where it has none; `notes` say how a doubtful column was understood."""

    values: Floats
    clock: Clock
    zoned: bool | None = None
    notes: tuple[str, ...] = ()


def read_clock(column: pd.Series, place: str, *, local: bool = False) -> Times:
    """Return the times in a column; InvalidValueError, which begins with `place`: a cell is no time."""
    import pandas as pd

    if column.dtype.kind == "M":
        dates = _from_arrow(column) if isinstance(column.dtype, pd.ArrowDtype) else column
        seconds = _seconds(dates.dt.tz_localize(None) if local else dates)
        return Times(seconds, Clock.DATES, dates.dt.tz is not None)
    if column.dtype.kind == "m":
        raise InvalidValueError(f"{place} holds durations; give dates, or plain numbers such as hours")
    if column.dtype.kind in "iuf":
        values = column.to_numpy(dtype=np.float64, na_value=np.nan)
        return Times(np.where(np.isfinite(values), values, np.nan), Clock.NUMBERS)
    codes, cells = coded(column)
    filled = np.array([not (cell.lower() in NOT_AVAILABLE or spells_no_date(cell)) for cell in cells])
    first = pd.Series(codes).drop_duplicates()
    rows = dict(zip(first.tolist(), first.index.tolist(), strict=True))
    where = [f"row {rows[at] + 1}" for at in np.flatnonzero(filled)]
    read = _read(cells[filled].tolist(), where, place, local=local)
    values = np.full(len(cells), np.nan)
    values[filled] = read.values
    return Times(values[codes], read.clock, read.zoned, read.notes)


def require_same_clock(one: Timed, name: str, other: Timed, other_name: str) -> None:
    """Raise InvalidValueError if both have times, and these cannot be compared."""
    if Clock.NONE in (one.clock, other.clock):
        return
    if one.clock is not other.clock:
        raise InvalidValueError(
            f"the times of {name} are {one.clock}, those of {other_name} are {other.clock}; "
            "give both as dates, or both as numbers"
        )
    if {one.zoned, other.zoned} == {True, False}:
        aware, naive = (name, other_name) if one.zoned else (other_name, name)
        raise InvalidValueError(
            f"the times of {aware} have a time zone, those of {naive} have none; give both with a zone "
            "(2026-01-31 14:00+01:00, or tz_localize in pandas), or both without"
        )


def time_column(times: Floats, timed: Timed) -> pd.Series:
    """Return times as users write them: dates, in UTC if they had a time zone, or numbers."""
    import pandas as pd

    if timed.clock is not Clock.DATES:
        whole = np.isfinite(times).all() and (times == np.round(times)).all()
        return pd.Series(times.astype(np.int64) if whole else times)
    dates = pd.Series(np.round(times * _MICROSECONDS).astype(np.int64).astype("datetime64[us]"))
    return dates.dt.tz_localize("UTC") if timed.zoned else dates


def time_text(time: float, timed: Timed) -> str:
    """Return a time for a message."""
    return str(time_column(np.array([time]), timed)[0]).removesuffix(" 00:00:00")


def _from_arrow(dates: pd.Series) -> pd.Series:
    """Return Arrow's dates or timestamps in pandas' own type, which has all methods for times."""
    import pyarrow as pa

    return pa.array(dates).to_pandas(date_as_object=False)


def _seconds(dates: pd.Series) -> Floats:
    naive = dates if dates.dt.tz is None else dates.dt.tz_convert(None)
    is_finer = naive.dtype == "datetime64[ns]"  # numpy's own cast takes several times as long
    instants = naive.to_numpy(None if is_finer else "datetime64[us]")
    seconds = np.empty(len(instants))
    np.floor_divide(instants.view(np.int64), 1000 if is_finer else 1, out=seconds, casting="unsafe")
    seconds /= _MICROSECONDS
    seconds[np.isnat(instants)] = np.nan
    return seconds


def _read(cells: Sequence[str], where: Sequence[str], place: str, *, local: bool) -> Times:
    """Return the times of cells that differ and are not empty."""
    import pandas as pd

    if not cells:
        raise InvalidValueError(f"{place} is empty; fill in the times, or remove the column")
    if all(map(_ISO.fullmatch, cells)):  # pandas is faster, and keeps fractions of a second
        texts = [_ISO_OFFSET.sub(r"\1", cell) for cell in cells] if local else cells
        dates = pd.to_datetime(pd.Series(texts), format="ISO8601", utc=True, errors="coerce")
        if dates.notna().all():
            return Times(_seconds(dates), Clock.DATES, _is_zoned(cells, place))
    column = read_times(cells, where) or read_numbers({"": cells}, where, ",", year_first=True).get("")
    if column is None or column.doubt:
        doubt = (
            column.doubt
            if column
            else f"{where[0]}: {cells[0]!r} is no time; {format_advice(cells[0])}, or "
            "write 2026-01-31 14:00, or a number"
        )
        raise InvalidValueError(f"{place}, {doubt}")
    notes = (f"{place}: {column.note}",) if column.note else ()
    if column.values.dtype.kind != "M":
        return Times(column.values, Clock.NUMBERS, None, notes)
    times = column.values
    if local and column.offsets is not None:
        times = times + column.offsets * ONE_SECOND
    return Times(_seconds(pd.Series(times)), Clock.DATES, _is_zoned(cells, place), notes)


def _is_zoned(cells: Sequence[str], place: str) -> bool:
    examples = {_ZONE.search(cell) is not None: cell for cell in cells}
    if len(examples) > 1:
        raise InvalidValueError(
            f"{place}: {examples[True]!r} has a time zone and {examples[False]!r} has none; write all alike"
        )
    return True in examples
