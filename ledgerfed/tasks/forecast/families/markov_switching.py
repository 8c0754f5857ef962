"""Markov switching regression: two regimes with an intercept and a variance of their own (`hamilton`).

Rules:
- the regressors are the shortest lag and, if there are rows enough, the channels of the basis; the calendar
  and the lag of a season are added if they pass an F test;
- a switch moves the series at once, rather than through the lag, if that lowers the BIC;
- without the weak priors the likelihood would be unbounded, where a regime shrinks onto one value;
- the calmer regime comes first;
- the model is linear given the regimes, so its forecasts iterate it with their expected intercepts.
"""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from typing import ClassVar, Final

import numpy as np

from ledgerfed.data.regression.design import Design, back
from ledgerfed.data.regression.information import RIDGE
from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families.hamilton import Regimes, Switching
from ledgerfed.tasks.forecast.families.iterated import columns_known, iterated_paths, require_steps
from ledgerfed.tasks.forecast.families.orders import ROWS_PER_COEFFICIENT, season_of
from ledgerfed.tasks.forecast.families.regime_signs import hints_at_regimes
from ledgerfed.tasks.forecast.families.regressors import regressors
from ledgerfed.tasks.forecast.families.seasonality import season_too_long, significant
from ledgerfed.tasks.forecast.families.state_space import Stretch, climb, newest, noisy, on_grid, stretch

MOST_ROWS: Final = 1_500
"""How many of the newest rows are fitted to."""
_LEAST: Final = 24
_TRIED_FROM: Final = 60
"""With fewer rows, `family = "auto"` does not look for regimes."""
_INTERCEPTS: Final = 2


@dataclass(frozen=True, slots=True)
class FittedMarkovSwitching:
    """Intercepts, variances and probabilities of staying by regime, and β on `columns` of the basis.

    `jump` is added in the row of a switch to the second regime, and subtracted in that of a switch back.
    """

    columns: tuple[int, ...]
    intercepts: tuple[float, float]
    variances: tuple[float, float]
    stay: tuple[float, float]
    beta: tuple[float, ...]
    jump: float = 0.0
    family: ClassVar[str] = "markov_switching"

    @property
    def parameters(self) -> tuple[float, ...]:
        """The intercepts, variances and probabilities of staying, then β, and the jump if there is one."""
        jump = [self.jump] if self.jump else []
        return (*self.intercepts, *self.variances, *self.stay, *self.beta, *jump)

    def described(self) -> dict[str, float]:
        """Return each regime's intercept, variance and probability of staying, the jump, and β by column."""
        pairs = {"intercept": self.intercepts, "variance": self.variances, "stay": self.stay}
        found = {f"{name}{place}": v for name, pair in pairs.items() for place, v in enumerate(pair, 1)}
        beta = {f"beta{column + 1}": value for column, value in zip(self.columns, self.beta, strict=True)}
        return found | ({"jump": self.jump} if self.jump else {}) | beta

    def one_step(self, design: Design) -> Floats:
        """Return the mean of both regimes, weighted by their probability given the past, float64 [T].

        NaN stands before the history and where a column is missing.
        """
        design = _with_lags(design)
        explained = np.einsum("tc,c->t", design.X[:, self.columns], np.array(self.beta))
        return np.asarray(self._intercepts(design, 1)[0] + explained)

    def paths(self, design: Design, steps: int) -> Floats:
        """Return the expectations of each row 1 to `steps` rows before it, float64 [steps, T]."""
        require_steps(steps)
        design = _with_lags(design)
        equation = np.zeros((1, design.basis.width))
        equation[0, list(self.columns)] = self.beta
        used = equation[0] != 0
        known = (np.where(used, X, 0.0) for X in columns_known(design, steps))
        return iterated_paths(design.basis, known, equation, self._intercepts(design, steps))

    def _intercepts(self, design: Design, steps: int) -> Floats:
        """Return each row's intercept and jump as expected 1 to `steps` rows before, float64 [steps, T]."""
        given, (first, second) = stretch(design), self.intercepts
        to_first = np.array([self.stay[0], 1 - self.stay[1]])
        intercepts, variances, beta = map(np.array, (self.intercepts, self.variances, self.beta))
        model = _model(given, given.y, design.X[given.span, self.columns])
        before = model.filtered(Regimes(to_first, intercepts, variances, beta, self.jump))
        found = np.empty((steps, given.rows))
        for h in range(steps):
            now = before * self.stay[1] + (1 - before) * (1 - self.stay[0])
            if not h:
                before, now = (np.where(given.restarts, 0.5, share) for share in (before, now))
            found[h] = given.placed(back(first + (second - first) * now + self.jump * (now - before), h))
            before = now
        return found


@dataclass(frozen=True, slots=True)
class MarkovSwitching:
    """Autoregression that switches between two regimes of mean and variance."""

    name: ClassVar[str] = "markov_switching"
    exchange_weight: ClassVar[float] = 0.0

    def fit(self, design: Design) -> FittedMarkovSwitching:
        """Return the fit to the rows that count; raises FitError when it does not converge."""
        design = newest(_with_lags(design), MOST_ROWS)
        given, columns = stretch(design), _needed_columns(design)
        y = np.where(design.rows[given.span], given.y, np.nan)
        plain = _model(given, y, design.X[given.span, columns])
        coefficients, residuals = _regression(design, columns)
        noise = float(np.mean(residuals**2))
        noisy(self.name, on_grid([noise]))
        searches = [(plain, _gradual_start(plain, coefficients, noise))]
        if (lag := _shortest_lag(design)) is not None:
            start = _sudden_start(coefficients, noise, columns.index(lag), float(np.nanvar(y)))
            searches.append((replace(plain, jumps=True), start))
        found = _ordered(columns, _best(self.name, searches, noise))
        noisy(self.name, found.variances[:1])  # the filter divides by each variance
        return found

    def work(self, design: Design) -> float:
        """Return the work of a fit and its paths; infinite unless the series has a sign of regimes."""
        design = newest(_with_lags(design), MOST_ROWS)
        design = replace(design, rows=design.rows & ~np.isnan(design.X).any(axis=1) & ~np.isnan(design.y))
        if design.rows.sum() < max(_TRIED_FROM, _rows_needed(design)) or season_too_long(design):
            return math.inf
        columns = _needed_columns(design)
        if not hints_at_regimes(design.y[design.rows], _regression(design, columns)[1]):
            return math.inf
        return (15 + len(stretch(design).y) / 20) * (1 + len(columns) / 16) + len(design.y) / 300


def chosen_columns(design: Design) -> tuple[int, ...]:
    """Return the columns of the basis that the regression may use.

    Raises:
        FitError: too few rows even without the channels.
    """
    own, needed, n = _own_lags(design), _rows_needed(design), int(design.rows.sum())
    if n < needed:
        raise FitError(f"'markov_switching' needs {needed} rows, got {n}; train on more")
    return (*own, *regressors(design, len(own) + _INTERCEPTS))


def _own_lags(design: Design) -> list[int]:
    basis = design.basis
    lags = {min(basis.lags), season_of(basis), basis.frequency.season} if basis.lags else set()
    return [column for column, lag in enumerate(basis.lags) if lag in lags]


def _shortest_lag(design: Design) -> int | None:
    return design.basis.lags.index(min(design.basis.lags)) if design.basis.lags else None


def _rows_needed(design: Design) -> int:
    coefficients = len(_own_lags(design)) + len(design.basis.calendar) + _INTERCEPTS
    return max(_LEAST, ROWS_PER_COEFFICIENT * coefficients)


def _needed_columns(design: Design) -> tuple[int, ...]:
    """Return `chosen_columns`, less the calendar and the lag of a season if these explain nothing."""
    basis, columns = design.basis, chosen_columns(design)
    channels = range(basis.past, basis.past + len(basis.channels))
    fewer = tuple(column for column in columns if column == _shortest_lag(design) or column in channels)
    if fewer == columns:
        return columns
    without, within = (_regression(design.for_form, used)[1] for used in (fewer, columns))
    return columns if significant(without, within, len(columns) - len(fewer), len(columns) + 1) else fewer


def _with_lags(design: Design) -> Design:
    """Return the design with the last value and that a day ago in place of columns for every horizon.

    Where one of the two is missing, the newest value before it stands in.
    """
    basis = design.basis
    if not basis.ahead:
        return design
    held = design.y[np.maximum.accumulate(np.where(np.isnan(design.y), 0, np.arange(len(design.y))))]
    X = np.column_stack([back(held, 1), back(held, basis.ahead), design.X[:, basis.past :]])
    lagged = replace(basis, lags=(1, basis.ahead), ahead=0)
    return Design(lagged, design.times, X, design.y, design.rows & ~np.isnan(X).any(axis=1))


def _regression(design: Design, columns: tuple[int, ...]) -> tuple[Floats, Floats]:
    """Return least squares without regimes: the intercept and β, and the residuals of the rows that count."""
    x, y = design.X[design.rows][:, columns], design.y[design.rows]
    seen = ~np.isnan(np.column_stack([y, x])).any(axis=1)
    plain = np.column_stack([np.ones(int(seen.sum())), x[seen]])
    found = np.linalg.solve(plain.T @ plain + RIDGE * np.eye(plain.shape[1]), plain.T @ y[seen])
    return np.asarray(found), y[seen] - plain @ found


def _model(given: Stretch, y: Floats, x: Floats) -> Switching:
    seen = np.asarray(~np.isnan(np.column_stack([y, x])).any(axis=1))
    return Switching(np.where(seen, y, 0.0), np.where(seen[:, None], x, 0.0), seen, given.restarts)


def _gradual_start(model: Switching, coefficients: Floats, noise: float) -> Floats:
    """Return the likeliest of some starts that split the residuals of least squares into two regimes."""
    (mean, *beta), sd = coefficients, math.sqrt(noise)
    starts = [
        np.array([2.0, -2.0, mean - apart * sd, mean + apart * sd, *beta, 0.7 * sd, other * sd])
        for apart, other in ((1.0, 0.7), (-1.0, 0.7), (0.1, 1.5))
    ]
    return max(starts, key=lambda start: model.loglike(start)[0])


def _sudden_start(coefficients: Floats, noise: float, lag: int, variance: float) -> Floats:
    """Return a start at which lasting regimes of the mean make half of what least squares gives the lag."""
    (mean, *beta), sd, apart = coefficients, 0.8 * math.sqrt(noise), 0.8 * math.sqrt(variance)
    phi = beta[lag] = beta[lag] / 2
    intercepts = (mean - (1 - phi) * apart, mean + (1 - phi) * apart)
    return np.array([3.0, -3.0, *intercepts, *beta, 2 * phi * apart, sd, sd])


def _best(family: str, searches: list[tuple[Switching, Floats]], noise: float) -> Regimes:
    """Return the end of the search with the least BIC; raises the first FitError if none converges."""
    found, reasons = [], []
    for model, start in searches:
        try:
            found.append(_search(family, model, start, noise))
        except FitError as error:
            reasons.append(error)
    if not found:
        raise reasons[0]
    return min(found, key=lambda one: one[0])[1]


def _search(family: str, model: Switching, start: Floats, noise: float) -> tuple[float, Regimes]:
    """Return the BIC and the parameters at the maximum of the posterior.

    The prior is a transition of each kind, and for each regime two values of the variance `noise`.
    """

    def posterior(theta: Floats) -> tuple[float, Floats]:
        value, slope = model.loglike(theta)
        odds, sd = theta[:2], theta[-2:]
        slope[:2] -= np.tanh(odds / 2)
        slope[-2:] += 2 * (noise / sd**2 - 1) / sd
        return value + float(
            (odds - 2 * np.logaddexp(0.0, odds) - np.log(sd**2) - noise / sd**2).sum()
        ), slope

    theta, value = climb(family, posterior, [start], model.nobs, model.information(start))
    return len(theta) * math.log(model.seen.sum()) - 2 * value, model.regimes(theta)


def _ordered(columns: tuple[int, ...], found: Regimes) -> FittedMarkovSwitching:
    calm = int(found.variances[0] > found.variances[1])
    stays = np.array([found.to_first[0], 1 - found.to_first[1]])
    pairs = (on_grid(pair[[calm, 1 - calm]]) for pair in (found.intercepts, found.variances, stays))
    (m0, m1), (v0, v1), (s0, s1) = pairs
    (jump,) = on_grid([-found.jump if calm else found.jump])
    return FittedMarkovSwitching(columns, (m0, m1), (v0, v1), (s0, s1), on_grid(found.beta), jump)
