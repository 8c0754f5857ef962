"""Chooses the ridge penalties from the members' published steps, so that it needs nobody's rows.

Groups of columns differ as their marginal likelihood suggests (MacKay 1992), shrunk towards each other. The
common factor, and whether the sizes of deviations enter at all, is what predicts held-out members best.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

import numpy as np

from ledgerfed.measures.odds_ratios import SWITCHED_OFF
from ledgerfed.protocol.risk_basis import AUTO, RiskBasis, Shape
from ledgerfed.risk.shared_model import Step, penalty_matrix, total
from ledgerfed.series.arrays import Floats

LEAST: float = 0.1
MOST: Final = 1e5
FOLDS: Final = 10
ALIKE: float = 2.0
"""A group's penalty is pulled towards the common one with the weight of so many coefficients."""
WORTH: float = 1.0
"""The held-out log likelihood that other penalties must gain, times the design effect: so the fit settles."""
SUPPORT: float = 1.0


def first_ridge(basis: RiskBasis) -> Floats:
    """Return the penalties [groups] before anything is known: the founder's, or a prior variance of 4 / d."""
    return np.full(basis.groups, basis.width / 4 if basis.ridge == AUTO else float(basis.ridge))


def choose_ridge(steps: Sequence[Step], basis: RiskBasis, before: Floats, design_effect: float) -> Floats:
    """Return the penalties [groups] for the next round; those `before`, unless others are clearly better."""
    if basis.ridge != AUTO or len(steps) < 2:
        return before
    folds = [total(steps[k::FOLDS]) for k in range(min(FOLDS, len(steps)))]
    whole = total(folds)

    def held_out(ridge: Floats) -> float:
        penalised = whole.information + penalty_matrix(basis, ridge)
        return sum(f.loss(np.linalg.solve(penalised - f.information, whole.moment - f.moment)) for f in folds)

    bent = np.zeros(basis.groups, np.bool_)
    bent[[column.group for column in basis.columns if column.shape is Shape.DEVIATION]] = True
    loss, ridge = _best_factor(
        held_out, _by_evidence(whole, basis, np.where(bent, SWITCHED_OFF, 1), design_effect)
    )
    if bent.any():
        with_bent, other = _best_factor(
            held_out, _by_evidence(whole, basis, np.ones(len(bent)), design_effect)
        )
        if with_bent < loss - SUPPORT * design_effect:
            loss, ridge = with_bent, other
    return ridge if loss < held_out(before) - WORTH * design_effect else before


def _by_evidence(whole: Step, basis: RiskBasis, start: Floats, design_effect: float) -> Floats:
    """Return the penalties after some steps of MacKay's iteration; those SWITCHED_OFF at the `start` stay so."""
    group, features = np.array([column.group for column in basis.columns]), len(basis.columns)
    used = start < SWITCHED_OFF
    ridge = np.where(used, first_ridge(basis), SWITCHED_OFF)
    for _ in range(6):
        covariance = np.linalg.inv(whole.information + penalty_matrix(basis, ridge))
        fitted = np.bincount(group, 1 - ridge[group] * np.diag(covariance)[:features]) * design_effect
        size = np.bincount(group, (covariance @ whole.moment)[:features] ** 2)
        common = np.clip(fitted[used].sum() / max(size[used].sum(), 1e-12), LEAST, MOST)
        prior = ALIKE * design_effect
        ridge = np.where(used, np.clip((fitted + prior) / (size + prior / common), LEAST, MOST), SWITCHED_OFF)
    return ridge


def _best_factor(held_out: Callable[[Floats], float], ridge: Floats) -> tuple[float, Floats]:
    """Return the least held-out loss that doubling or halving all penalties reaches, and those penalties."""
    best = held_out(ridge)
    for factor in (2, 0.5):
        before = best
        while (loss := held_out(tried := _times(ridge, factor))) < best - 0.01:
            best, ridge = loss, tried
        if best < before:
            break
    return best, ridge


def _times(ridge: Floats, factor: float) -> Floats:
    return np.where(ridge < SWITCHED_OFF, np.clip(factor * ridge, LEAST, MOST), SWITCHED_OFF)
