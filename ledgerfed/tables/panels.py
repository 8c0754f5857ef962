"""Turns the rows of a table into panels: the one route for nodes, simulations and a founder's profile.

The steps of `to_panels`:
1. the rows are split by series and put in the order of time; two rows for one time become one, unless both
   have a value (`tables.series_rows`);
2. the caller checks the series and names their grid; a series without any value gets no panel;
3. outliers that look like typing errors are left out (`tables.outliers`);
4. the caller chooses the covariates;
5. each series is put on the grid, without the zeros on its closed days (`series.closed_days`).

A node has steps 2 and 4 from its federation's basis (`tables.member`); a simulation derives them from the
rows (`tables.dataframe`).
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.exchange.basis import PAST
from ledgerfed.exchange.observed import with_readings
from ledgerfed.series.panel import Modality, Panel
from ledgerfed.tables.holidays import tells_of_holidays
from ledgerfed.tables.outliers import without_unusual
from ledgerfed.tables.series_rows import LongRows, SeriesRows, by_series, newest_time, open_days
from ledgerfed.tables.table import UNNAMED

KNOWN: Final = "known"
"""The modality of the columns that are known ahead."""


@dataclass(frozen=True, slots=True)
class Grid:
    """What a table's panels have in common: the `step` in seconds, and the target's name and unit.

    Each panel has `horizon` empty rows after its last value.
    """

    step: int
    target: str
    unit: str = ""
    horizon: int = 0


@dataclass(frozen=True, slots=True)
class Covariate:
    """The table's `column` as a `channel` of a `modality`; with `known_ahead` it is a future covariate."""

    column: str
    modality: str
    channel: str
    known_ahead: bool


@dataclass(frozen=True, slots=True, eq=False)
class TablePanels:
    """The `panels` of a table by name, with the `grid` and the `covariates` that they were made with.

    `as_read` are all series of the table. `series` are those that have a panel: without outliers, but with
    the zeros on closed days. `newest` is the time of the newest value, even if that is an outlier. `doubts`
    has a note on each outlier, `closed` one on each series that lost zeros on closed days.
    """

    panels: tuple[Panel, ...]
    grid: Grid
    covariates: tuple[Covariate, ...]
    as_read: tuple[SeriesRows, ...]
    series: tuple[SeriesRows, ...]
    newest: np.datetime64
    doubts: tuple[str, ...]
    closed: tuple[str, ...]


def to_panels(
    rows: LongRows,
    grid_of: Callable[[Sequence[SeriesRows]], Grid],
    covariates_of: Callable[[Sequence[SeriesRows], Grid, np.datetime64], Sequence[Covariate]],
    *,
    keep_unusual: bool,
    keep_closed: bool = False,
) -> TablePanels:
    """Return a panel for each series of a table that has a value.

    Args:
        rows: the table's rows, in any order.
        grid_of: gets all series as they were read. It must raise if none of them has a value.
        covariates_of: gets the series without outliers, their grid, and the time of the newest value.
        keep_unusual: use the outliers as they are.
        keep_closed: use the zeros on closed days as values.
    Raises:
        InvalidValueError: a series has two values for one time, or spans too many steps.
    """
    as_read = by_series(*rows[:4])  # 1
    grid = grid_of(as_read)  # 2
    series = tuple(one for one in as_read if one.values)
    newest = newest_time(series)
    series, doubts = (series, ()) if keep_unusual else without_unusual(series)  # 3
    covariates = tuple(covariates_of(series, grid, newest))  # 4

    def on_grid(one: SeriesRows) -> Panel:  # 5
        others = _modalities(one, [covariate for covariate in covariates if covariate.modality != PAST])
        panel = one.panel(grid.step, grid.target, grid.unit, others, grid.horizon)
        return _with_observed(
            panel, one, [covariate for covariate in covariates if covariate.modality == PAST]
        )

    panels, closed = (tuple(map(on_grid, series)), ()) if keep_closed else open_days(series, on_grid)
    return TablePanels(panels, grid, covariates, as_read, series, newest, doubts, closed)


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
