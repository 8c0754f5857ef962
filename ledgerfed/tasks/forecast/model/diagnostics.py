"""Writes the notes beside a forecast: what the table lacked, and where the forecast may mislead.

The checks run after the forecast is made, and never change it. In the order of their notes, they report:

1. what the forecast is made from, if the series is too short for a model of its own;
2. a recent change of level, and a large weight of the seasonal naive forecast;
3. a bound of the series, such as 100 %, that the forecast or a prediction interval reaches;
4. closed days, on which the series never has a value;
5. missing values among the newest rows, which the model uses as lags;
6. covariates that lack future values or recent readings, or that mark a kind of day for the first time;
7. forecast days whose value was 0 a year before;
8. prediction intervals whose width is extrapolated.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np

from ledgerfed.data.regression import Basis
from ledgerfed.data.regression.future_covariates import never_met, shortfalls
from ledgerfed.data.regression.imputation import missing_rows
from ledgerfed.data.regression.observed import observed_in
from ledgerfed.data.series import Panel, align
from ledgerfed.data.series.arrays import Times
from ledgerfed.data.series.bounds import bounds
from ledgerfed.data.series.closed_days import ClosedDays, closed_days
from ledgerfed.data.series.frequency import DAY, Frequency, Rule
from ledgerfed.display.notes import Note, decisive, routine
from ledgerfed.tasks.forecast.model.last_season import NAIVE
from ledgerfed.tasks.forecast.model.level_shifts import describe_record_change, shift_in_words
from ledgerfed.tasks.forecast.model.narrowing import MOST_LATE, lateness
from ledgerfed.tasks.forecast.model.restating import restated
from ledgerfed.tasks.forecast.model.result import Forecast, Part
from ledgerfed.tasks.forecast.model.training.local import until

EXTRAPOLATED: Final = "extrapolated intervals"
"""The kind of the note of check 8."""
_NAIVE_WEIGHT_OF_SHIFT: Final = 0.1
"""The seasonal naive forecast gains weight when the models fail. From this weight on, we look for a shift."""
_NAIVE_WEIGHT_TO_REPORT: Final = 0.5
"""From this weight on, the seasonal naive forecast counts as much as all models together."""
_RARE_ZEROS_SHARE: Final = 0.02
"""Up to this share of the values, a zero marks a special day. More zeros are ordinary values."""
_DAILY_FREQUENCIES: Final = (Frequency(DAY), Frequency(1, Rule.BUSINESS_DAYS))


def diagnose_forecast(panel: Panel, basis: Basis, forecast: Forecast, horizon: int) -> Iterator[str]:
    """Yield the notes on the forecast of one series, by the checks 1 to 8 of the module's docstring.

    Args:
        panel: the series, with its covariates.
        basis: the lags and covariates that the federation's model uses.
        forecast: the finished forecast of that series.
        horizon: the number of rows that the user has asked for.
    """
    closed = closed_days(panel)
    # A forecast's times are in UTC if the series has a time zone. The checks need the table's wall times.
    forecast_times = panel.grid(panel.rows_at(forecast.times))

    # 1. A series too short for a model of its own. The forecast brings this note with it.
    if forecast.rests:
        yield forecast.rests

    # 2. The recent level.
    yield from _check_level(panel, forecast)

    # 3. Bounds.
    yield from _check_bounds(panel, forecast)

    # 4. Closed days. A forecast covers more rows than the horizon only if it had to skip to an open one.
    if closed != ClosedDays():
        yield Note(f"never has values on {closed}; they are left out", "closed days")
    covered_rows = len(forecast.times) + len(forecast.closed)
    if covered_rows > horizon:
        first_open = panel.frequency.label(forecast_times[0])
        yield decisive(
            f"is closed in all rows that were asked for; they are counted from {first_open} on instead",
            "closed ahead",
        )

    # 5. Missing values among the newest rows.
    missing_times = _find_missing_times(panel, basis, closed, forecast.after)
    if missing_times.size:
        first_missing = panel.frequency.label(missing_times[0])
        yield decisive(
            f"{missing_times.size} of the newest values are missing, from {first_missing} on; "
            "older ones stand in",
            "newest values missing",
        )

    # 6. Covariates: without future values, without recent readings, or with a mark that the past lacks.
    yield from shortfalls(panel, basis, forecast_times)
    yield from _check_late_readings(panel, basis)
    yield from never_met(panel, forecast_times)

    # 7. Days that may be closed every year.
    yield from _check_yearly_closures(panel, forecast_times)

    # 8. Prediction intervals beyond the horizons at which errors were measured.
    if forecast.bands and forecast.measured < horizon:
        yield decisive(
            f"too few rows to measure errors beyond horizon {forecast.measured}; from there on the width "
            "of the prediction intervals is extrapolated",
            EXTRAPOLATED,
        )


def count_late_rows(panel: Panel, newest_time: np.datetime64) -> int:
    """Return by how many rows a series ends before `newest_time`, the time of its table's newest value.

    It is 0 for a series that is up to date, or that has no value at all.
    """
    rows_with_value = np.flatnonzero(~np.isnan(panel.target))
    if not rows_with_value.size:
        return 0
    newest_row = panel.rows_at([newest_time])[0]
    return max(0, int(newest_row - rows_with_value[-1]))


def _check_level(panel: Panel, forecast: Forecast) -> Iterator[Note]:
    """Yield at most one note, on a change of level and the seasonal naive forecast's weight (check 2)."""
    naive_part = next((part for part in forecast.parts if part.name == NAIVE), None)
    is_shift_suspected = naive_part is not None and naive_part.weight >= _NAIVE_WEIGHT_OF_SHIFT
    level_change = _describe_level_change(panel, is_shift_suspected=is_shift_suspected)

    naive_weight = ""
    if naive_part is not None and naive_part.weight >= _NAIVE_WEIGHT_TO_REPORT:
        naive_weight = _describe_naive_weight(naive_part)

    # A new level can change the reader's decision. The weight alone only explains the method.
    if level_change and naive_weight:
        yield decisive(f"{level_change}; {naive_weight}", "recent level")
    elif level_change:
        yield decisive(level_change, "recent level")
    elif naive_weight:
        yield routine(naive_weight, "naive weight")


def _describe_level_change(panel: Panel, *, is_shift_suspected: bool) -> str:
    """Return a sentence on a recent change of level that no other note reports; empty if there is none."""
    # An unusual level is reported only if it came with a record change, or if the models fail at it.
    record_change = describe_record_change(panel)
    if not record_change and not is_shift_suspected:
        return ""

    # Training takes abrupt shifts out of the series, with a note on each. Only what remains is reported here.
    adjusted_panel, _ = restated(until(panel, 0), 0)

    # Prefer the sentence that says when the change began.
    longest_season = max(panel.frequency.cycles, default=1)
    if dated_shift := shift_in_words(adjusted_panel, longest_season):
        return dated_shift

    # If the record change remains, give its size in the user's own values.
    if describe_record_change(adjusted_panel):
        return record_change
    return ""


def _describe_naive_weight(naive_part: Part) -> str:
    """Return a sentence on the weight of the seasonal naive forecast."""
    rows_in_season = naive_part.parameters["rows"]
    repeated_value = "the last value" if rows_in_season == 1 else "last season's value"
    return (
        f"{repeated_value} has lately done better than the models, "
        f"and has {naive_part.weight:.0%} of the weight"
    )


def _check_bounds(panel: Panel, forecast: Forecast) -> Iterator[Note]:
    """Yield a note on each bound that the forecast or a prediction interval reaches (check 3)."""
    interval_ends = [end for interval in forecast.bands.values() for end in interval]
    predicted_values = np.concatenate([forecast.mean, *interval_ends])
    lower_bound, upper_bound = bounds(panel.target)  # infinite where the series has none
    for bound, side in ((lower_bound, "below"), (upper_bound, "above")):
        # That a forecast stops at 0 surprises nobody.
        if bound == 0:
            continue
        if np.isclose(predicted_values, bound, atol=0).any():
            yield Note(
                f"it often stands at {bound:,.10g} and was never {side}, so no forecast goes {side} that",
                "bounds",
            )


def _find_missing_times(panel: Panel, basis: Basis, closed: ClosedDays, newest_time: np.datetime64) -> Times:
    """Return the wall times of the newest rows that should have a value and have none (check 5)."""
    # Two kinds of rows count: gaps among the lags, and the rows by which the series trails its table.
    gap_rows = missing_rows(panel, basis)
    late_count = count_late_rows(panel, newest_time)
    if not gap_rows.size and not late_count:
        return panel.times[:0]
    extended_panel = until(panel, late_count)
    late_rows = np.arange(len(extended_panel) - late_count, len(extended_panel))
    empty_rows = np.concatenate([gap_rows, late_rows])

    # No value is expected on a closed day.
    is_closed = closed.rows(extended_panel)[empty_rows]
    times: Times = extended_panel.times[empty_rows[~is_closed]]

    # Nor is one expected in the hour that the clock skips when daylight saving time begins.
    if panel.zone is not None:
        times = times[~panel.zone.skips(times)]
    return times


def _check_late_readings(panel: Panel, basis: Basis) -> Iterator[Note]:
    """Yield a note on each observed covariate whose readings end before the target's values do (check 6)."""
    if not basis.observed:
        return
    aligned_panel = align(panel)
    for covariate in observed_in(basis):
        late_count = lateness(aligned_panel, covariate.modality, covariate.column)
        # With 0 the covariate is up to date. With None the series lacks it, or it has never varied.
        if not late_count:
            continue
        if late_count > MOST_LATE:
            consequence = "the forecast is made without it"
        else:
            consequence = "its own forecast stands in"
        rows = f"{late_count} rows" if late_count > 1 else "row"
        yield Note(f"{covariate.name!r} has no reading in the newest {rows}; {consequence}", "late readings")


def _check_yearly_closures(panel: Panel, forecast_times: Times) -> Iterator[Note]:
    """Yield at most one note, on the forecast days whose value was a rare 0 a year before (check 7)."""
    # Only in daily rows is one value a whole day.
    if panel.frequency not in _DAILY_FREQUENCIES:
        return

    # In a series with negative values, 0 is a value like any other.
    if (panel.target < 0).any():
        return

    # Frequent zeros are intermittent demand, and say nothing about their dates.
    is_zero = panel.target == 0
    value_count = np.count_nonzero(~np.isnan(panel.target))
    if is_zero.sum() > _RARE_ZEROS_SHARE * value_count:
        return

    # Dates are compared as texts, so 29 February matches no day of the year before.
    zero_dates = set(np.datetime_as_string(panel.times[is_zero], unit="D"))
    suspect_dates = []
    for date in np.datetime_as_string(forecast_times, unit="D"):
        year, month_and_day = date.split("-", maxsplit=1)
        if f"{int(year) - 1}-{month_and_day}" in zero_dates:
            suspect_dates.append(date)
    if suspect_dates:
        yield Note(
            f"a year before {', '.join(suspect_dates)} the value was 0. If you are closed on such days, "
            "mark them in a column, such as 'closed', in the rows to come, too",
            "closed last year",
        )
