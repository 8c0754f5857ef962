"""A member's own model: ridge logistic regression on its rows alone, cross-validated by unit."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from math import log
from typing import Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.series.arrays import Floats, quantiles
from ledgerfed.protocol.risk_basis import Column, RiskBasis, Shape
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.units import TAIL, Design, decimal, design_in, standardised

GRID: Final = (3000, 1000, 300, 100, 30, 10, 3, 1, 0.3, 0.1)
WITHOUT_FOLDS: Final = 30.0
"""The penalty of a member with a single unit, which cannot hold one out."""
OWN_LIMIT: Final = 4
USUAL_EFFECT: Final = 0.5
"""The scale of the half-normal prior (Gelman 2006) on the spread of the log odds ratios per standard
deviation, which is one over the root of the penalty."""
PAST_BEST: Final = 5
"""The search goes on until the penalty is so many times below the best, which is two steps of the grid."""
NEGLIGIBLE: Final = 5.0
"""A penalty whose log posterior is so far below the best has under a hundredth of its weight."""


@dataclass(frozen=True, slots=True, eq=False)
class LocalFit:
    """Coefficients [d] under the `ridge` chosen, and each case's log odds [n, K] without its fold.

    The coefficients are for the columns of the basis `units`; without one, for the shared columns.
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
    in_own_units = partial(_in_own_units, scales_flags=cohort.rules.steadies_own_model)
    columns = tuple(map(in_own_units, basis.columns, np.ascontiguousarray(recorded.T)))
    units = replace(basis, columns=columns, limit=basis.limit and OWN_LIMIT)
    own = replace(cohort, design=design_in(cohort.design, units))
    return replace(fit_alone(own, units, is_lazy=True), units=units)


def fit_alone(cohort: Cohort, basis: RiskBasis, *, is_lazy: bool = False) -> LocalFit:
    """Return a ridge model of the member's cases, on the columns that they have; see `RiskRows.fit`."""
    rows, rotation = cohort.rows(basis), None
    if len(cohort) < len(basis.columns):  # the solution lies in the span of the rows
        rotation = np.linalg.qr(rows.X.T)[0]
        rows = replace(rows, X=rows.X @ rotation)
    if cohort.clusters < 2:
        ridge, held_out = WITHOUT_FOLDS, np.zeros_like(rows.events)
    else:
        choose = _mean_penalty if cohort.rules.steadies_own_model else _best_penalty
        ridge, held_out = choose(_Folds(rows, cohort.fold, is_lazy=is_lazy))
    theta = rows.fit(ridge)
    if rotation is not None:
        theta = np.concatenate([rotation @ theta[: -basis.intervals], theta[-basis.intervals :]])
    return LocalFit(theta, ridge, held_out)


class _Folds:
    """Cross-validates one penalty after another; a fold's fit starts from that of the nearest one tried."""

    def __init__(self, rows: RiskRows, fold: npt.NDArray[np.intp], *, is_lazy: bool) -> None:
        self._rows, self._is_lazy = rows, is_lazy
        self._folds = [fold == k for k in np.unique(fold)]
        self._trained = [rows[~held] for held in self._folds]
        self._fits: dict[float, list[Floats]] = {}

    def measure(self, ridge: float) -> tuple[float, Floats]:
        """Return the held-out loss of all cases, and their log odds [n, K]."""
        starts = [np.zeros(self._rows.width)] * len(self._folds)
        if self._fits:
            starts = self._fits[min(self._fits, key=lambda tried: abs(log(tried / ridge)))]
        pairs = zip(self._trained, starts, strict=True)
        self._fits[ridge] = [train.fit(ridge, start, is_lazy=self._is_lazy) for train, start in pairs]
        log_odds = np.empty_like(self._rows.events)
        for held, theta in zip(self._folds, self._fits[ridge], strict=True):
            log_odds[held] = self._rows[held].log_odds(theta)
        return float(self._rows.losses(log_odds).sum()), log_odds


def _mean_penalty(folds: _Folds) -> tuple[float, Floats]:
    """Return the penalty at the posterior mean of its logarithm, and its held-out log odds [n, K].

    The held-out likelihood weighs the GRID. With few events, its maximum is often far too weak or too strong
    by chance (Van Calster, van Smeden, De Cock and Steyerberg 2020).
    """
    costs: dict[float, float] = {}
    for ridge in GRID:
        spread = ridge**-0.5
        log_prior = log(spread) - (spread / USUAL_EFFECT) ** 2 / 2
        costs[ridge] = folds.measure(ridge)[0] - log_prior
        best = min(costs, key=costs.__getitem__)
        if ridge < best / PAST_BEST and costs[ridge] > costs[best] + NEGLIGIBLE:
            break
    weights = np.exp(min(costs.values()) - np.array([*costs.values()]))
    mean = float(np.exp(np.average(np.log([*costs]), weights=weights)))
    return mean, folds.measure(mean)[1]


def _best_penalty(folds: _Folds) -> tuple[float, Floats]:
    """Return the penalty with the least held-out loss and its log odds [n, K], as before rules 10."""
    best: float = GRID[0]
    least, held_out = folds.measure(best)
    for ridge in GRID[1:]:
        loss, log_odds = folds.measure(ridge)
        if loss < least:
            best, least, held_out = ridge, loss, log_odds
        elif ridge < best / PAST_BEST:
            break
    return best, held_out


def _in_own_units(column: Column, values: Floats, *, scales_flags: bool) -> Column:
    """Return a column with the values' [n] winsorised mean and spread; a constant keeps its scale."""
    known = standardised(column, values[~np.isnan(values)])
    if not len(known) or column.shape not in (Shape.LINEAR, Shape.DEVIATION):
        return column
    inner = np.clip(known, *quantiles(known, TAIL, 1 - TAIL))
    inner = inner if inner.min() < inner.max() else known
    centre, scale = float(column.centre), float(column.scale)
    centre += scale * float(inner.mean())
    is_scaled = scales_flags or not column.flag
    if is_scaled and (spread := scale * float(inner.std())) > 1e-9 * max(abs(centre), scale):
        scale = spread
    return replace(column, centre=decimal(centre), scale=decimal(scale))
