"""Reads the newest daily values from a forecasting federation's sums.

A sum holds the products of lags, weekdays and target. The sums of a column and of the same column a day later
differ by the values at the two ends of the batch, so these can be read, as far as clipping leaves them. The
reader knows the program, the batch's dates, and the stations' earlier years.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache, partial

import numpy as np

from benchmarks.privacy.secure_leaks_views import Batch, Reading
from ledgerfed.consensus.aggregation.bounded_step import RADIUS, ROOT_TWO
from ledgerfed.consensus.information.sums import INFORMATION, plan_of
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.regression import Basis, model_to_theta
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.regression.information import RIDGE
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.node.training.bounded_update import Whitening
from ledgerfed.node.training.sum_task import SumTask
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.forecast.defaults import configuration, forecast_privacy
from ledgerfed.tasks.forecast.model.training.batches import next_batch
from ledgerfed.tasks.forecast.model.training.sums import _CAPS, ForecastSums

DAYS = 400
KNOWN = 1100
"""The reader knows so many days, which end before any batch begins."""
STEPS = 25
FITTED = 3
"""Up to so many series are fitted to a sum one by one; of more, only the mean is read."""


@dataclass(frozen=True, eq=False)
class Stations:
    """Members with one railway station each, under a founder's default terms."""

    basis: Basis
    panels: list[Panel]
    config: FederationConfig

    @classmethod
    def drawn(cls, members: int, rng: np.random.Generator) -> Stations:
        """Return random stations over a random span of DAYS."""
        stations, end = _stations(), int(rng.integers(1500, 5000))
        chosen = (stations[k].head(end).newest(DAYS) for k in rng.permutation(len(stations))[:members])
        panels = [replace(panel, modalities=()) for panel in chosen]
        basis = shared_columns(panels[0].target_name, panels[0].unit, panels[0].period, DAYS)
        config = SecureSettings().applied(
            configuration("study", basis, members), forecast_privacy(basis, DAYS)
        )
        return cls(basis, panels, config)

    def tasks(self) -> list[SumTask]:
        return [ForecastSums(partial(tuple, [panel])) for panel in self.panels]

    def rows(self, batch: Batch, member: int) -> tuple[Floats, Floats]:
        """Return the weekdays [n, 7] of a member's batch, and its values, lags first, in its own units."""
        start = batch.starts[member]
        terms = self.basis, start.before.privacy, start.spent, start.before.sums.opened
        X, y = next_batch([self.panels[member]], *terms).series[0].sample()
        lags = self.basis.lags
        return X[:, len(lags) :], np.r_[X[: max(lags), len(lags) - 1], y]


class Reader:
    """Reads the sums of one batch."""

    def __init__(self, stations: Stations, batch: Batch) -> None:
        self._lags, self._plan = stations.basis.lags, plan_of(batch.before)
        self._whitener, self._theta = Whitening(self._plan.bounds).whitener, model_to_theta(self._plan.base)
        rows = {member: stations.rows(batch, member) for member in batch.summands}
        self.true = {member: values for member, (_, values) in rows.items()}
        self._weekdays, values = next(iter(rows.values()))
        known = self._earlier(len(values))
        sent = self.sent(known)
        self._usual, self._centre = known.mean(0), sent.mean(0)
        sent, self._apart = sent - self._centre, known - self._usual
        self._slopes = np.linalg.solve(sent.T @ sent + 1e-5 * np.eye(sent.shape[1]), sent.T @ self._apart)
        self._spread = np.linalg.cholesky(np.cov(known.T) + 1e-4 * np.eye(len(values)))

    def sent(self, series: Floats) -> Floats:
        """Return the updates [k, numbers] of series [k, values] in radii, as members make them."""
        series, reach, (n, _) = _standard(series), max(self._lags), self._weekdays.shape
        lagged = series[:, reach + np.arange(n)[:, None] - self._lags]
        X = np.concatenate([lagged, np.broadcast_to(self._weekdays, (len(series), n, 7))], 2)
        errors, W, d = series[:, reach:] - X @ self._theta, self._whitener, len(self._theta)
        weight = 1 / np.sum(errors**2, 1)[:, None]
        gradient = (weight * (errors[:, None] @ X)[:, 0] - RIDGE * self._theta) @ W.T
        values, axes = np.linalg.eigh(W @ (weight[..., None] * (X.mT @ X) + RIDGE * np.eye(d)) @ W.T)
        fits = np.linalg.norm(np.minimum(values[:, None], _CAPS[:, None]) - 1, axis=2) <= INFORMATION / ONE
        kept = 1 / np.maximum(1, values / _CAPS[np.where(fits.any(1), fits.argmax(1), -1), None])
        gradient = ((axes * kept[:, None]) @ axes.mT @ gradient[..., None])[..., 0]
        difference = (axes * (kept * values - 1)[:, None]) @ axes.mT * np.where(np.eye(d), 1, ROOT_TWO / ONE)
        bounds, (i, j) = self._plan.bounds, np.triu_indices(d)
        blocks = gradient * ONE / bounds.gradient, difference[:, i, j] * ONE / bounds.information
        return np.hstack([b / np.maximum(1, np.linalg.norm(b, axis=1, keepdims=True)) for b in blocks])

    def mean_series(self, reading: Reading) -> Floats:
        """Return the mean of the members' series, by a regression on the updates of earlier years."""
        return (
            self._usual + (np.array(reading.total) / RADIUS / reading.members - self._centre) @ self._slopes
        )

    def fitted_series(self, reading: Reading) -> Floats:
        """Return as many series as there are members, whose updates add up to the total (Gauss-Newton)."""
        k, total, size = reading.members, np.array(reading.total) / RADIUS, len(self._usual)
        drawn = self._apart[np.random.default_rng(0).integers(0, len(self._apart), k)]
        series = self.mean_series(reading) + (drawn - drawn.mean(0)) / 2
        misfit, damping = self.sent(series).sum(0) - total, 1e-3
        for _ in range(STEPS):
            moved = self.sent((series[:, None] + 1e-5 * self._spread.T).reshape(-1, size))
            J = (moved.reshape(k, size, -1) - self.sent(series)[:, None]).reshape(k * size, -1) / 1e-5
            for _ in range(6):
                step = J @ np.linalg.solve(J.T @ J + damping * np.eye(len(total)), misfit)
                tried = _standard(series - step.reshape(k, size) @ self._spread.T)
                if np.sum((found := self.sent(tried).sum(0) - total) ** 2) < misfit @ misfit:
                    series, misfit, damping = tried, found, max(1e-9, damping / 5)
                    break
                damping *= 5
        return series

    def newest(self, reading: Reading, member: int) -> tuple[float, float]:
        """Return how far off a member's newest value is read: as the mean of all, and from fitted series.

        The reader is told which fitted series is the member's, by the week before.
        """
        true = self.true[member]
        mean = abs(self.mean_series(reading)[-1] - true[-1])
        if reading.members > FITTED:
            return mean, mean
        off = self.fitted_series(reading) - true
        return mean, abs(off[np.sum(off[:, -8:-1] ** 2, 1).argmin(), -1])

    def _earlier(self, length: int) -> Floats:
        """Return all stations' known windows that end on the batch's weekday."""
        stations = _stations()
        last = (stations[0].times[:KNOWN].astype("datetime64[D]").astype(int) + 3) % 7
        ends = [end for end in np.flatnonzero(last == self._weekdays[-1].argmax()) + 1 if end >= length]
        return _standard(np.array([panel.target[end - length : end] for panel in stations for end in ends]))


def by_weekday(values: Floats) -> float:
    """Return the error of the mean of the same weekday's earlier values as a guess of the newest one."""
    return abs(values[-8::-7].mean() - values[-1])


def _standard(series: Floats) -> Floats:
    return (series - series.mean(1, keepdims=True)) / series.std(1, keepdims=True)


_stations = cache(load_transit)
