"""A robust seasonal profile: the usual value at the same time of the last weeks, plus recent errors of it.

Rules:
- the profile is a robust mean of the last cycles, in which a holiday or an outage counts next to nothing;
- weekdays whose profiles differ by no more than noise are pooled, and so are neighbouring rows of a fine grid;
- the profile's recent errors correct it: their median over the last days, that at the same time of day, and
  their smoothed means. A regression weighs these for each horizon, so the newest error fades;
- a correction is larger where the profile is, if the errors are;
- the profile and its errors use no row after the origin, also within the fitted rows.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import ClassVar, Final

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from ledgerfed.exchange.design import Design, back
from ledgerfed.models.robust_profile import Profile, fit_profile, median
from ledgerfed.models.univariate import (
    MOST_ORIGINS,
    TINY,
    FromOrigins,
    counted,
    held,
    lagged,
    moving_mean,
    repeated,
    rounded,
    smoothed,
    span,
)
from ledgerfed.series.arrays import Floats
from ledgerfed.series.frequency import Rule

_DAYS: Final = 7
_PRIOR: Final = (0.0, 0.0, 0.0, 0.0, 0.5, 0.0)
"""The weights of the corrections where the rows say nothing: half of the median error of the last days."""
_PRIOR_DAYS: Final = 3.0
"""The prior counts as much as so many days of rows."""
_MOST_PROPORTIONAL: Final = 0.9
_OUTLIER: Final = 3.0


@dataclass(frozen=True, slots=True)
class FittedProfile(FromOrigins):
    """A profile, and the `weights` of its corrections at some `horizons`; others are interpolated.

    A correction is multiplied by 1 + `growth` times the profile's distance above `floor`.
    """

    profile: Profile
    floor: float
    growth: float
    horizons: tuple[int, ...] = ()
    weights: tuple[tuple[float, ...], ...] = field(default=(), repr=False)
    family: ClassVar[str] = "seasonal_profile"

    def described(self) -> dict[str, float]:
        """Return the profile's form, and how much of a lasting error is corrected next and a cycle later."""
        near, far = rounded(np.sum(self.weights, axis=1)[[0, -1]])
        return self.profile.described() | {"correction_next_row": near, "correction_next_cycle": far}

    def from_origins(self, values: Floats, steps: int, first: int) -> Floats:
        """Return the forecasts that each row from `first` on makes, float64 [steps, T - first]."""
        usual, seen = self.profile.usual(values)
        recent, daily = self.corrections(values, usual, seen)
        at, known = np.log(np.arange(1, steps + 1)), np.log(self.horizons)
        weights = np.array([np.interp(at, known, column) for column in np.transpose(self.weights)]).T
        found = repeated(daily, self.profile.day, steps, first) * weights[:, -1:]
        found += weights[:, :-1] @ recent[:, first:]
        ahead = self._ahead(usual, steps, first, len(values))
        found *= self.size(ahead)
        return np.asarray(found + ahead)

    def size(self, usual: Floats) -> Floats:
        """Return the relative size of errors where the profile has the values `usual`."""
        return np.asarray(1 + self.growth * np.maximum(usual - self.floor, 0.0))

    def corrections(self, values: Floats, usual: Floats, seen: Floats) -> tuple[Floats, Floats]:
        """Return the relative errors known after each row: recent ones [5, T], and at its time of day [T]."""
        errors, day = values - seen, self.profile.day
        size = np.where(np.isnan(errors), np.nan, self.size(usual[: len(values)]))
        shares = (1.0, min(0.5, 6 / day), min(0.2, 1 / day))
        means = [smoothed(errors, share) / smoothed(size, share) for share in shares]
        of_day = moving_mean(errors, day) / moving_mean(size, day)
        medians = [held(median(lagged(of_day, day, days))) for days in (3, _DAYS)]
        daily = median(lagged(errors / size, day, _DAYS if day > 1 else 2 * _DAYS))
        return np.nan_to_num([*means, *medians]), np.nan_to_num(daily)

    def _ahead(self, usual: Floats, steps: int, first: int, rows: int) -> Floats:
        """Return the profile of the rows ahead of each origin; beyond its reach, that of a cycle earlier."""
        horizons, cycle = np.arange(1, steps + 1), self.profile.cycle
        horizons -= cycle * np.maximum(0, -((self.profile.reach - horizons) // cycle))
        padded = np.concatenate([np.full(cycle, np.nan), usual])
        return sliding_window_view(padded[first:], rows - first)[cycle + horizons]


@dataclass(frozen=True, slots=True)
class SeasonalProfile:
    """The robust mean of the same time in the last weeks, corrected by its recent errors."""

    name: ClassVar[str] = "seasonal_profile"
    exchange_weight: ClassVar[float] = 0.0
    univariate: ClassVar[bool] = True

    def work(self, design: Design) -> float:
        """Return the expected milliseconds of a fit and its paths; infinite without three days or weeks."""
        frequency, rows = design.basis.frequency, span(design)
        suits = frequency.cycles and frequency.rule is not Rule.MONTHS and rows >= 3 * frequency.season
        return 4 + rows / 200 if suits else np.inf

    def fit(self, design: Design) -> FittedProfile:
        """Return the fitted model; raises FitError when there are too few rows."""
        targets = counted(design, self.name)
        values = design.y[: len(targets)]
        profile = fit_profile(values, design.basis.frequency.cycles)
        usual, seen = profile.usual(values)
        model = FittedProfile(len(values), profile, *_growth(targets, seen))
        horizons = tuple(
            sorted({*np.geomspace(1, max(profile.cycle, _DAYS), 8).round().astype(int).tolist()})
        )
        recent, daily = model.corrections(values, usual, seen)
        weights = tuple(_weights(model, targets - seen, seen, recent, daily, step) for step in horizons)
        return replace(model, horizons=horizons, weights=weights)


def _growth(targets: Floats, usual: Floats) -> tuple[float, ...]:
    """Return the profile's least value, and by how much of the errors there they grow with each unit above."""
    scored = np.flatnonzero(~np.isnan(targets - usual))[-MOST_ORIGINS:]
    if not len(scored):
        return 0.0, 0.0
    floor = usual[scored].min()
    above, sizes = usual[scored] - floor, np.abs(targets - usual)[scored]
    slope = np.mean((above - above.mean()) * sizes) / (above.var() + TINY)
    share = np.clip(slope * above.mean() / (sizes.mean() + TINY), 0.0, _MOST_PROPORTIONAL)
    return rounded(np.array([floor, share / (1 - share) / max(above.mean(), 0.01)]))


def _weights(
    model: FittedProfile, errors: Floats, usual: Floats, recent: Floats, daily: Floats, step: int
) -> tuple[float, ...]:
    """Return the corrections' weights `step` rows ahead: none below 0, and at most 1 together."""
    from scipy.optimize import nnls

    day, prior = model.profile.day, np.array(_PRIOR)
    scored = step + np.flatnonzero(~np.isnan(errors[step:]))[-MOST_ORIGINS:]
    if not len(scored):
        return _PRIOR
    X = np.vstack([recent[:, scored - step], back(daily, day * -(-step // day))[scored]])
    X, y, weights = np.nan_to_num(X) * model.size(usual[scored]), errors[scored], prior
    for _ in range(2):  # Huber's weights, so that holidays do not decide
        missed = np.abs(y - weights @ X)
        counts = 1 / np.maximum(1.0, missed / (_OUTLIER * missed.mean() + TINY))
        ridge = _PRIOR_DAYS * min(step, day) * np.mean(counts * missed**2) + TINY
        gram = (X * counts) @ X.T
        ridge += 1e-9 * np.trace(gram)
        root = np.linalg.cholesky(gram + ridge * np.eye(len(prior)))
        weights = nnls(root.T, np.linalg.solve(root, (X * counts) @ y + ridge * prior))[0]
        weights /= max(1.0, weights.sum())
    return rounded(weights)
