"""Writes the notes beside a forecast: on missing values, closed days, covariates, bounds and level shifts."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from ledgerfed.data.regression import Basis
from ledgerfed.data.regression.future_covariates import never_met, shortfalls
from ledgerfed.data.regression.imputation import missing_rows
from ledgerfed.data.regression.observed import observed_in
from ledgerfed.data.series import Panel, align
from ledgerfed.data.series.arrays import Floats, Times
from ledgerfed.data.series.bounds import bounds
from ledgerfed.data.series.closed_days import ClosedDays, closed_days
from ledgerfed.data.series.frequency import DAY, YEAR, Frequency, Rule
from ledgerfed.display.notes import Note, Weight, decisive
from ledgerfed.tasks.forecast.model.last_season import NAIVE
from ledgerfed.tasks.forecast.model.level_shifts import LEAST, shift_in_words
from ledgerfed.tasks.forecast.model.narrowing import MOST_LATE, lateness
from ledgerfed.tasks.forecast.model.restating import restated
from ledgerfed.tasks.forecast.model.result import Forecast
from ledgerfed.tasks.forecast.model.training.local import until

RARELY: Final = 0.02
"""Up to this share of values, a zero says that a day was unlike others."""
_MATTERS, NOTED = 0.1, 0.5
"""From these weights of last season's value on, a note names a shift, and that weight."""
_NEWEST: Final = 2
_BEFORE: Final = 8
"""A level shift is sought between the `_NEWEST` seasons and so many before them."""
_MORE: Final = 1.5
"""How many times the largest earlier change the newest one must be."""
_OFTEN, _NEAR_ZERO = 0.05, 0.25
"""So large a share of rows is absent, and the least value is so small a share of the median."""
MAY_BE_ZEROS: Final = decisive(
    "many rows are absent, and no value is 0. They count as unknown, so the forecast is too high if they "
    "were zeros of an amount, such as days without a sale; only then give --agg sum (in Python, agg='sum')",
    "absent rows",
)


def reservations(panel: Panel, basis: Basis, found: Forecast, steps: int) -> Iterator[str]:
    """Yield what the table lacked, and what else a reader of the forecast should know."""
    if found.rests:
        yield found.rests
    if shifted := _about_shift(panel, found):
        yield shifted
    yield from _at_bounds(panel, found)
    closed, late = closed_days(panel), rows_late(panel, found.after)
    if closed != ClosedDays():
        yield Note(f"never has values on {closed}; they are left out", "closed days")
    ahead = panel.grid(panel.rows_at(found.times))
    if len(found.times) + len(found.closed) > steps:
        opening = panel.frequency.label(ahead[0])
        yield decisive(
            f"is closed in all rows that were asked for; they are counted from {opening} on instead",
            "closed ahead",
        )
    if (missing := _missing(panel, basis, closed, late)).size:
        first = panel.frequency.label(missing[0])
        yield decisive(
            f"{missing.size} of the newest values are missing, from {first} on; older ones stand in",
            "newest values missing",
        )
    if _may_lack_zeros(panel, closed):
        yield MAY_BE_ZEROS
    yield from shortfalls(panel, basis, ahead)
    yield from _late_readings(panel, basis)
    yield from never_met(panel, ahead)
    yield from _closed_last_year(panel, ahead)
    if found.bands and found.measured < steps:
        yield decisive(
            f"too few rows to measure errors beyond horizon {found.measured}; from there on the width "
            "of the prediction intervals is extrapolated, and may be too little",
            "extrapolated intervals",
        )


def _about_shift(panel: Panel, found: Forecast) -> str:
    """Return since when the level is another one, and what last season's value counts; often nothing."""
    naive = next((part for part in found.parts if part.name == NAIVE and part.weight >= _MATTERS), None)
    if not (change := moved(panel)) and naive is None:
        return ""
    past = restated(until(panel, 0), 0)[0]  # an abrupt shift has its own note
    said = [shift_in_words(past, max(panel.frequency.cycles, default=1)) or (moved(past) and change)]
    weight = Weight.DECISIVE if said[0] else Weight.ROUTINE
    if naive is not None and naive.weight >= NOTED:
        value = "the last value" if naive.parameters["rows"] == 1 else "last season's value"
        said.append(
            f"{value} has lately done better than the models, and has {naive.weight:.0%} of the weight"
        )
    return Note("; ".join(filter(None, said)), "recent level" if said[0] else "naive weight", weight)


def _at_bounds(panel: Panel, found: Forecast) -> Iterator[str]:
    """Yield a note on each bound but 0 that a forecast or an interval reaches."""
    made = np.concatenate([found.mean, *(end for ends in found.bands.values() for end in ends)])
    for bound, side in zip(bounds(panel.target), ("below", "above"), strict=True):
        if bound and np.isclose(made, bound, atol=0).any():
            yield Note(
                f"it often stands at {bound:,.10g} and was never {side}, so no forecast goes {side} that",
                "bounds",
            )


def _missing(panel: Panel, basis: Basis, closed: ClosedDays, late: int) -> Times:
    """Return the wall times of the newest rows that should have a value and have none."""
    rows = missing_rows(panel, basis)
    if not rows.size and not late:
        return panel.times[:0]
    known = until(panel, late)
    rows = np.concatenate([rows, np.arange(len(known) - late, len(known))])
    times = known.times[rows[~closed.rows(known)[rows]]]
    return times if panel.zone is None else times[~panel.zone.skips(times)]


def _may_lack_zeros(panel: Panel, closed: ClosedDays) -> bool:
    """Return whether many rows lack a value, while the others come close to zero and never reach it."""
    rows = np.flatnonzero(~np.isnan(panel.target))
    values, is_due = panel.target[rows], ~closed.rows(panel)[rows[0] : rows[-1] + 1]
    is_near = values.min() == 1 or 0 < values.min() < _NEAR_ZERO * np.median(values)
    return bool(is_near and np.isnan(panel.target[rows[0] : rows[-1] + 1])[is_due].mean() >= _OFTEN)


def _late_readings(panel: Panel, basis: Basis) -> Iterator[str]:
    """Yield a note on each observed covariate that the series has, but not in its newest rows."""
    aligned = align(panel) if basis.observed else panel
    for covariate in observed_in(basis):
        if late := lateness(aligned, covariate.modality, covariate.column):
            then = "the forecast is made without it" if late > MOST_LATE else "its own forecast stands in"
            rows = f"{late} rows" if late > 1 else "row"
            yield Note(f"{covariate.name!r} has no reading in the newest {rows}; {then}", "late readings")


def rows_late(panel: Panel, after: np.datetime64) -> int:
    """Return how many rows lie between a panel's last value and the instant `after`."""
    known = np.flatnonzero(~np.isnan(panel.target))
    return max(0, int(panel.rows_at([after])[0] - known[-1])) if known.size else 0


def moved(panel: Panel) -> str:
    """Return a sentence if the series has just had a level shift, else an empty text.

    The newest two seasons, such as two weeks of days, are held against the eight before. The change counts
    only if it exceeds by half every earlier one in the table: of daily series that nothing had happened to,
    0 to 4 % got such a note. A change that also came a year before is the yearly season.
    """
    known = ~np.isnan(panel.target)
    values = panel.target[known]
    newest, before = (seasons * panel.frequency.season for seasons in (_NEWEST, _BEFORE))
    if len(values) < 2 * (newest + before):
        return ""
    sums = np.concatenate([[0.0], np.cumsum(values)])
    now = np.arange(newest + before, len(sums))
    usual = (sums[now - newest] - sums[now - newest - before]) / before
    changes = (sums[now] - sums[now - newest]) / newest - usual
    least = max(_MORE * np.abs(changes[:-newest]).max(), LEAST * abs(usual[-1]))
    if abs(changes[-1]) <= least:
        return ""
    if panel.rule is not Rule.STEPS and _as_last_year(panel.times[known], values, newest, before):
        return ""
    size = f"{abs(changes[-1] / usual[-1]):.0%} " if usual[-1] > 0 and changes[-1] >= -usual[-1] else ""
    return (
        f"the newest {newest} values are {size}{'higher' if changes[-1] > 0 else 'lower'} than the {before} "
        "before, a larger change than ever in this table; for a while, forecasts are less sure"
    )


def _as_last_year(times: Times, values: Floats, newest: int, before: int) -> bool:
    """Return whether the `newest` values changed about a year ago, too, by half as large a share or more."""

    def change(stop: int) -> float:
        earlier = values[max(0, stop - newest - before) : stop - newest]
        usual = (earlier if earlier.size else values[-newest - before : -newest]).mean()
        return float((values[max(0, stop - newest) : stop].mean() - usual) / (abs(usual) or 1.0))

    then = int(np.searchsorted(times, times[-1] - np.timedelta64(YEAR - DAY, "s"), "right"))
    if not then or then > len(values) - newest:
        return False
    stops = range(max(1, then - newest), min(then + newest, len(values) - newest) + 1, 1 + newest // 16)
    now = change(len(values))
    return any(2 * change(stop) / now >= 1 for stop in stops)


def _closed_last_year(panel: Panel, times: Times) -> Iterator[str]:
    """Yield a note if a value a year before was 0, and zeros are rare: the day may be closed every year."""
    zeros = panel.target == 0
    daily = panel.frequency in (Frequency(DAY), Frequency(1, Rule.BUSINESS_DAYS))
    if (
        not daily
        or (panel.target < 0).any()
        or not 0 < zeros.sum() <= RARELY * (~np.isnan(panel.target)).sum()
    ):
        return
    shut = {str(time)[:10] for time in panel.times[zeros]}
    again = [day for day in (str(time)[:10] for time in times) if f"{int(day[:4]) - 1}{day[4:]}" in shut]
    if again:
        yield Note(
            f"a year before {', '.join(again)} the value was 0. If you are closed on such days, mark them in "
            "a column, such as 'closed', in the rows to come, too",
            "closed last year",
        )
