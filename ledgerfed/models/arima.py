"""ARIMA, ARMA and MA with seasonal terms; the node's own values decide the order.

If the basis has a season, the model describes the seasonal difference, otherwise the series about its mean;
either may be differenced once more. The seasonal difference comes with a moving average at the season, which
compensates for the correlation that differencing adds. `arma_likelihood` estimates the coefficients. Box &
Jenkins, Time Series Analysis, chapters 4, 5 and 9.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import ClassVar, Final

import numpy as np

from ledgerfed.errors import FitError
from ledgerfed.exchange.design import Design, back
from ledgerfed.models.arma_forms import InnovationsForm, dense, innovations_form, with_season
from ledgerfed.models.arma_likelihood import fit_likelihood
from ledgerfed.models.iterated import require_steps
from ledgerfed.models.orders import ROWS_PER_COEFFICIENT, Order, aicc, grid, near_unit_root, season_of
from ledgerfed.models.state_space import on_grid, stretch
from ledgerfed.series.arrays import Floats

_FADED: Final = 2.0**-40


@dataclass(frozen=True, slots=True)
class FittedARIMA:
    """Coefficients of φ(B) = 1 − φ₁B − …, θ(B) = 1 + θ₁B + … and Θ(B^s); `mean` is that of the differences.

    It predicts by a Kalman filter over the series, episode by episode. The differences follow s' = F s + K e
    and w = mean + s[0] + e. At the start of an episode the state s is uncertain, so the filter also tracks
    the covariance of its error, which decides how far an innovation e moves the state. Once that covariance
    has vanished, the gain is K (Harvey, Forecasting, Structural Time Series Models and the Kalman Filter,
    1989, 3.3). A missing value is replaced by its prediction; a gap long enough to end an episode restarts
    the filter.
    """

    order: Order
    mean: float
    ar: tuple[float, ...]
    ma: tuple[float, ...]
    seasonal_ma: tuple[float, ...]
    s2: float = 1.0
    family: str = "arima"

    @property
    def parameters(self) -> tuple[float, ...]:
        """The order (p, d, q), (P, D, Q) and the season, then the mean, φ, θ, Θ and the noise variance."""
        order, seasonal = self.order, self.order.season > 0
        numbers = (order.p, order.d, order.q, 0, seasonal, seasonal, order.season)
        return (*map(float, numbers), self.mean, *self.ar, *self.ma, *self.seasonal_ma, self.s2)

    def one_step(self, design: Design) -> Floats:
        """Return predictions of the series itself, float64 [T]; NaN before the rows that are filtered.

        The first values of an episode, which have nothing before them to take a difference from, are
        predicted as 0.
        """
        return self.ahead(design, 1)

    def ahead(self, design: Design, steps: int) -> Floats:
        """Return predictions made `steps` grid steps before, float64 [T]; NaN where the past is too short.

        Predictions replace the values that are not known yet (Box & Jenkins, Time Series Analysis, 5.1).
        """
        require_steps(steps)
        given = stretch(design, self.order.season)
        ma, _ = with_season(self.ma, self.seasonal_ma, self.order.season)
        form = innovations_form(np.array([1.0, *(-value for value in self.ar)]), dense(ma, 1.0))
        parts = np.split(given.y, np.flatnonzero(given.restarts)[1:])
        episodes = [self._episode(form, part) for part in parts]
        first, values, states = (np.concatenate(column) for column in zip(*episodes, strict=True))
        found, difference = [first], self.order.difference
        for h in range(2, steps + 1):
            states = states @ form.F.T
            total = self.mean + back(states[:, 0], h - 1)
            for lag in (np.flatnonzero(difference[1:]) + 1).tolist():
                total -= difference[lag] * back(found[h - 1 - lag] if lag < h else values, lag)
            found.append(total)
        return given.placed(found[-1])

    def _episode(self, form: InnovationsForm, y: Floats) -> tuple[Floats, Floats, Floats]:
        """Return the predictions [T], y with them in its gaps [T], and the state before each row [T, m]."""
        difference, lost, missing = self.order.difference[1:], self.order.lost, np.isnan(y)
        values, predictions = y.copy(), np.zeros(len(y))
        for t in np.flatnonzero(missing[:lost]).tolist():
            values[t] = values[t - 1] if t else 0.0
        state, error = np.zeros(len(form.K)), form.P
        states = np.full((len(y), len(state)), np.nan)
        for t in range(lost, len(y)):
            past = float((difference * values[t - lost : t][::-1]).sum())
            predictions[t] = self.mean - past + state[0]
            states[t], state = state, form.advance(state)
            if missing[t]:
                values[t] = predictions[t]
                error = form.advance(form.advance(error).T) + np.outer(form.K, form.K)
                continue
            gain, error = _learn(form, error)
            state += gain * (y[t] - predictions[t])
        return predictions, values, states


@dataclass(frozen=True, slots=True)
class ARIMA:
    """ARIMA(p, d, q) with d = 0 or 1, times (0, 1, 1) at the season of the basis if it has one."""

    name: ClassVar[str] = "arima"
    exchange_weight: ClassVar[float] = 0.0
    differences: ClassVar[tuple[int, ...]] = (0, 1)
    largest_p: ClassVar[int] = 3

    def fit(self, design: Design) -> FittedARIMA:
        """Return the fit of the order with the least AICc; raises FitError when none can be fitted."""
        orders = grid(self.largest_p, 3, season_of(design.basis), self.differences)
        return _fit_best(self.name, design, orders)


class ARMA(ARIMA):
    """ARMA(p, q), times (0, 1, 1) at the season of the basis if it has one."""

    name: ClassVar[str] = "arma"
    differences: ClassVar[tuple[int, ...]] = (0,)


class MA(ARMA):
    """MA(q), times (0, 1, 1) at the season of the basis if it has one."""

    name: ClassVar[str] = "ma"
    largest_p: ClassVar[int] = 0


def _fit_best(family: str, design: Design, candidates: Sequence[Order]) -> FittedARIMA:
    """Return the fit of the candidate with the least AICc on the values that the rows of `design` use.

    All candidates are compared on the same values: if some difference once more than others, the first value
    of every run does not count for any of them. One that cannot be fitted takes no part; the message of the
    FitError that is raised if none can has the first reason.
    """
    y = stretch(design, candidates[0].season).y
    most = max(order.d for order in candidates)
    best, least, reason = None, math.inf, ""
    for order in candidates:
        try:
            fit = fit_likelihood(y, order)
            if near_unit_root(fit.ar, fit.ma, reverting=order.d == most):
                raise FitError(f"ARIMA{order} has a root on the unit circle")
        except FitError as error:
            reason = reason or f": {error}"
            continue
        criterion, rows = fit.criterion, fit.rows
        if order.d < most:
            criterion, rows = criterion - fit.opening, rows - fit.runs
        value = aicc(criterion, rows, order.size + 1)
        if value < least and rows >= ROWS_PER_COEFFICIENT * order.size:
            best, least = (order, fit), value
    if best is None:
        raise FitError(f"{family!r} finds no order for so few rows; train on more{reason}")
    order, fit = best
    mean, s2 = on_grid((fit.mean, fit.s2))
    if s2 == 0:
        raise FitError(f"{family!r} leaves a noise variance of {fit.s2}; the series is constant")
    return FittedARIMA(order, mean, on_grid(fit.ar), on_grid(fit.ma), on_grid(fit.seasonal_ma), s2, family)


def _learn(form: InnovationsForm, error: Floats) -> tuple[Floats, Floats]:
    """Return by how much an innovation moves the state, and the covariance of the state's error then."""
    if np.abs(error).max() <= _FADED:
        return form.K, error
    spread, variance = form.advance(error), 1.0 + error[0, 0]
    gain = (spread[:, 0] + form.K) / variance
    return gain, form.advance(spread.T) + np.outer(form.K, form.K) - variance * np.outer(gain, gain)
