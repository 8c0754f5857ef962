"""A member's own model: ridge logistic regression on its rows alone, cross-validated by unit."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk_basis import Column, RiskBasis, Shape
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.units import TAIL, Design, decimal, design_in, standardised

GRID: Final = (3000, 1000, 300, 100, 30, 10, 3, 1, 0.3, 0.1)
WITHOUT_FOLDS: Final = 30.0
"""The penalty of a member with a single unit, which cannot hold one out."""
OWN_LIMIT: Final = 4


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
    columns = tuple(map(_in_own_units, basis.columns, np.ascontiguousarray(recorded.T)))
    units = replace(basis, columns=columns, limit=basis.limit and OWN_LIMIT)
    own = replace(cohort, design=design_in(cohort.design, units))
    return replace(fit_alone(own, units, is_lazy=True), units=units)


def fit_alone(cohort: Cohort, basis: RiskBasis, *, is_lazy: bool = False) -> LocalFit:
    """Return a ridge model of the member's cases, on the columns that they have; see `RiskRows.fit`."""
    rows, rotation = cohort.rows(basis), None
    if len(cohort) < len(basis.columns):  # the solution lies in the span of the rows
        rotation = np.linalg.qr(rows.X.T)[0]
        rows = replace(rows, X=rows.X @ rotation)
    folds = [cohort.fold == k for k in np.unique(cohort.fold)]
    best, ridge, held_out = np.inf, WITHOUT_FOLDS, np.zeros_like(rows.events)
    trained, fits = [rows[~fold] for fold in folds], [np.zeros(rows.width)] * len(folds)
    for tried in GRID if len(folds) > 1 else ():
        pairs = zip(trained, fits, strict=True)
        fits = [train.fit(tried, start, is_lazy=is_lazy) for train, start in pairs]
        log_odds = np.empty_like(held_out)
        for fold, theta in zip(folds, fits, strict=True):
            log_odds[fold] = rows[fold].log_odds(theta)
        if (loss := rows.losses(log_odds).sum()) < best:
            best, ridge, held_out = loss, tried, log_odds
        elif tried < ridge / 5:
            break
    theta = rows.fit(ridge)
    if rotation is not None:
        theta = np.concatenate([rotation @ theta[: -basis.intervals], theta[-basis.intervals :]])
    return LocalFit(theta, ridge, held_out)


def _in_own_units(column: Column, values: Floats) -> Column:
    """Return a column with the values' [n] winsorised mean and spread; flags and constants keep the scale."""
    known = standardised(column, values[~np.isnan(values)])
    if not len(known) or column.shape not in (Shape.LINEAR, Shape.DEVIATION):
        return column
    inner = np.clip(known, *np.quantile(known, [TAIL, 1 - TAIL]))
    inner = inner if inner.min() < inner.max() else known
    centre, scale = float(column.centre), float(column.scale)
    centre += scale * float(inner.mean())
    if not column.flag and (spread := scale * float(inner.std())) > 1e-9 * max(abs(centre), scale):
        scale = spread
    return replace(column, centre=decimal(centre), scale=decimal(scale))
