"""Reads a simulation's panels from a pandas, polars or pyarrow frame with one row per series and time.

    unique_id  ds          y     holiday
    north      2026-01-01  41.5  1
    north      2026-01-02        0         <- to be forecast: the holiday is known, the target is not

Rules:
- the grid and the covariates are derived from the rows, and `tables.panels` makes the panels with them;
- `tables.dates.frame_times` reads the times, and `tables.grid.regular` has the rules for them;
- another column of numbers is known ahead if a series has it for most of the rows to be forecast, and each
  beside most of its values; one of text that is mostly empty, such as the names of holidays, if it says
  something there: it counts as 1 where it does;
- other text with a few levels is known ahead as numbers are, with an indicator for each
  (`tables.values.levels`);
- any other column of numbers that varies may be an observed covariate, which `data.regression.screening`
  decides. The rest are left out, and `SeriesTable.notes` says so;
- a column that is known ahead may lack values for some rows to be forecast:
  `data.regression.future_covariates` fills them in.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

import narwhals as nw
import numpy as np

from ledgerfed.data.series.arrays import Booleans, Floats, Integers, Times
from ledgerfed.data.series.frequency import DAY, Frequency
from ledgerfed.data.series.panel import Panel
from ledgerfed.data.tables.dates.frame_times import read_frame_times
from ledgerfed.data.tables.dates.timing import Timing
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
from ledgerfed.data.tables.grid.series_rows import LongRows, SeriesRows
from ledgerfed.data.tables.holidays import are_marks, counted, is_flag, marks, tells_of_holidays
from ledgerfed.data.tables.layout.keys import distinct
from ledgerfed.data.tables.layout.unlike_rows import refuse_unlike_rows
from ledgerfed.data.tables.panels import Covariate, TablePanels, Wanted, all_covariates, to_panels
from ledgerfed.data.tables.questions import require_answers
from ledgerfed.data.tables.table import UNNAMED
from ledgerfed.data.tables.values.levels import MOST_LEVELS, Levels, levels_of
from ledgerfed.display.notes import Note, decisive, routine
from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import MOST_COLUMNS, MOST_ROWS, require_at_most

_USUAL: Final = Columns()


@dataclass(frozen=True, slots=True, eq=False)
class SeriesTable:
    """The series of a frame as panels, by name; the last rows of each are to be forecast.

    `step` is the mean seconds between rows; `known` are the columns that are known ahead, `flags` those of
    them that hold only 0 and 1; `notes` say what was used and what was not. `doubts` are the notes on values
    and series that were left out; `newest` is the instant of the table's newest value, even if it is a slip.
    `past` are the columns that the panels have as observed covariates. `with_levels` are the columns of text
    whose indicators are among the `known`.
    """

    panels: tuple[Panel, ...]
    step: int
    known: tuple[str, ...]
    flags: frozenset[str]
    notes: tuple[str, ...]
    newest: np.datetime64
    doubts: tuple[str, ...]
    past: tuple[str, ...] = ()
    with_levels: tuple[str, ...] = ()

    @property
    def frequency(self) -> Frequency:
        """The calendar rule of all series."""
        return self.panels[0].frequency


def read_series(
    frame: Any,
    horizon: int,
    names: Columns = _USUAL,
    known: Collection[str] | None = None,
    *,
    keep_unusual: bool = False,
    ignore: Collection[str] = (),
    timing: Timing = Timing(),
    frequency: Frequency | None = None,
) -> SeriesTable:
    """Return the series of a pandas, polars or pyarrow frame, each with `horizon` rows to be forecast.

    `known` names the columns that are known ahead; by default those filled in for most rows to be forecast.
    The columns in `ignore` are not read. Values that look like a slip are left out, unless `keep_unusual`
    says that they are right (`tables.values.outliers`). `frequency` is the one that a federation was trained
    on.

    Raises:
        InvalidValueError: no data frame, or too large a one; a column is missing; or the times of most series
            are unreadable, repeated or irregular; or absent rows may be zeros. The message names the series
            and the value.
    """
    table = opened(frame)
    require_columns(table, id_col=names.series, time_col=names.time, target_col=names.target)
    require_size(table)
    require_numbers(table, names.target)
    others = [name for name in table.columns if name not in (*names.roles, *ignore)]
    numbers = {name: numbers_in(table, name) for name in others if holds_numbers(table, name)}
    texts = {name: _marks(table, name) for name in others if holds_text(table, name)}
    numbers |= {name: said for name, said in texts.items() if name in (known or ()) or are_marks(said)}
    marked = numbers if known is None else known  # newer rows do not change how a column is read
    levels = _levels(table, names, [name for name in texts if name not in marked], known)
    indicators = {name: values for one in levels for name, values in one.indicators.items()}
    numbers |= indicators
    rows, dated, said = _long_rows(table, names, numbers)
    if known is None:  # newer rows are read like the first
        refuse_unlike_rows(rows, names, _cells(table, others, dated), timing.agg)
    wanted = Wanted(names.target, "", horizon, frequency, timing, keep_unusual)
    found = to_panels(rows, wanted, partial(_covariates, known, texts, indicators, horizon))
    require_answers(found.doubts)
    used = tuple(c.column for c in found.covariates if c.known_ahead)
    past = tuple(c.column for c in found.covariates if not c.known_ahead)
    levels = [one for one in levels if one.indicators.keys() <= set(used)]
    for category in levels:
        category.require_seen_ahead()
    with_levels = tuple(one.column for one in levels)
    idle = [name for name in others if name not in (*used, *past, *with_levels)]
    static = _static(table, names.series, idle)
    unnamed = [name for name in idle if name.lower().startswith(UNNAMED) and name not in static]
    idle = [name for name in idle if name not in (*static, *unnamed)]
    doubts = (*found.doubts, *(doubt for one in levels for doubt in one.doubts()))
    flags = frozenset(name for name in used if is_flag(numbers[name]))
    notes = (
        *_notes(found, len(table), used, [n for n in idle if n not in texts], names.target),
        *_unused_text([name for name in idle if name in texts], names.target),
        *([f"not used: {', '.join(unnamed)}, without a name in the header"] if unnamed else []),
        *([of_no_use(", ".join(static))] if static else []),
        *(counted(name) for name in used if name in texts),
        *(one.note() for one in levels),
        *said,
        *found.notes,
        *found.closed,
        *doubts,
    )
    step = found.frequency.period
    return SeriesTable(found.panels, step, used, flags, notes, found.newest, doubts, past, with_levels)


def require_size(table: nw.DataFrame[Any]) -> None:
    """Raise InvalidValueError if a frame has no rows, or more rows or columns than the limits allow."""
    if not len(table):
        raise InvalidValueError("the table has no rows")
    require_at_most("the table has {} rows", len(table), MOST_ROWS, "give the newest, or fewer series")
    require_at_most("the table has {} columns", len(table.columns), MOST_COLUMNS, "give those to be used")


def _long_rows(
    table: nw.DataFrame[Any], names: Columns, numbers: dict[str, Floats]
) -> tuple[LongRows, Booleans, tuple[str, ...]]:
    """Return the rows that have a time, which these are, and the notes on the times."""
    read = read_frame_times(table, names.time)
    dated = ~np.isnat(read.times)
    ids, target = names_in(table, names.series)[dated].tolist(), numbers_in(table, names.target)[dated]
    columns = {name: values[dated] for name, values in numbers.items()}
    offsets = None if read.offsets is None else read.offsets[dated]
    return (
        LongRows(ids, read.times[dated], target, columns, offsets, read.counted, read.zone),
        dated,
        read.notes,
    )


def _cells(table: nw.DataFrame[Any], others: Sequence[str], dated: Booleans) -> dict[str, Any]:
    """Return the cells of the `others` that are numbers or text, in the rows that are `dated`."""
    readable = (name for name in others if holds_numbers(table, name) or holds_text(table, name))
    return {name: table[name].to_numpy()[dated] for name in readable}


def _marks(table: nw.DataFrame[Any], name: str) -> Floats:
    codes, cells = distinct(table[name])
    return marks(cells)[codes]


def _levels(
    table: nw.DataFrame[Any], names: Columns, texts: Sequence[str], known: Collection[str] | None
) -> list[Levels]:
    """Return those columns of text that have a few levels, and change within a series."""
    valued = ~np.isnan(numbers_in(table, names.target))
    own = None if known is None else [name for name in known if name not in table.columns]
    found = [one for name in texts if (one := levels_of(name, *distinct(table[name]), valued, own))]
    static = _static(table, names.series, [one.column for one in found]) if known is None else []
    return [
        one for one in found if one.column not in static and one.indicators.keys().isdisjoint(table.columns)
    ]


def _unused_text(columns: Sequence[str], target: str) -> Iterator[str]:
    if columns:
        yield Note(
            f"not used: {', '.join(columns)}. A text column is used if it labels special rows, such as "
            f"holidays, or has 2 to {MOST_LEVELS} repeated categories, such as kinds of promotion. It must "
            f"also be filled in for the times to forecast, in rows with an empty {target!r}",
            "unused text",
        )


def of_no_use(static: str) -> str:
    """Return a sentence on why static attributes are not used."""
    return Note(
        f"not used: {static}. Static attributes cannot help: each series is standardised by its own mean and "
        "spread, and gets coefficients of its own",
        "static attributes",
    )


def _static(table: nw.DataFrame[Any], series: str, columns: Sequence[str]) -> list[str]:
    """Return those of the columns that have one value in each series, and not the same in all."""
    owners = distinct(table[series])[0] if columns else np.arange(0)

    def is_static(codes: Integers) -> bool:
        own = np.zeros(owners.max() + 1, np.int64)
        own[owners] = codes
        return bool(codes.any() and (own[owners] == codes).all())

    return [name for name in columns if is_static(distinct(table[name])[0])]


def _covariates(
    known: Collection[str] | None,
    texts: Collection[str],
    indicators: Collection[str],
    horizon: int,
    series: Sequence[SeriesRows],
    frequency: Frequency,
    newest: np.datetime64,
) -> list[Covariate]:
    """Return the future covariates, by default all that can be, and the observed ones.

    `texts` were read from text as marks, `indicators` as levels.
    """
    if known is None:
        ahead = partial(_to_forecast, frequency, newest, horizon)
        known = [name for name in series[0].columns if _is_known(series, name, ahead, newest, name in texts)]
    return all_covariates(series, known, {*texts, *indicators})


def _to_forecast(frequency: Frequency, newest: np.datetime64, horizon: int, rows: SeriesRows) -> Times:
    """Return the times of a series' grid that are to be forecast after the instant `newest`, and are open."""
    after = np.array([newest]) if rows.zone is None else rows.zone.walls(np.array([newest]))
    times = frequency.grid(rows.times, frequency.rows(rows.times[0], after) + np.arange(1, horizon + 1))
    return times[rows.open_on(times)] if frequency.period <= DAY else times  # a month begins on any weekday


def _is_known(
    series: Sequence[SeriesRows],
    name: str,
    ahead: Callable[[SeriesRows], Times],
    newest: np.datetime64,
    text: bool,
) -> bool:
    """Return whether a column can be used: some series has it for most rows to come, and all in most before.

    One of text must not be silent about what comes, either.
    """
    later = (rows.columns[name][rows.instants > newest] for rows in series)
    told = not text or tells_of_holidays(name) or any(values.any() for values in later)
    if not told or not all(rows.mostly_has(name) for rows in series):
        return False
    return any(_mostly_tells(rows, name, ahead(rows)) for rows in series if rows.ahead(name)[0].size)


def _mostly_tells(rows: SeriesRows, name: str, ahead: Times) -> bool:
    """Return whether a column is filled in for most times to be forecast."""
    times, values = rows.ahead(name)
    return 2 * int(np.isin(ahead, times[~np.isnan(values)]).sum()) > len(ahead)


def _notes(
    found: TablePanels, rows: int, known: Sequence[str], unused: list[str], target: str
) -> Iterator[str]:
    """Yield what was used of the table, and what was not."""
    values, series = sum(one.values for one in found.series), len(found.series)
    what = f"{values} values of {target!r} in {rows} rows, {series} series, one row every {found.frequency}"
    yield Note(f"{what}; known ahead: {', '.join(known)}") if known else routine(what)
    if unused:
        yield decisive(
            f"not used: {', '.join(unused)}. A column is used if it is filled in for most rows so far, "
            f"and for most to come: add these, with an empty {target!r}",
            "unused columns",
        )
