"""Forecasts as a table, with the column names of statsforecast, or with headings for people."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

import numpy as np

from ledgerfed.tasks.forecast.model.result import Forecast

MODEL: Final = "ledgerfed"
"""The column of the forecasts; a band at the level 80 is in `ledgerfed-lo-80` and `ledgerfed-hi-80`."""
SERIES: Final = "unique_id"
TIME: Final = "ds"
CLOSED: Final = "closed"


def band(level: float) -> tuple[str, str]:
    """Return the names of the columns that hold the lower and the upper end of a band."""
    return f"{MODEL}-lo-{level:g}", f"{MODEL}-hi-{level:g}"


def forecast_columns(
    found: Sequence[Forecast],
    series: str | None = SERIES,
    time: str = TIME,
    *,
    closed: bool = False,
    no_interval: Any = np.nan,
) -> dict[str, list[Any]]:
    """Return table columns with one row per series and time; times are as `Forecast.dated` gives them.

    `series` and `time` are the names of those two columns; None leaves the column of series names out. With
    `closed` there are rows for days on which a series is closed, too, which say so instead of a number.
    `no_interval` stands for the ends of an interval that a total lacks.
    """
    columns: dict[str, list[Any]] = {} if series is None else {series: []}
    columns |= {time: [], MODEL: []}
    for forecast in found:
        shut = forecast.closed if closed else forecast.closed[:0]
        times = np.concatenate([forecast.times, shut])
        ends = {
            name: np.where(np.isnan(end), no_interval, end.astype(object)) if np.isnan(end).any() else end
            for level, both in forecast.bands.items()
            for name, end in zip(band(level), both, strict=True)
        }
        order = np.argsort(times).tolist()
        for name, values, instead in ((MODEL, forecast.mean, CLOSED), *((n, e, "") for n, e in ends.items())):
            cells = [*values.tolist(), *[instead] * len(shut)]
            columns.setdefault(name, []).extend(cells[row] for row in order)
        columns[time] += forecast.dated(np.sort(times))
        if series is not None:
            columns[series] += [forecast.series] * len(times)
    return columns


def for_people(
    found: Sequence[Forecast], series: str | None = SERIES, time: str = TIME
) -> dict[str, list[Any]]:
    """Return the table with closed days, and headings that people understand: `forecast`, `80 % from`."""
    levels = {level for forecast in found for level in forecast.bands}
    headings = {MODEL: "forecast"}
    for level in levels:
        headings |= zip(band(level), (f"{level:g} % from", f"{level:g} % to"), strict=True)
    columns = forecast_columns(found, series, time, closed=True, no_interval="")
    return {headings.get(name, name): values for name, values in columns.items()}
