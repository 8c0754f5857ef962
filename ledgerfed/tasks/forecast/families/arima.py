"""ARIMA, ARMA and MA with seasonal terms; the node's own values decide the order.

If the series shows a season (`seasonality`), the model describes the seasonal difference, otherwise the
series about its mean; either may be differenced once more. The seasonal difference comes with a moving
average at the season, which compensates for the correlation that differencing adds. `arma_search` chooses
the order and `arma_likelihood` estimates the coefficients. Box &
Jenkins, Time Series Analysis, chapters 4, 5 and 9.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import ClassVar, Final

import numpy as np

from ledgerfed.data.regression.design import Design
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families.arma_forms import dense, innovations_form, with_season
from ledgerfed.tasks.forecast.families.arma_search import best_order
from ledgerfed.tasks.forecast.families.kalman import LinearGaussian
from ledgerfed.tasks.forecast.families.orders import LEAST_ROWS, Order, grid
from ledgerfed.tasks.forecast.families.paths import FromPaths, numbered
from ledgerfed.tasks.forecast.families.runs import differenced
from ledgerfed.tasks.forecast.families.seasonality import season_modelled, season_too_long
from ledgerfed.tasks.forecast.families.state_space import newest, on_grid, stretch
from ledgerfed.tasks.forecast.families.trends import faded_drift

MOST_ROWS: Final = 2_000
"""How many of the newest rows are fitted to."""


@dataclass(frozen=True, slots=True)
class FittedARIMA(FromPaths):
    """Coefficients of φ(B) = 1 − φ₁B − …, θ(B) = 1 + θ₁B + … and Θ(B^s); `mean` is that of the differences.

    It predicts by a Kalman filter over the series, episode by episode. The first values of an episode, which
    have nothing before them to take a difference from, only start the filter.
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

    def described(self) -> dict[str, float]:
        """Return the order, the mean or drift, the coefficients and the noise variance."""
        order = self.order
        found: dict[str, float] = {"p": order.p, "d": order.d, "q": order.q}
        if order.season:
            found |= {"season": order.season, "seasonal_ma": self.seasonal_ma[0]}
        if order.has_mean:
            found["drift" if order.drift else "mean"] = self.mean
        return found | numbered("ar", self.ar) | numbered("ma", self.ma) | {"variance": self.s2}

    def paths(self, design: Design, steps: int) -> Floats:
        """Return forecasts made 1 to `steps` rows before each row, float64 [steps, T]; a drift fades."""
        found, ahead = (
            self.system().paths(stretch(design, self.order.season), steps),
            np.arange(1.0, steps + 1),
        )
        excess = self.order.drift * self.mean * (ahead - faded_drift(ahead, int(design.rows.sum())))
        return np.asarray(found - excess[:, None])

    def system(self) -> LinearGaussian:
        """Return the model with the states of the differences, the last `order.lost` values, and a 1."""
        ma, _ = with_season(self.ma, self.seasonal_ma, self.order.season)
        form = innovations_form(np.array([1.0, *(-value for value in self.ar)]), dense(ma, 1.0))
        m, lost = len(form.K), self.order.lost
        unit = np.eye(m + lost + 1)
        z = np.concatenate([unit[0, :m], -self.order.difference[1:], [self.mean]])
        F, P, noise = np.zeros_like(unit), np.zeros_like(unit), np.zeros(len(unit))
        F[:m, :m], F[-1, -1], P[:m, :m], noise[:m] = form.F, 1.0, form.P, form.K
        if lost:
            F[m], F[m + 1 : -1], noise[m] = z, unit[m:-2], 1.0
        return LinearGaussian(F, z, np.outer(noise, noise), noise, 1.0, unit[-1], P, unit[m:-1].sum(axis=0))


@dataclass(frozen=True, slots=True)
class ARMA:
    """Autoregressive moving average, seasonal if the series is."""

    name: ClassVar[str] = "arma"
    exchange_weight: ClassVar[float] = 0.0
    univariate: ClassVar[bool] = True
    differences: ClassVar[tuple[int, ...]] = (0,)
    largest_p: ClassVar[int] = 3

    def fit(self, design: Design) -> FittedARIMA:
        """Return the fit of the order with the least AICc; raises FitError when none can be fitted."""
        season = _season(design.for_form)
        orders = grid(self.largest_p, 3, season, self.differences, drift=1 in self.differences)
        order, fit = best_order(self.name, _fitted_values(design, season), orders)
        mean, s2 = on_grid((fit.mean, fit.s2))
        if s2 == 0:
            raise FitError(f"{self.name!r} leaves a noise variance of {fit.s2}; the series is constant")
        ar, ma, seasonal = map(on_grid, (fit.ar, fit.ma, fit.seasonal_ma))
        return FittedARIMA(order, mean, ar, ma, seasonal, s2, self.name)


class MA(ARMA):
    """Moving average, seasonal if the series is."""

    name: ClassVar[str] = "ma"
    largest_p: ClassVar[int] = 0


class ARIMA(ARMA):
    """ARIMA, with a difference, drift and season where the series has them."""

    name: ClassVar[str] = "arima"
    differences: ClassVar[tuple[int, ...]] = (0, 1)
    prior: ClassVar[float] = 2.0

    def work(self, design: Design) -> float:
        """Return the work of a fit and its paths; infinite with too few rows, or too long a season."""
        season = _season(design)
        known = ~np.isnan(differenced(_fitted_values(design, season), Order(season=season)))
        if known.sum() < LEAST_ROWS or season_too_long(design):
            return math.inf
        edges = np.flatnonzero(np.diff(known, prepend=False, append=False))
        lengths = edges[1::2] - edges[::2]
        searched = len(lengths) * int(lengths.max()) / 100 + len(np.unique(lengths))
        filtered = len(design.y) / (100 if season or len(lengths) > 1 else 1_000)
        return 30 + (searched + filtered) * (1 + season / 10) + 2 * season


def _season(design: Design) -> int:
    """Return the season of the model: 0 if the series shows none, or has too few seasonal differences."""
    season = season_modelled(design)
    differences = differenced(_fitted_values(design, season), Order(season=season))
    return season if (~np.isnan(differences)).sum() >= LEAST_ROWS else 0


def _fitted_values(design: Design, season: int) -> Floats:
    """Return the values that the coefficients are estimated from, float64 [T].

    With a season, gaps inside an episode are interpolated about the mean of each phase: the likelihood takes
    runs between gaps as independent, and short ones say nothing of the seasonal moving average.
    """
    given = stretch(newest(design, MOST_ROWS), season)
    if not season:
        return given.y
    filled = given.y.copy()
    for y in given.episodes(filled):
        seen = np.flatnonzero(~np.isnan(y))
        if len(seen):
            rows, phases = np.arange(seen[0], seen[-1] + 1), seen % season
            usual = np.bincount(phases, y[seen], season) / np.maximum(
                np.bincount(phases, minlength=season), 1
            )
            y[rows] = usual[rows % season] + np.interp(rows, seen, y[seen] - usual[phases])
    return filled
