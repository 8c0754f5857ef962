"""Structural time series: level, trend and seasonal, each a random walk of its own variance.

The models are those of statsmodels' `UnobservedComponents`; `variance_search` fits them. A seasonal is
there only if the series shows one (`seasonality`), and AICc on the node's own values chooses between the
components. Harvey, Forecasting, Structural Time Series Models and the Kalman Filter, 1989, chapter 2.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import product
from typing import Any, ClassVar, Final

import numpy as np

from ledgerfed.data.regression.design import Design
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families.kalman import LinearGaussian
from ledgerfed.tasks.forecast.families.orders import aicc
from ledgerfed.tasks.forecast.families.paths import FromPaths
from ledgerfed.tasks.forecast.families.seasonality import season_modelled, season_too_long
from ledgerfed.tasks.forecast.families.state_space import Stretch, maximise, newest, noisy, on_grid, stretch
from ledgerfed.tasks.forecast.families.structural_likelihood import contrasts
from ledgerfed.tasks.forecast.families.trends import with_fading_slope
from ledgerfed.tasks.forecast.families.variance_search import likeliest

SEASONS: Final = 4
"""How many seasons a seasonal needs to show itself."""
MOST_ROWS: Final = 1_000
"""How many of the newest rows are fitted to."""
_LEAST: Final = 8
_NOISES: Final = (0.5,)
_LEVELS: Final = (0.03, 0.3)
_TRENDS: Final = (0.03,)
_SEASONALS: Final = (0.03, 0.3)
"""Standard deviations from which a search by slopes starts, in units of the series'."""
_LEVEL_RATIOS, _TREND_RATIOS, _SEASONAL_RATIOS = (0.03, 0.3, 1.0, 5.0), (0.003, 0.05, 1.0), (0.01, 0.1, 0.6)
"""Standard deviations over that of the noise; they span the several maxima that a likelihood may have."""


@dataclass(frozen=True, slots=True)
class Components:
    """The components besides the level: a trend, and a seasonal of `season` grid steps (0 for none)."""

    trend: bool
    season: int

    @property
    def undetermined(self) -> int:
        """How many values of an episode only start the states."""
        return 1 + self.trend + max(0, self.season - 1)

    @property
    def needed(self) -> int:
        """The least number of values for a fit; one for validation may have only two of the SEASONS."""
        return max(2 * self.season, _LEAST + 2 * self.trend)

    def models(self, given: Stretch) -> list[Any]:
        """Return each episode's model; its parameters are the variances of noise, level, trend, season."""
        from statsmodels.tsa.statespace.structural import UnobservedComponents

        level = "local linear trend" if self.trend else "local level"
        options = {"level": level, "seasonal": self.season or None, "use_exact_diffuse": True}
        return [UnobservedComponents(y, **options) for y in given.episodes(given.y)]

    def system(self, variances: Sequence[float]) -> LinearGaussian:
        """Return the model with the states level, slope and the last values of the seasonal."""
        m, seasonal = self.undetermined, 1 + self.trend
        F, z, moved = np.eye(m, k=-1), np.eye(m)[0], np.zeros(m)
        F[:seasonal, :seasonal] = np.triu(np.ones((seasonal, seasonal)))
        if self.season:
            F[seasonal, :seasonal], F[seasonal, seasonal:], z[seasonal] = 0.0, -1.0, 1.0
        moved[: len(variances) - 1] = variances[1:]
        none = np.zeros(m)
        return LinearGaussian(F, z, np.diag(moved), none, variances[0], none, np.diag(none), np.ones(m))

    def ratios(self) -> Floats:
        """Return the standard deviations from which `likeliest` may start, float64 [starts, variances]."""
        kinds: list[tuple[float, ...]] = [_LEVEL_RATIOS]
        if self.trend:
            kinds.append(_TREND_RATIOS)
        if self.season > 0:
            kinds.append(_SEASONAL_RATIOS)
        return np.array([*product((1.0,), *kinds)])

    def starts(self, scale: float) -> list[Floats]:
        """Return where searches start, for a series of this standard deviation."""
        kinds: list[tuple[float, ...]] = [_NOISES, _LEVELS]
        if self.trend:
            kinds.append(_TRENDS)
        if self.season > 0:
            kinds.append(_SEASONALS)
        return [np.multiply(start, scale) for start in product(*kinds)]


@dataclass(frozen=True, slots=True)
class FittedStructural(FromPaths):
    """The chosen components and their variances."""

    components: Components
    variances: tuple[float, ...]
    family: str = "structural"

    @property
    def parameters(self) -> tuple[float, ...]:
        """The variances; where the family chooses its components, first the trend (0 or 1) and the season."""
        chosen = (float(self.components.trend), float(self.components.season))
        return self.variances if self.family == LocalLevel.name else (*chosen, *self.variances)

    def described(self) -> dict[str, float]:
        """Return the season if there is one, and the variance of each component."""
        trend, season = self.components.trend, self.components.season
        names = ["noise", "level"]
        if trend:
            names.append("trend")
        if season > 0:
            names.append("seasonal")
        variances = {f"{name}_variance": value for name, value in zip(names, self.variances, strict=True)}
        return {"season": season, **variances} if season else variances

    def paths(self, design: Design, steps: int) -> Floats:
        """Return forecasts made 1 to `steps` rows before, float64 [steps, T]; an episode starts at 0."""
        trend, season = self.components.trend, self.components.season
        found = self.components.system(self.variances).paths(stretch(design, season), steps)
        return with_fading_slope(found, season or 1, int(design.rows.sum())) if trend else found


@dataclass(frozen=True, slots=True)
class Structural:
    """Level, or level and trend, each with or without a seasonal."""

    name: ClassVar[str] = "structural"
    exchange_weight: ClassVar[float] = 0.0
    univariate: ClassVar[bool] = True

    def fit(self, design: Design) -> FittedStructural:
        """Return the maximum-likelihood fit of the best components; raises FitError when none converges."""
        given, season = _fitted_rows(design)
        seasons = (0, season) if season else (0,)
        return fit_components(self.name, given, [Components(t, s) for s in seasons for t in (False, True)])

    def work(self, design: Design) -> float:
        """Return the work of a fit and its paths, which tries a trend beside the local level."""
        return 10 + 2 * LocalLevel().work(design)


@dataclass(frozen=True, slots=True)
class LocalLevel:
    """Random-walk level in noise, with a seasonal if the series has one."""

    name: ClassVar[str] = "local_level"
    exchange_weight: ClassVar[float] = 0.0
    univariate: ClassVar[bool] = True

    def fit(self, design: Design) -> FittedStructural:
        """Return the maximum-likelihood fit; raises FitError when it does not converge."""
        given, season = _fitted_rows(design)
        return fit_components(self.name, given, [Components(False, season)])

    def work(self, design: Design) -> float:
        """Return the work of a fit and its paths; infinite with too few rows, or too long a season."""
        given, season = _fitted_rows(design)
        if given.values < _LEAST or season_too_long(design):
            return math.inf
        return 6 + given.values * (1 + season) / 300 + len(design.y) * (1 + season / 20) / 100


def _fitted_rows(design: Design) -> tuple[Stretch, int]:
    """Return the rows of a fit, and their season; 0 if they do not show one often enough."""
    season = season_modelled(design.for_form)
    if stretch(newest(design.for_form, MOST_ROWS), season).values < SEASONS * season:
        season = 0
    return stretch(newest(design, MOST_ROWS), season), season


def fit_components(family: str, given: Stretch, choices: Sequence[Components]) -> FittedStructural:
    """Return the choice with the least AICc on the values that all of them predict; the first of equals.

    Raises:
        FitError: none can be fitted; the message is the reason of the first.
    """
    burn = max(choice.undetermined for choice in choices)
    found, reasons = [], []
    for choice in choices:
        try:
            found.append(_estimate(family, choice, given, burn))
        except FitError as error:
            reasons.append(error)
    if not found:
        raise reasons[0]
    return min(found, key=lambda one: one[0])[1]


def _estimate(
    family: str, components: Components, given: Stretch, burn: int
) -> tuple[float, FittedStructural]:
    """Return the AICc and the fit; the first `burn` values of an episode only start the states."""
    if given.values < components.needed:
        raise FitError(f"{family!r} needs {components.needed} values, got {given.values}; train on more")
    scale = given.scale(family)
    model = contrasts(given, components.trend, components.season, burn)
    if model is None:
        raise FitError(f"{family!r} needs more than {burn} values between long gaps; fill the gaps")
    best = likeliest(model, components.ratios())
    if best is None:
        start = max(components.starts(scale), key=lambda start: model.loglike(start, transformed=False))
        best = maximise(family, [model], [start])
    variances = noisy(family, on_grid(best.parameters))
    return aicc(-2 * best.loglike, model.nobs, len(variances)), FittedStructural(
        components, variances, family
    )
