"""Structural time series: level, trend and seasonal, each a random walk of its own variance.

The models are statsmodels' `UnobservedComponents`. Which of trend and seasonal a node needs is chosen by AICc
on its own values. Harvey, Forecasting, Structural Time Series Models and the Kalman Filter, 1989, chapter 2.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import product
from typing import Any, ClassVar, Final

import numpy as np

from ledgerfed.errors import FitError
from ledgerfed.exchange.design import Design
from ledgerfed.models.iterated import require_steps
from ledgerfed.models.orders import aicc, season_of
from ledgerfed.models.state_space import (
    Stretch,
    maximise,
    noisy,
    on_grid,
    predictions,
    predictions_ahead,
    stretch,
)
from ledgerfed.series.arrays import Floats

SEASONS: Final = 4
"""How many seasons a seasonal needs to show itself."""
_LEAST: Final = 8
_NOISES: Final = (0.5,)
_LEVELS: Final = (0.03, 0.3)
_TRENDS: Final = (0.03,)
_SEASONALS: Final = (0.03, 0.3)
"""Standard deviations from which the search starts, in units of the series'."""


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
        """The least number of values for a fit."""
        return max(SEASONS * self.season, _LEAST + 2 * self.trend)

    def models(self, given: Stretch) -> list[Any]:
        """Return each episode's model; its parameters are the variances of noise, level, trend, season."""
        from statsmodels.tsa.statespace.structural import UnobservedComponents

        level = "local linear trend" if self.trend else "local level"
        options = {"level": level, "seasonal": self.season or None, "use_exact_diffuse": True}
        return [UnobservedComponents(y, **options) for y in given.episodes(given.y)]

    def starts(self, scale: float) -> list[Floats]:
        """Return where searches start, for a series of this standard deviation."""
        kinds = (_NOISES, _LEVELS, *[_TRENDS] * self.trend, *[_SEASONALS] * (self.season > 0))
        return [np.multiply(start, scale) for start in product(*kinds)]


@dataclass(frozen=True, slots=True)
class FittedStructural:
    """The chosen components and their variances."""

    components: Components
    variances: tuple[float, ...]
    family: str = "structural"

    @property
    def parameters(self) -> tuple[float, ...]:
        """The variances; where the family chooses its components, first the trend (0 or 1) and the season."""
        chosen = (float(self.components.trend), float(self.components.season))
        return self.variances if self.family == LocalLevel.name else (*chosen, *self.variances)

    def one_step(self, design: Design) -> Floats:
        """Return the filtered predictions, float64 [T]; NaN before the history, 0 (the mean) at its start."""
        given = stretch(design, self.components.season)
        return given.placed(predictions(self.components.models(given), self.variances))

    def ahead(self, design: Design, steps: int) -> Floats:
        """Return predictions made `steps` grid steps before, float64 [T]; NaN where the past is too short."""
        require_steps(steps)
        given = stretch(design, self.components.season)
        return given.placed(predictions_ahead(self.components.models(given), self.variances, steps))


@dataclass(frozen=True, slots=True)
class Structural:
    """Level, or level and trend, each with or without the seasonal of the basis."""

    name: ClassVar[str] = "structural"
    exchange_weight: ClassVar[float] = 0.0

    def fit(self, design: Design) -> FittedStructural:
        """Return the maximum-likelihood fit of the best components; raises FitError when none converges."""
        season = season_of(design.basis)
        given = stretch(design, season)
        # a season that the history does not show often enough must not take values from the others
        seasons = (0, season) if season and given.values >= SEASONS * season else (0,)
        return fit_components(self.name, given, [Components(t, s) for s in seasons for t in (False, True)])


@dataclass(frozen=True, slots=True)
class LocalLevel:
    """Random-walk level in noise, plus a stochastic seasonal of the basis' season."""

    name: ClassVar[str] = "local_level"
    exchange_weight: ClassVar[float] = 0.0

    def fit(self, design: Design) -> FittedStructural:
        """Return the maximum-likelihood fit; raises FitError when it does not converge."""
        season = season_of(design.basis)
        return fit_components(self.name, stretch(design, season), [Components(False, season)])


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
    models, n = components.models(given), 0
    for model, y in zip(models, given.episodes(given.y), strict=True):
        seen = np.cumsum(~np.isnan(y))
        model.loglikelihood_burn = int((seen < burn).sum()) + 1
        n += max(0, int(seen[-1]) - burn)
    best = maximise(family, models, components.starts(given.scale(family)))
    variances = noisy(family, on_grid(best.parameters))
    return aicc(-2 * best.loglike, n, len(variances)), FittedStructural(components, variances, family)
