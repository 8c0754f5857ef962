"""Forecasts totals: it runs the forecasts of the rows, and adds each series up as soon as it is there.

Rules:
- totals come as `Forecasts`, with a time for each whole period, so every table of forecasts can show them;
- a series without a forecast is left out of its member's total, and a note says so;
- a total with too few past errors has no prediction interval, and a note says so.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace

import numpy as np

from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Integers
from ledgerfed.display.notes import decisive, kind_of
from ledgerfed.limits import checked_horizon, some_of
from ledgerfed.tasks.forecast.model.diagnostics import EXTRAPOLATED
from ledgerfed.tasks.forecast.model.past_errors import ErrorRequest
from ledgerfed.tasks.forecast.model.result import Forecast, Forecasts, PastErrors
from ledgerfed.tasks.forecast.totals.intervals import FEWEST, earlier_origins, total_intervals
from ledgerfed.tasks.forecast.totals.sums import Sums, add_series, sum_rows
from ledgerfed.tasks.forecast.totals.total import Total
from ledgerfed.tasks.forecast.totals.whole_periods import wall_times, whole_periods


def forecast_totals(
    forecast_rows: Callable[..., Forecasts],
    panels: Sequence[Panel],
    steps: int,
    total: Total,
    member_of: Mapping[str, str],
) -> Forecasts:
    """Return the totals of the forecasts of some panels, which have one frequency.

    Args:
        forecast_rows: `forecast_all` for these `panels` and `steps`, with all its arguments but `errors`.
        member_of: the member of each series, which names a total over series.
    Raises:
        InvalidValueError: the period does not suit the rows, or the horizon holds no whole period.
    """
    frequency = panels[0].frequency
    total.require_suits(frequency)
    collector = _Collector(panels, total, member_of, earlier_origins(frequency, checked_horizon(steps)))
    rows = forecast_rows(errors=ErrorRequest(collector.origins, collector.add))
    totals = collector.totals()
    on_rows = [note for note in rows.notes if kind_of(note) != EXTRAPOLATED]  # no total's interval is
    notes = [*_on_missing_intervals(totals), *on_rows]
    if total.over_series:
        notes = [*_on_missing_series(panels, rows.found, member_of), *notes]
    return Forecasts(totals, tuple(notes))


class _Collector:
    """Holds the totals so far. The past errors of all series would be too many to keep."""

    def __init__(
        self, panels: Sequence[Panel], total: Total, member_of: Mapping[str, str], origins: Integers
    ) -> None:
        self.origins = origins
        self._panels = {panel.name: panel for panel in panels}
        self._total = total
        self._member_of = member_of
        self._first_time: np.datetime64 | None = None
        self._of_series: list[Forecast] = []
        self._of_members: dict[str, Sums] = {}

    def add(self, forecast: Forecast, past: PastErrors) -> None:
        """Add the forecast of one series."""
        panel = self._panels[forecast.series]
        if self._first_time is None:  # periods such as 3D begin there, for all series alike
            self._first_time = wall_times(panel, np.union1d(forecast.times, forecast.closed))[0]
        periods = whole_periods(panel, forecast, self._total.periods(self._first_time))
        sums = sum_rows(forecast, past, periods)
        if not self._total.over_series:
            self._of_series.append(_as_forecast(forecast.series, sums, self.origins))
            return
        member = self._member_of[forecast.series]
        if member in self._of_members:
            sums = add_series(self._of_members[member], sums)
        self._of_members[member] = sums

    def totals(self) -> tuple[Forecast, ...]:
        """Return the totals of each series, or of each member."""
        if not self._total.over_series:
            return tuple(self._of_series)
        return tuple(_as_forecast(member, sums, self.origins) for member, sums in self._of_members.items())


def _as_forecast(name: str, sums: Sums, origins: Integers) -> Forecast:
    summands, is_open = sums.summands, sums.summands.rows > 0
    bands = total_intervals(sums, origins, sums.first.bands)
    return replace(
        sums.first,
        series=name,
        times=sums.dates[is_open],
        mean=summands.mean[is_open],
        alone=summands.alone[is_open],
        naive=summands.naive[is_open],
        bands={level: (lower[is_open], upper[is_open]) for level, (lower, upper) in bands.items()},
        measured=int(is_open.sum()),
        closed=sums.dates[~is_open],
        rests="",
        parts=(),
        notes=(),
    )


def _on_missing_series(
    panels: Sequence[Panel], forecasts: Sequence[Forecast], member_of: Mapping[str, str]
) -> Iterator[str]:
    members = {member_of[panel.name] for panel in panels}
    with_forecast = {forecast.series for forecast in forecasts}
    missing = [name for name, member in member_of.items() if member in members and name not in with_forecast]
    if missing:
        yield decisive(f"the totals leave out the series without a forecast: {some_of(missing)}")


def _on_missing_intervals(totals: Sequence[Forecast]) -> Iterator[str]:
    lacking = [total.series for total in totals if np.isnan([*total.bands.values()]).any()]
    if lacking:
        yield decisive(
            f"no prediction interval for totals of {some_of(lacking)}: it needs the errors of {FEWEST} "
            "earlier totals with few gaps; give a longer history, or a shorter period or horizon"
        )
