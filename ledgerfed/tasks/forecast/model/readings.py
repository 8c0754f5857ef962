"""Forecasts a series' observed covariates, for the horizons at which their lags are not known yet.

Rules:
- a forecast made h rows ahead uses readings up to h rows before its row. A later one is replaced by its own
  forecast, so past errors contain that uncertainty and the prediction intervals widen with it;
- a covariate is forecast directly for each distance, by a regression on what passes
  `data.regression.screening`: the newest values of all covariates and of the target, its own value in earlier
  seasons, and the calendar;
- at times of the day or week at which it never changes, such as weekends, the row before is repeated;
- a covariate whose newest reading is late is taken to be as late in all rows, so that past errors are those
  of such forecasts.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.regression.basis import ChannelTerm
from ledgerfed.data.regression.design import Design, back, channel_readings
from ledgerfed.data.regression.observed import never
from ledgerfed.data.regression.screening import select
from ledgerfed.data.series import Panel, Standardisation, align
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.tasks.forecast.model.narrowing import lateness

NEWEST: Final = 3
"""How many of its own newest readings a covariate may be forecast from."""
SEASONS: Final = 4
ROWS_PER_TERM: Final = 10
Channel = tuple[str, str]


@dataclass(frozen=True, slots=True, eq=False)
class Readings:
    """A series' observed covariates in standardised units: `values` float64 [T] of each, NaN where missing.

    `late` says by how many rows each is older than the target. `rows` are the series' regression rows on lags
    of the target, of which the first `trained` may be fitted to.
    """

    values: dict[Channel, Floats]
    late: dict[Channel, int]
    rows: Design
    trained: int

    def expected(self, steps: int) -> Floats:
        """Return the observed columns as known 1 to `steps` rows before each row, float64 [steps, T, k]."""
        terms = list(self.rows.basis.observed.values())
        found = np.empty((steps, len(self.rows.y), len(terms)))
        forecasts = {channel: self._forecasts(channel, steps - 1) for channel in self.values}
        for place, term in enumerate(terms):
            channel = _channel(term)
            for ahead in range(1, steps + 1):
                age = max(0, ahead - term.lag + self.late[channel])
                found[ahead - 1, :, place] = back(forecasts[channel][age], term.lag)
        return np.nan_to_num(found)

    def complete(self) -> Booleans:
        """Return the rows whose one-step forecast had all the readings that the next one has, bool [T]."""
        terms = [(_channel(term), term.lag) for term in self.rows.basis.observed.values()]
        needed = [back(self.values[channel], max(lag, 1 + self.late[channel])) for channel, lag in terms]
        return np.asarray(~np.isnan(np.array(needed)).any(axis=0))

    def _forecasts(self, channel: Channel, farthest: int) -> list[Floats]:
        """Return each reading as expected from those 0, 1, 2, ... rows before it, float64 [T] each."""
        values, late = self.values[channel], self.late[channel]
        changes = np.abs(values - back(values, 1))[: self.trained] > 0
        repeats = never(np.pad(changes, (0, len(values) - len(changes))), self.rows.basis.frequency)
        found = [values]
        for age in range(1, farthest + late + 1):
            found.append(
                np.where(repeats, back(found[-1], 1), self._regressed(channel, age - late, ~repeats))
            )
        return found

    def _regressed(self, channel: Channel, distance: int, counting: Booleans) -> Floats:
        """Return each reading as it was expected when the target was known up to `distance` rows before."""
        values = self.values[channel]
        X = np.nan_to_num(np.column_stack([*self._predictors(channel, distance), np.ones(len(values))]))
        fitted = counting & ~np.isnan(values) & (np.arange(len(values)) < self.trained)
        fitted[: distance + self.late[channel]] = False
        if fitted.sum() < ROWS_PER_TERM:
            return np.zeros(len(values))
        rows = replace(self.rows, X=X, y=values, rows=fitted, weights=None, standing=None)
        used = [*select([rows], range(X.shape[1] - 1), int(fitted.sum()) // ROWS_PER_TERM), -1]
        return np.asarray(X[:, used] @ np.linalg.lstsq(X[fitted][:, used], values[fitted], rcond=None)[0])

    def _predictors(self, channel: Channel, distance: int) -> list[Floats]:
        own, age, basis = self.values[channel], distance + self.late[channel], self.rows.basis
        found = [back(own, age + older) for older in range(NEWEST)]
        found += [back(self.rows.y, max(0, distance) + older) for older in range(2)]
        found += [back(v, max(0, distance + self.late[c])) for c, v in self.values.items() if c != channel]
        if (cycle := basis.frequency.season) > 1:
            usual = np.nan_to_num(
                [back(own, cycle * (earlier - -age // cycle)) for earlier in range(SEASONS)]
            )
            before = np.nan_to_num([back(own, age + cycle * (1 + earlier)) for earlier in range(SEASONS)])
            found += [usual[0], usual.mean(axis=0), before.mean(axis=0)]
        first = basis.past + len(basis.channels)
        return [*found, *self.rows.X[:, first : first + len(basis.calendar)].T]


def readings_of(panel: Panel, rows: Design, scale: Standardisation, trained: int) -> Readings | None:
    """Return the observed covariates of a series with these `rows`; None if their basis has none."""
    terms = {_channel(term): term for term in rows.basis.observed.values()}
    if not terms:
        return None
    aligned = align(panel)
    values = {channel: channel_readings(aligned, term, scale) for channel, term in terms.items()}
    return Readings(values, {channel: lateness(aligned, *channel) or 0 for channel in terms}, rows, trained)


def _channel(term: ChannelTerm) -> Channel:
    return term.modality, term.channels[0]
