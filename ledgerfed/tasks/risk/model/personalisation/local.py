"""A member's own model: ridge logistic regression on its rows alone, cross-validated by unit."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from math import log
from typing import Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.metrics import LARGEST_EXPONENT
from ledgerfed.data.series.arrays import Floats, quantiles
from ledgerfed.protocol.risk.basis import Column, RiskBasis, Shape
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import (
    LEAST_RELATIVE_SPREAD,
    TAIL,
    Design,
    decimal,
    design_in,
    standardised,
)
from ledgerfed.tasks.risk.model.likelihood import (
    CONVERGED,
    LAZY_GAIN_RATIO,
    LOSS_TOLERANCE,
    MOST_STEPS,
    RiskRows,
    intercepts,
    solver,
)

GRID: Final = (3000, 1000, 300, 100, 30, 10, 3, 1, 0.3, 0.1)
WITHOUT_FOLDS: Final = 30.0
"""The penalty of a member with a single unit, which cannot hold one out."""
OWN_LIMIT: Final = 4
"""Values are cut at so many of the member's own scales, if the federation cuts values at all."""
USUAL_EFFECT: Final = 0.5
"""The scale of the half-normal prior (Gelman 2006) on the spread of the log odds ratios per standard
deviation, which is one over the root of the penalty."""
PAST_BEST: Final = 5
"""The search goes on until the penalty is so many times below the best, which is two steps of the grid."""
FEW_ROWS: Final = 400  # up to so many cases times intervals, calls cost more than arithmetic
NEGLIGIBLE: Final = 5.0
"""A penalty whose log posterior is so far below the best has under a hundredth of its weight."""


@dataclass(frozen=True, slots=True, eq=False)
class LocalFit:
    """A member's own model.

    Attributes:
        theta: the coefficients, [d].
        ridge: the penalty that was chosen.
        held_out: each case's log odds [n, K] under the fit without its fold.
        units: the basis whose columns the coefficients are for; None for the shared columns.
    """

    theta: Floats
    ridge: float
    held_out: Floats
    units: RiskBasis | None = None

    def columns(self, design: Design) -> Floats:
        """Return the columns [n, p] of some cases that the coefficients are for."""
        return (design if self.units is None else design_in(design, self.units)).X


def own_model(cohort: Cohort, basis: RiskBasis) -> LocalFit:
    """Return the model that a member would fit alone: on the shared features, standardised by its own cases.

    In shared units, a member at another operating point has its values cut, and one with a small spread has
    its effects penalised away. Federations of earlier rules keep those units.
    """
    recorded = cohort.design.recorded
    if recorded is None or not cohort.rules.fits_unlike_sites:
        return fit_alone(cohort, basis)
    columns = tuple(
        _restandardise_column(column, values, scales_flags=cohort.rules.steadies_own_model)
        for column, values in zip(basis.columns, np.ascontiguousarray(recorded.T), strict=False)
    )
    own_basis = replace(basis, columns=columns, limit=OWN_LIMIT if basis.limit else 0)
    in_own_units = replace(cohort, design=design_in(cohort.design, own_basis))
    return replace(fit_alone(in_own_units, own_basis, is_lazy=True), units=own_basis)


def fit_alone(cohort: Cohort, basis: RiskBasis, *, is_lazy: bool = False) -> LocalFit:
    """Return a ridge model of the member's cases, on the columns that they have; see `RiskRows.fit`."""
    rows = cohort.rows(basis)
    # The solution lies in the span of the rows, which is the smaller space if they are few.
    rotation = None
    if len(cohort) < len(basis.columns):
        rotation, _ = np.linalg.qr(rows.X.T)
        rows = replace(rows, X=rows.X @ rotation)

    if cohort.clusters < 2:
        ridge = WITHOUT_FOLDS
        held_out = np.zeros_like(rows.events)
    else:
        folds = _Folds(rows, cohort.fold, is_lazy=is_lazy)
        if cohort.rules.steadies_own_model:
            ridge, held_out = _choose_mean_penalty(folds)
        else:
            ridge, held_out = _choose_best_penalty(folds)

    theta = rows.fit(ridge)
    if rotation is not None:
        slopes = rotation @ theta[: -basis.intervals]
        theta = np.concatenate([slopes, theta[-basis.intervals :]])
    return LocalFit(theta, ridge, held_out)


class _Folds:
    """Cross-validates one penalty after another; a fold's fit starts from that of the nearest one tried.

    It takes the steps of `RiskRows.fit` in all F folds at once: a member's rows are few, so calls cost most.
    """

    def __init__(self, rows: RiskRows, fold: npt.NDArray[np.intp], *, is_lazy: bool) -> None:
        self._rows = rows
        self._is_lazy = is_lazy
        names, self._fold = np.unique(fold, return_inverse=True)
        self._is_trained = fold != names[:, None]  # [F, n]
        self._trained = [rows[chosen] for chosen in self._is_trained]
        # A fold's fit sees all cases [F, n, K], but its own are never at risk.
        self._events = rows.events * self._is_trained[:, :, None]
        self._at_risk = rows.at_risk * self._is_trained[:, :, None]
        cases, parts = rows.events.shape
        terms = np.tile(intercepts(np.eye(parts)), (cases, 1, 1)) if rows.terms is None else rows.terms
        self._terms = terms.reshape(cases * parts, -1)
        is_small = cases * parts <= FEW_ROWS
        self._long = np.hstack([np.repeat(rows.X, parts, 0), self._terms]) if is_small else None  # [n K, d]
        self._intercept_penalties = np.array([train.penalty(0.0) for train in self._trained])
        self._fits: dict[float, Floats] = {}

    def measure(self, ridge: float) -> tuple[float, Floats]:
        """Return the held-out loss of all cases, and their log odds [n, K]."""
        start = np.zeros_like(self._intercept_penalties)
        if self._fits:
            nearest = min(self._fits, key=lambda tried: abs(log(tried / ridge)))
            start = self._fits[nearest]
        penalty = self._intercept_penalties.copy()
        penalty[:, : self._rows.X.shape[1]] = ridge
        self._fits[ridge], log_odds = self._fit_folds(start, penalty)
        held_out = log_odds[self._fold, np.arange(len(self._fold))]
        return float(self._rows.losses(held_out).sum()), held_out

    def _fit_folds(self, theta: Floats, penalty: Floats) -> tuple[Floats, Floats]:
        """Return each fold's coefficients [F, d] from a start, and the log odds [F, n, K] that they give."""
        losses, log_odds, hazards = self._compute_losses(theta, penalty)
        solvers: dict[int, Callable[[Floats], Floats]] = {}
        gains = np.full(len(theta), np.inf)
        for _ in range(MOST_STEPS):
            expected = self._at_risk * hazards
            residuals, weights = self._events - expected, expected * (1 - hazards)
            of_features = residuals @ np.ones(residuals.shape[2]) @ self._rows.X
            of_intercepts = residuals.reshape(len(theta), -1) @ self._terms
            gradient = np.hstack((of_features, of_intercepts)) - penalty * theta

            step = np.zeros_like(theta)  # a fold that has converged stays where it is
            for fold in np.flatnonzero(gains >= CONVERGED).tolist():
                if self._is_lazy and fold in solvers:
                    step[fold] = solvers[fold](gradient[fold])
                    if gradient[fold] @ step[fold] <= gains[fold] / LAZY_GAIN_RATIO:
                        continue
                if self._long is not None:  # one product in place of a dozen calls
                    information = self._long.T * weights[fold].ravel() @ self._long
                else:
                    information = self._trained[fold].information(weights[fold, self._is_trained[fold]])
                information.flat[:: len(information) + 1] += penalty[fold]
                solvers[fold] = solver(information)
                step[fold] = solvers[fold](gradient[fold])

            while True:
                new_losses, log_odds, hazards = self._compute_losses(theta + step, penalty)
                is_worse = new_losses > losses + LOSS_TOLERANCE
                if not is_worse.any():
                    break
                step[is_worse] /= 2
            theta = theta + step
            losses = new_losses

            gains = (step * gradient).sum(1)
            if not (gains >= CONVERGED).any():
                break
        return theta, log_odds

    def _compute_losses(self, theta: Floats, penalty: Floats) -> tuple[Floats, Floats, Floats]:
        """Return each fold's penalised loss, and its log odds and hazards [F, n, K]."""
        features = self._rows.X.shape[1]
        log_odds = (theta[:, features:] @ self._terms.T).reshape(self._events.shape)
        log_odds += (theta[:, :features] @ self._rows.X.T)[:, :, None]
        odds = np.exp(np.minimum(log_odds, LARGEST_EXPONENT))
        softplus = np.maximum(np.log(1 + odds), log_odds)
        by_fold = len(theta), -1
        losses = np.vecdot(self._at_risk.reshape(by_fold), softplus.reshape(by_fold))
        losses -= np.vecdot(self._events.reshape(by_fold), log_odds.reshape(by_fold))
        return losses + (penalty * theta**2).sum(1) / 2, log_odds, odds / (1 + odds)


def _choose_mean_penalty(folds: _Folds) -> tuple[float, Floats]:
    """Return the penalty at the posterior mean of its logarithm, and its held-out log odds [n, K].

    The held-out likelihood weighs the GRID. With few events, its maximum is often far too weak or too strong
    by chance (Van Calster, van Smeden, De Cock and Steyerberg 2020).
    """
    costs: dict[float, float] = {}  # the negative log posterior of each penalty
    for ridge in GRID:
        spread = ridge**-0.5
        log_prior = log(spread) - (spread / USUAL_EFFECT) ** 2 / 2
        loss, _ = folds.measure(ridge)
        costs[ridge] = loss - log_prior
        best = min(costs, key=costs.__getitem__)
        if ridge < best / PAST_BEST and costs[ridge] > costs[best] + NEGLIGIBLE:
            break
    posterior = np.exp(min(costs.values()) - np.array(list(costs.values())))
    mean_ridge = float(np.exp(np.average(np.log(list(costs)), weights=posterior)))
    _, held_out = folds.measure(mean_ridge)
    return mean_ridge, held_out


def _choose_best_penalty(folds: _Folds) -> tuple[float, Floats]:
    """Return the penalty with the least held-out loss and its log odds [n, K], as before rules 10."""
    best_ridge: float = GRID[0]
    best_loss, held_out = folds.measure(best_ridge)
    for ridge in GRID[1:]:
        loss, log_odds = folds.measure(ridge)
        if loss < best_loss:
            best_ridge = ridge
            best_loss = loss
            held_out = log_odds
        elif ridge < best_ridge / PAST_BEST:
            break
    return best_ridge, held_out


def _restandardise_column(column: Column, values: Floats, *, scales_flags: bool) -> Column:
    """Return a column with the values' [n] winsorised mean and spread; a constant keeps its scale."""
    known = standardised(column, values[~np.isnan(values)])
    if not len(known) or column.shape not in (Shape.LINEAR, Shape.DEVIATION):
        return column
    low, high = quantiles(known, TAIL, 1 - TAIL).tolist()
    # If only the tails vary, winsorising would leave no spread.
    winsorised = np.minimum(np.maximum(known, low), high) if low < high else known
    mean = float(np.add.reduce(winsorised)) / len(known)

    scale = float(column.scale)
    centre = float(column.centre) + scale * mean
    if scales_flags or not column.flag:
        spread = scale * (float(np.add.reduce((winsorised - mean) ** 2)) / len(known)) ** 0.5
        if spread > LEAST_RELATIVE_SPREAD * max(abs(centre), scale):
            scale = spread
    return replace(column, centre=decimal(centre), scale=decimal(scale))
