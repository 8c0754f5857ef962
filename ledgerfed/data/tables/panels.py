"""Turns the rows of a table into panels: the one route for nodes, simulations and a founder's profile.

The steps of `to_panels`:
1. the rows are split by series, and put on the local clock (`tables.grid.local_clock`);
2. they get one frequency, and one row for each time; a series that cannot is left out
   (`tables.grid.regular`);
3. dates and values that look like typing errors are left out (`tables.values.outliers`), and so is a series
   that spans too many steps;
4. the caller chooses the covariates;
5. each series becomes a panel, with its public holidays and without the zeros on its closed days
   (`series.closed_days`);
6. a series whose absent rows may be zeros is noted (`tables.grid.absent_rows`).

A node has frequency and covariates from its federation's basis (`tables.member`); a simulation derives them
from the rows (`tables.dataframe`).
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.regression.basis import PAST
from ledgerfed.data.regression.observed import with_readings
from ledgerfed.data.series.frequency import Frequency
from ledgerfed.data.series.panel import Modality, Panel
from ledgerfed.data.tables.dates.far_dates import FAR, far_away
from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.data.tables.grid.absent_rows import note_absent_rows
from ledgerfed.data.tables.grid.local_clock import on_local_clock
from ledgerfed.data.tables.grid.regular import Regulariser
from ledgerfed.data.tables.grid.resample import far_dates
from ledgerfed.data.tables.grid.series_rows import MAX_ROWS, LongRows, SeriesRows, open_days, too_long
from ledgerfed.data.tables.holidays import tells_of_holidays
from ledgerfed.data.tables.public_holidays import has_holidays, with_public_holidays
from ledgerfed.data.tables.remarks import Remarks, abridged
from ledgerfed.data.tables.table import UNNAMED
from ledgerfed.data.tables.values.outliers import FEWEST, without_unusual
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.limits import MOST_ROWS, MOST_SERIES, require_at_most, some_of

KNOWN: Final = "known"
"""The modality of the columns that are known ahead."""


@dataclass(frozen=True, slots=True)
class Wanted:
    """What the caller wants of a table's panels: the target's name and unit, and what the user has said.

    Each panel has `horizon` empty rows after its last value. `frequency` is that of a federation; None leaves
    it to `timing` and the rows. With `keep_unusual` outliers are values, with `keep_closed` the zeros on
    closed days. With `calendar` a series without a country has the modality of public holidays, too.
    """

    target: str
    unit: str = ""
    horizon: int = 0
    frequency: Frequency | None = None
    timing: Timing = Timing()
    keep_unusual: bool = False
    keep_closed: bool = False
    calendar: bool = False


@dataclass(frozen=True, slots=True)
class Covariate:
    """The table's `column` as a `channel` of a `modality`; with `known_ahead` it is a future covariate."""

    column: str
    modality: str
    channel: str
    known_ahead: bool


@dataclass(frozen=True, slots=True, eq=False)
class TablePanels:
    """The `panels` of a table by name, with the `frequency` and the `covariates` that they were made with.

    `as_read` are all series of the table. `series` are those that have a panel: on their grid and without
    outliers, but with the zeros on closed days. `newest` is the instant of the newest value, even if that is
    an outlier, but not if its date is. `doubts` are the notes on values and series that were left out,
    `notes` those on how the others were understood, and `closed` those on zeros on closed days.
    """

    panels: tuple[Panel, ...]
    frequency: Frequency
    covariates: tuple[Covariate, ...]
    as_read: tuple[SeriesRows, ...]
    series: tuple[SeriesRows, ...]
    newest: np.datetime64
    doubts: tuple[str, ...]
    notes: tuple[str, ...]
    closed: tuple[str, ...]


def to_panels(
    rows: LongRows,
    wanted: Wanted,
    covariates_of: Callable[[Sequence[SeriesRows], Frequency, np.datetime64], Sequence[Covariate]],
) -> TablePanels:
    """Return a panel for each series of a table that can have one.

    Args:
        rows: the table's rows, in any order.
        wanted: what the panels are to be like.
        covariates_of: gets the series without outliers, their frequency, and the instant of the newest value.
    Raises:
        InvalidValueError: an option has no meaning, the table is too large, or most of its series can have no
            panel; the message names one, the reason and the remedy.
        NotFoundError: a country is given for a series that the table lacks.
    """
    timing = wanted.timing.checked()
    as_read = on_local_clock(rows, timing.zone)  # 1
    require_at_most("the table has {} series", len(as_read), MOST_SERIES, "give fewer at a time")
    valued = [one for one in as_read if one.values]
    if not valued:
        raise InvalidValueError(f"the table has no value in {wanted.target!r}")
    remarks = Remarks({one.name: "has no value" for one in as_read if not one.values})
    grid = Regulariser(timing, rows.counted, wanted.frequency, wanted.keep_unusual, remarks)
    regular, frequency = grid.regular(valued)  # 2
    dated = regular if wanted.keep_unusual else _without_far_series(regular, frequency, remarks)  # 3
    series, doubts = (tuple(dated), ()) if wanted.keep_unusual else without_unusual(dated, frequency)
    series = _not_too_long(series, frequency, wanted.horizon, remarks)
    grid.require_most(valued)
    series, newest = _without_far_rows(dated, series, keep=wanted.keep_unusual)
    covariates = tuple(covariates_of(series, frequency, newest))  # 4
    countries, cycle = _countries(as_read, wanted, frequency, remarks), timing.cycle(frequency)

    def on_grid(one: SeriesRows) -> Panel:  # 5
        others = _modalities(one, [covariate for covariate in covariates if covariate.modality != PAST])
        panel = one.panel(frequency, wanted.target, wanted.unit, others, wanted.horizon)
        panel = replace(panel, cycle=cycle) if cycle else panel
        panel = _with_observed(panel, one, [c for c in covariates if c.modality == PAST])
        return with_public_holidays(panel, countries[one.name]) if countries else panel

    panels, closed = (tuple(map(on_grid, series)), ()) if wanted.keep_closed else open_days(series, on_grid)
    if timing.agg is None:  # 6
        for one, panel in zip(series, panels, strict=True):
            note_absent_rows(one, panel, remarks)
    doubts = (*remarks.lines(lost=True), *abridged(doubts, "values that are left out"))
    notes, closed = remarks.lines(lost=False), abridged(closed, "closed days")
    return TablePanels(panels, frequency, covariates, as_read, series, newest, doubts, notes, closed)


def _without_far_series(series: list[SeriesRows], frequency: Frequency, remarks: Remarks) -> list[SeriesRows]:
    """Return the series without values far after those of all others, where one is too short to tell that."""
    long = [rows for rows in series if rows.values >= FEWEST]
    if len(long) in (0, len(series)):
        return series
    last, kept = max(rows.times[rows.last] for rows in long), []
    for rows in series:
        far = rows.valued & (frequency.rows(last, rows.times) >= FAR)
        if far.any():
            remarks.add("far dates", rows.name, far_dates(rows.times[far], frequency), lost=True)
        if (rows.valued & ~far).any():
            kept.append(rows.take(~far) if far.any() else rows)
    return kept


def _not_too_long(
    series: Sequence[SeriesRows], frequency: Frequency, horizon: int, remarks: Remarks
) -> tuple[SeriesRows, ...]:
    """Return the series whose grid has a size that is allowed; InvalidValueError: together they do not."""
    spans = {rows.name: rows.span(frequency) if rows.values else 0 for rows in series}
    for name, span in spans.items():
        if not 0 < span <= MAX_ROWS - horizon:
            remarks.left_out[name] = too_long(span + horizon) if span else "has no value that can be used"
    kept = tuple(rows for rows in series if rows.name not in remarks.left_out)
    what = f"with one row every {frequency}, the series have {{}} rows, missing ones included"
    total = sum(spans[rows.name] for rows in kept)
    require_at_most(what, total, MOST_ROWS, "give the newest, or longer periods with --freq and --agg")
    return kept


def _without_far_rows(
    dated: Sequence[SeriesRows], series: Sequence[SeriesRows], *, keep: bool
) -> tuple[tuple[SeriesRows, ...], np.datetime64]:
    """Return the series without the rows whose date is an outlier, and the instant of the newest other value.

    `dated` are the series with their outliers.
    """
    before, kept, newest = {rows.name: rows for rows in dated}, [], []
    for rows in series:
        own = before[rows.name]
        if not keep and rows.values < own.values:
            far = [place for place, _ in far_away(own) if np.isnan(rows.target[place])]
            near = np.delete(np.arange(len(own.times)), far)
            own, rows = own.take(near), rows.take(near)
        kept.append(rows)
        newest.append(own.instants[own.valued].max())
    return tuple(kept), np.datetime64(max(newest), "s")


def _countries(
    series: Sequence[SeriesRows], wanted: Wanted, frequency: Frequency, remarks: Remarks
) -> dict[str, str | None]:
    """Return the country of each series, or nothing if the panels are to have no public holidays."""
    country, names = wanted.timing.country, [rows.name for rows in series]
    if not country and not wanted.calendar:
        return {}
    if not has_holidays(frequency):
        said = f"public holidays are not used: they do not tell rows apart that come every {frequency}"
        remarks.add("holidays", "", said)
        return {}
    given = {str(name): own for name, own in country.items()} if isinstance(country, Mapping) else None
    if unknown := sorted(set(given or ()).difference(names)):
        raise NotFoundError(f"a country is given for {unknown[0]!r}, but the table has {some_of(names)}")
    found = {
        name: (str(country) if country else None) if given is None else given.get(name) for name in names
    }
    for name in (name for name in names if not found[name]):
        remarks.add("holidays", name, "no country is given, so no day counts as a public holiday")
    return found


def _with_observed(panel: Panel, rows: SeriesRows, covariates: Sequence[Covariate]) -> Panel:
    """Return a series' panel with the observed covariates of its table, if there are any."""
    if not covariates:
        return panel
    values = np.full((len(panel), len(covariates)), np.nan)
    _, places, given = np.intersect1d(panel.times, rows.times, assume_unique=True, return_indices=True)
    values[places] = np.column_stack([rows.columns[covariate.column][given] for covariate in covariates])
    return with_readings(panel, PAST, [covariate.channel for covariate in covariates], values)


def all_covariates(
    series: Sequence[SeriesRows], known: Collection[str], texts: Collection[str]
) -> list[Covariate]:
    """Return the `known` columns as future covariates, and as observed ones the others that vary in a series.

    Columns of text and row numbers are not observed, nor are holidays, which should be given ahead.
    """
    columns = series[0].columns
    others = (name for name in columns if name not in known and name not in texts)
    named = (name for name in others if not (tells_of_holidays(name) or name.lower().startswith(UNNAMED)))
    past = (name for name in named if any(rows.varies(name) for rows in series))
    return [
        *(Covariate(name, KNOWN, name, known_ahead=True) for name in columns if name in known),
        *(Covariate(name, PAST, name, known_ahead=False) for name in past),
    ]


def _modalities(rows: SeriesRows, covariates: Sequence[Covariate]) -> tuple[Modality, ...]:
    """Return a series' covariates by modality; one future covariate makes its whole modality known ahead."""
    by_modality: dict[str, list[Covariate]] = {}
    for covariate in covariates:
        by_modality.setdefault(covariate.modality, []).append(covariate)
    return tuple(
        Modality(
            name,
            tuple(covariate.channel for covariate in held),
            rows.times,
            np.column_stack([rows.columns[covariate.column] for covariate in held]),
            any(covariate.known_ahead for covariate in held),
        )
        for name, held in by_modality.items()
    )
