"""Says which rows of a forecast make up each total.

Rules:
- a row belongs to the period in which its time lies on the series' local clock. So a day has 23 or 25 hourly
  rows when the clock changes;
- a period is whole if all its rows lie in the horizon, the closed ones too. Other periods have no total;
- without a period, each row is a total by itself.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import ONE_HOUR, Booleans, Integers, Times
from ledgerfed.data.tables.grid.period_bounds import Periods
from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import MOST_HORIZON
from ledgerfed.tasks.forecast.model.one_series import next_times
from ledgerfed.tasks.forecast.model.result import Forecast


@dataclass(frozen=True, slots=True, eq=False)
class WholePeriods:
    """The p whole periods in the horizon of a forecast, which has h times that are not closed.

    Attributes:
        numbers: ascending, and the same for the same period of another series; int64 [p].
        dates: the time of each total, an instant if the series has a zone; [p].
        has_row: which of the forecast's times each period has, bool [p, h].
        lengths: how many rows each has, the closed ones too; int64 [p].
        reaches: how many rows ahead each ends, int64 [p].
    """

    numbers: Integers
    dates: Times
    has_row: Booleans
    lengths: Integers
    reaches: Integers


def whole_periods(panel: Panel, forecast: Forecast, periods: Periods | None) -> WholePeriods:
    """Return the whole periods in the horizon of a panel's forecast; InvalidValueError: there is none."""
    times = np.union1d(forecast.times, forecast.closed)
    if periods is None:
        of_rows = panel.frequency.ticks(times)  # a month is the same, on whichever day it is dated
        numbers, dates = of_rows, times
    else:
        before, *inside, beyond = _period_numbers(panel, forecast, periods, len(times) + 1).tolist()
        of_rows = np.array(inside)
        numbers = np.setdiff1d(of_rows, [before, beyond])
        if not numbers.size:
            raise InvalidValueError(_too_short(panel, forecast, periods, len(times)))
        dates = _first_instants(panel, periods.dates(numbers))
    has_row = numbers[:, None] == of_rows
    reaches = len(times) - np.argmax(has_row[:, ::-1], axis=1)
    is_open = np.isin(times, forecast.times)
    return WholePeriods(numbers, dates, has_row[:, is_open], has_row.sum(axis=1), reaches)


def wall_times(panel: Panel, instants: Times) -> Times:
    """Return what the panel's clock shows at the times of a forecast."""
    return instants if panel.zone is None else panel.zone.walls(instants)


def _period_numbers(panel: Panel, forecast: Forecast, periods: Periods, steps: int) -> Integers:
    """Return the periods of the newest known row and of so many rows after it, int64 [1 + steps]."""
    newest_row = int(panel.rows_at([forecast.after])[0])
    start, times = next_times(panel, newest_row, steps, forecast.after)
    return periods.numbers(wall_times(panel, np.append(start, times)))


def _first_instants(panel: Panel, walls: Times) -> Times:
    """Return the instants of wall times; where the clock skips one, such as a midnight, that after it."""
    if panel.zone is None:
        return walls
    return np.asarray(panel.zone.instants(walls) + panel.zone.skips(walls) * ONE_HOUR)


def _too_short(panel: Panel, forecast: Forecast, periods: Periods, steps: int) -> str:
    """Return the message on a horizon without a whole period, with the shortest horizon that has one."""
    numbers = _period_numbers(panel, forecast, periods, MOST_HORIZON + 1)
    last_rows = np.flatnonzero(np.diff(numbers))  # the first ends the period of the newest known row
    remedy = "choose a shorter period, or sum the table to longer rows"
    if len(last_rows) > 1:
        remedy = f"ask for a horizon of {last_rows[1]} or more"
    return (
        f"a horizon of {steps} after {forecast.label(forecast.after)} holds no whole "
        f"period of {periods.frequency}; {remedy}"
    )
