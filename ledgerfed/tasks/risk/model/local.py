"""A member's own model: ridge logistic regression on its rows alone, cross-validated by unit."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.tasks.risk.model.cohort import Cohort

GRID: Final = (3000, 1000, 300, 100, 30, 10, 3, 1, 0.3, 0.1)
WITHOUT_FOLDS: Final = 30.0
"""The penalty of a member with a single unit, which cannot hold one out."""


@dataclass(frozen=True, slots=True, eq=False)
class LocalFit:
    """Coefficients [d] under the `ridge` chosen, and each case's log odds [n, K] without its fold."""

    theta: Floats
    ridge: float
    held_out: Floats


def fit_alone(cohort: Cohort, basis: RiskBasis) -> LocalFit:
    """Return the member's own model, on the shared columns."""
    rows, rotation = cohort.rows(basis), None
    if len(cohort) < len(basis.columns):  # the solution lies in the span of the rows
        rotation = np.linalg.qr(rows.X.T)[0]
        rows = replace(rows, X=rows.X @ rotation)
    folds = [cohort.fold == k for k in np.unique(cohort.fold)]
    best, ridge, held_out = np.inf, WITHOUT_FOLDS, np.zeros_like(rows.events)
    trained, fits = [rows[~fold] for fold in folds], [np.zeros(rows.width)] * len(folds)
    for tried in GRID if len(folds) > 1 else ():
        fits = [train.fit(tried, start) for train, start in zip(trained, fits, strict=True)]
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
