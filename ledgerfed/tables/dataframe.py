"""Reads a simulation's panels from a pandas, polars or pyarrow frame with one row per series and time.

    unique_id  ds          y     holiday
    north      2026-01-01  41.5  1
    north      2026-01-02        0         <- to be forecast: the holiday is known, the target is not

Rules:
- the grid and the covariates are derived from the rows, and `tables.panels` makes the panels with them;
- `tables.series_rows` has the rules for times and missing values;
- another column of numbers is known ahead if a series has it for most of the rows to be forecast, and each
  beside most of its values; one of text that is mostly empty, such as the names of holidays, if it says
  something there: it counts as 1 where it does;
- any other column of numbers that varies may be an observed covariate, which `exchange.screening` decides.
  The rest are left out, and `SeriesTable.notes` says so;
- a column that is known ahead may lack values for some rows to be forecast: `exchange.future_covariates`
  fills them in.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import astuple, dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

import narwhals as nw
import numpy as np

from ledgerfed.errors import InvalidValueError
from ledgerfed.series.arrays import Floats, Times
from ledgerfed.series.frequency import Frequency
from ledgerfed.series.panel import Panel
from ledgerfed.tables.holidays import are_marks, counted, is_flag, marks, tells_of_holidays
from ledgerfed.tables.panels import KNOWN as KNOWN
from ledgerfed.tables.panels import Covariate, Grid, all_covariates, to_panels
from ledgerfed.tables.series_rows import (
    LongRows,
    SeriesRows,
    common_step,
    require_one_step,
    step_in_words,
    two_values,
)
from ledgerfed.tables.timing import Timing

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, slots=True)
class Columns:
    """The names of the columns that say which series a row is of, when, and how much."""

    series: str = "unique_id"
    time: str = "ds"
    target: str = "y"


@dataclass(frozen=True, slots=True, eq=False)
class SeriesTable:
    """The series of a frame as panels, by name; the last rows of each are to be forecast.

    `step` is in seconds; `known` are the columns that are known ahead, `flags` those of them that hold only 0
    and 1; `notes` say what was used and what was not. `doubts` are the notes on values that were left out as
    probable errors; `newest` is the time of the table's newest value, including such ones. `past` are the
    columns that the panels have as observed covariates.
    """

    panels: tuple[Panel, ...]
    step: int
    known: tuple[str, ...]
    flags: frozenset[str]
    notes: tuple[str, ...]
    newest: np.datetime64
    doubts: tuple[str, ...]
    past: tuple[str, ...] = ()

    @property
    def frequency(self) -> Frequency:
        """The calendar rule of all series."""
        return self.panels[0].frequency


def read_series(
    frame: Any,
    horizon: int,
    names: Columns = Columns(),
    known: Collection[str] | None = None,
    *,
    keep_unusual: bool = False,
    ignore: Collection[str] = (),
    timing: Timing = Timing(),
) -> SeriesTable:
    """Return the series of a pandas, polars or pyarrow frame, each with `horizon` rows to be forecast.

    `known` names the columns that are known ahead; by default those filled in for most rows to be forecast.
    The columns in `ignore` are not read. Values that look like a slip are left out, unless `keep_unusual`
    says that they are right (`tables.outliers`).

    Raises:
        InvalidValueError: no data frame, a column is missing, or times are unreadable, repeated or off the
            grid; the message names the series and the value.
    """
    table = opened(frame)
    _require_columns(table, id_col=names.series, time_col=names.time, target_col=names.target)
    if not len(table):
        raise InvalidValueError("the table has no rows")
    _require_numbers(table, names.target)
    ids = [str(value) for value in table[names.series].to_list()]
    others = [name for name in table.columns if name not in (*astuple(names), *ignore)]
    numbers = {name: _numbers(table, name) for name in others if _is_number(table[name].dtype)}
    kinds = (nw.String, nw.Object, nw.Categorical)
    texts = {name: marks(table[name].to_list()) for name in others if table[name].dtype in kinds}
    numbers |= {name: said for name, said in texts.items() if name in (known or ()) or are_marks(said)}
    found = to_panels(
        LongRows(ids, _times(table, names.time), _numbers(table, names.target), numbers),
        partial(_derived_grid, names.target, horizon),
        partial(_covariates, known, texts),
        keep_unusual=keep_unusual,
    )
    step, used = found.grid.step, tuple(c.column for c in found.covariates if c.known_ahead)
    past = tuple(c.column for c in found.covariates if not c.known_ahead)
    idle = [name for name in others if name not in (*used, *past)]
    static = [name for name in idle if _is_static(table, names.series, name)]
    flags = frozenset(name for name in used if is_flag(numbers[name]))
    notes = (
        *_notes(found.series, len(ids), step, used, [n for n in idle if n not in static], names.target),
        *([of_no_use(", ".join(static))] if static else []),
        *(counted(name) for name in used if name in texts),
        *found.closed,
        *found.doubts,
    )
    return SeriesTable(found.panels, step, used, flags, notes, found.newest, found.doubts, past)


def of_no_use(static: str) -> str:
    """Return a sentence on why static attributes are not used."""
    return (
        f"not used: {static}. Static attributes cannot help: each series is standardised by its own mean and "
        "spread, and gets coefficients of its own"
    )


def _is_static(table: nw.DataFrame[Any], series: str, name: str) -> bool:
    """Return whether a column has one value in each series, and not the same in all."""
    cells = table[name].to_list()
    pairs = {(one, str(cell)) for one, cell in zip(table[series].to_list(), cells, strict=True)}
    return len(pairs) == table[series].n_unique() and len({cell for _, cell in pairs}) > 1


def joined(names: Columns, *frames: Any) -> pd.DataFrame:
    """Return one frame with a row for each series and time, and all columns of numbers of the frames.

    If several frames have a value, the last one counts. None is ignored.
    Raises:
        InvalidValueError: one is no frame, has no column of series or times, text as target, or two rows for
            the same time.
    """
    import pandas as pd

    key, parts = [names.series, names.time], []
    for table in (opened(frame) for frame in frames if frame is not None):
        _require_columns(table, id_col=names.series, time_col=names.time)
        if names.target in table.columns and table[names.target].null_count() < len(table):
            _require_numbers(table, names.target)
        numbers = [name for name in table.columns if name not in key and _is_number(table[name].dtype)]
        ids = [str(value) for value in table[names.series].to_list()]
        part = pd.DataFrame({names.series: ids, names.time: _times(table, names.time)})
        parts.append(part.assign(**{name: _numbers(table, name) for name in numbers}))
        if names.target in numbers:
            valued = parts[-1].dropna(subset=names.target)
            twice = valued[valued.duplicated(key)]
            if len(twice):
                name, time = twice[key].iloc[0]
                raise InvalidValueError(two_values(name, np.datetime64(time, "s")))
    return pd.concat(parts).groupby(key, as_index=False).last()


def _derived_grid(target: str, horizon: int, series: Sequence[SeriesRows]) -> Grid:
    """Return the grid with the commonest step. Each series is a member: it needs a value, and that step."""
    empty = next((rows.name for rows in series if not rows.values), None)
    if empty is not None:
        raise InvalidValueError(f"{empty!r} has no value at all; leave it out")
    step = common_step(series)
    require_one_step(series, step)
    return Grid(step, target, horizon=horizon)


def _covariates(
    known: Collection[str] | None,
    texts: Collection[str],
    series: Sequence[SeriesRows],
    grid: Grid,
    newest: np.datetime64,
) -> list[Covariate]:
    """Return the future covariates, by default all that can be, and the observed ones.

    `texts` were read from text.
    """
    columns = series[0].columns
    if known is None:
        ahead = newest + grid.step * np.arange(1, grid.horizon + 1)
        known = [name for name in columns if _is_known(series, name, ahead, newest, name in texts)]
    return all_covariates(series, known, texts)


def _is_known(
    series: Sequence[SeriesRows], name: str, ahead: Times, newest: np.datetime64, text: bool
) -> bool:
    """Return whether a column can be used: some series has it for most rows to come, and all in most before.

    One of text must not be silent about what comes, either.
    """
    later = (rows.ahead(name) for rows in series)
    told = not text or tells_of_holidays(name) or any(values[times > newest].any() for times, values in later)
    if not told or not all(rows.mostly_has(name) for rows in series):
        return False
    return any(_mostly_tells(rows, name, ahead) for rows in series)


def _mostly_tells(rows: SeriesRows, name: str, ahead: Times) -> bool:
    """Return whether a column is filled in for most times to be forecast.

    Weekdays on which the series never has a value are left out.
    """
    times, values = rows.ahead(name)
    wanted = ahead[rows.open_on(ahead)]
    return 2 * int(np.isin(wanted, times[~np.isnan(values)]).sum()) > len(wanted)


def opened(frame: Any) -> nw.DataFrame[Any]:
    """Return a pandas, polars or pyarrow frame with text as column names, as pandas may have numbers there.

    Raises:
        InvalidValueError: it is no such frame.
    """
    try:
        found: nw.DataFrame[Any] = nw.from_native(frame, eager_only=True)
        return found.rename({name: str(name) for name in found.columns})
    except TypeError as error:
        raise InvalidValueError(
            f"a table is a pandas, polars or pyarrow frame, got {type(frame).__name__}"
        ) from error


def _require_columns(table: nw.DataFrame[Any], **columns: str) -> None:
    """Raise InvalidValueError if a column is missing; `columns` has their names by the option for each."""
    for option, name in columns.items():
        if name not in table.columns:
            raise InvalidValueError(
                f"the table has no column {name!r}, only {', '.join(map(str, table.columns))}; "
                f"say which it is with {option}"
            )


def _require_numbers(table: nw.DataFrame[Any], name: str) -> None:
    if not _is_number(table[name].dtype):
        raise InvalidValueError(f"the column {name!r} holds no numbers but {table[name].dtype}")


def _is_number(dtype: Any) -> bool:
    return bool(dtype.is_numeric() or dtype == nw.Boolean)


def _numbers(table: nw.DataFrame[Any], name: str) -> Floats:
    values = np.array(table[name].cast(nw.Float64).to_numpy(), dtype=np.float64)
    values[~np.isfinite(values)] = np.nan
    return values


def _times(table: nw.DataFrame[Any], name: str) -> Times:
    column = table[name]
    try:
        if column.dtype == nw.String:
            column = column.str.to_datetime()
        if isinstance(column.dtype, nw.Datetime) and column.dtype.time_zone is not None:
            wall = column.dt.replace_time_zone(None)
            is_days = (wall == wall.dt.truncate("1d")).all()  # midnights stay days, all else becomes UTC
            column = wall if is_days else column.dt.convert_time_zone("UTC").dt.replace_time_zone(None)
        times = np.asarray(column.to_numpy()).astype("datetime64[s]")
    except (ValueError, TypeError, nw.exceptions.NarwhalsError) as error:
        raise InvalidValueError(f"the column {name!r} holds no times that can be read: {error}") from error
    if column.dtype.is_numeric():
        raise InvalidValueError(f"the column {name!r} holds numbers; give dates, such as 2026-01-31")
    if np.isnat(times).any():
        raise InvalidValueError(f"row {int(np.argmax(np.isnat(times))) + 1} has no time in {name!r}")
    return times


def _notes(
    series: Sequence[SeriesRows], rows: int, step: int, known: Sequence[str], unused: list[str], target: str
) -> Iterator[str]:
    """Yield what was used of the table, and what was not."""
    what = f"{sum(one.values for one in series)} values of {target!r} in {rows} rows, {len(series)} series, "
    what += f"one row every {step_in_words(step)}"
    yield what + (f"; known ahead: {', '.join(known)}" if known else "")
    if unused:
        yield (
            f"not used: {', '.join(unused)}. A column is used if it is filled in for most rows so far, "
            f"and for most to come: add these, with an empty {target!r}"
        )
