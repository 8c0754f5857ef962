"""Estimates from one member's cases what a model by descent does not publish: its precision.

Rules:
- the other members' cases are taken to be like the member's own. Their information is the own one, scaled to
  the fit's `information` about the intercept;
- a member has few cases for its columns, so the correlations of features are shrunk towards zero, by the
  share of them that sampling its units would give;
- a member with under FEWEST_CASES gets no intervals, and a column none unless INFORMING cases vary in it.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.consensus.newton.gradient_steps import ridge_of
from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.modalities.labels import Codes
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.odds_ratios import OwnCovariance
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.imputation import completed, own_cross_products
from ledgerfed.tasks.risk.model.likelihood import INTERCEPT_RIDGE, RiskRows
from ledgerfed.tasks.risk.model.newton import BASELINE_PRIOR
from ledgerfed.tasks.risk.model.shared_model import SharedModel, in_floats
from ledgerfed.tasks.risk.model.units import modality_of_columns

FEWEST_CASES: Final = 20
INFORMING: Final = 5


@dataclass(frozen=True, eq=False)
class OwnEstimate(SharedModel):
    """A model whose `precision` is `information` [d, d] by a member's cases, plus the `penalty` [d].

    The cases are `rows` with their `weights` [n, K] at the model, and `products` fill them in.
    """

    information: Floats
    penalty: Floats
    products: Floats
    rows: RiskRows
    weights: Floats
    cohort: Cohort

    @property
    def cross_products(self) -> Floats:
        """Those of the member's own cases."""
        return self.products

    def covariance_with(self, chosen: Flags, weight: float) -> Floats:
        """Return the covariance with the `chosen` cases at their `weight`, and others like the rest.

        In `precision` each own case stands for many, which would hide how far the model has followed it.
        """
        held = weight * self.rows[chosen].information(self.weights[chosen])
        rest = max(0.0, self.information[-1, -1] - held[-1, -1])
        others = _information(self.cohort, self.rows, self.weights, ~chosen)
        return np.asarray(np.linalg.inv(held + rest * others + np.diag(self.penalty)))


def as_member_sees(basis: RiskBasis, model: GlobalModel, fit: Fit, cohort: Cohort) -> SharedModel:
    """Return the model with its own precision, or else with that which a member's cases estimate."""
    shared = in_floats(model)
    if fit.information is None or not len(cohort):
        return shared
    products = own_cross_products(cohort.design, basis)
    rows = cohort.rows(basis, completed(cohort.design, basis, products))
    weights = rows.residuals(rows.log_odds(shared.theta))[1] + np.finfo(float).eps * rows.at_risk
    information = fit.information / ONE * _information(cohort, rows, weights, np.ones(len(cohort), np.bool_))
    penalty = np.r_[
        [max(INTERCEPT_RIDGE, fit.ridge[column.group] / ONE) for column in basis.columns],
        np.full(basis.intervals - 1, BASELINE_PRIOR * model.contributors),
        INTERCEPT_RIDGE,
    ]
    return OwnEstimate(
        theta=shared.theta,
        precision=information + np.diag(penalty),
        information=information,
        penalty=penalty,
        products=products,
        rows=rows,
        weights=weights,
        cohort=cohort,
    )


def own_covariance(
    basis: RiskBasis, model: GlobalModel, fit: Fit, cohort: Cohort | None
) -> OwnCovariance | None:
    """Return what `odds_ratios` needs; None if the model has a precision, or the member too few cases."""
    if fit.information is None or cohort is None or len(cohort) < FEWEST_CASES:
        return None
    return OwnCovariance(as_member_sees(basis, model, fit, cohort).covariance, _informed(cohort, basis))


def assumed_fit(basis: RiskBasis, model: GlobalModel, cohort: Cohort, weight: float) -> Fit | None:
    """Return the fit of members that are all like this one; None if the model has a precision of its own."""
    shared = in_floats(model)
    is_prior = np.array_equal(shared.precision, shared.precision[0, 0] * np.eye(basis.width))
    if not is_prior:
        return None
    rows, members = cohort.rows(basis), max(1, model.contributors)
    own = float(rows.residuals(rows.log_odds(shared.theta))[1].sum())
    return Fit(
        ridge=(ridge_of(basis),) * basis.groups,
        step=0,
        converged=True,
        cases=members * len(cohort),
        events=members * cohort.events,
        information=max(1, round(members * weight * own * ONE)),
    )


def _informed(cohort: Cohort, basis: RiskBasis) -> Flags:
    """Return the coefficients [d] whose terms vary in enough cases; the intercept needs all features."""
    rows, has = cohort.rows(basis), cohort.design.present[:, modality_of_columns(basis)]
    values = (x[present] for x, present in zip(rows.X.T, has.T, strict=True))
    features = [len(x) > 0 and (x != np.median(x)).sum() >= INFORMING for x in values]
    reached = rows.by_case(rows.at_risk)[:, len(features) : -1] > 0
    return np.array([*features, *(reached.sum(0) >= INFORMING), all(features)], np.bool_)


def _information(cohort: Cohort, rows: RiskRows, weights: Floats, chosen: Flags) -> Floats:
    """Return the information [d, d] for one unit of that about the intercept.

    Means and variances are those of all cases, and the features' correlations those of the `chosen`.
    """
    features, total = rows.X.shape[1], max(float(weights.sum()), np.finfo(float).tiny)
    whole = rows.information(weights) / total
    means = whole[-1]
    covariance = whole - np.outer(means, means)
    spreads = np.sqrt(np.maximum(np.diag(covariance)[:features], 0))
    share = weights.sum(1)[chosen] / total
    scaled = (rows.X[chosen] - means[:features]) * np.sqrt(share)[:, None]
    scaled /= np.maximum(np.linalg.norm(scaled, axis=0), 1e-6)
    kept = _trusted(scaled, cohort.unit[chosen])
    correlation = kept * scaled.T @ scaled
    np.fill_diagonal(correlation, 1)
    covariance[:features, :features] = correlation * np.outer(spreads, spreads)
    with_intercepts = kept if chosen.all() else 0
    covariance[:features, features:] *= with_intercepts
    covariance[features:, :features] *= with_intercepts
    return np.asarray(covariance + np.outer(means, means))


def _trusted(scaled: Floats, unit: Codes) -> float:
    """Return the share of the squared correlations of `scaled` [n, p] that different units agree on."""
    order = np.argsort(unit, kind="stable")
    parts = np.split(scaled[order], np.flatnonzero(np.diff(unit[order])) + 1)
    if len(parts) < 2:
        return 0.0
    alone, squares = sum(map(_off_diagonal, parts)), _off_diagonal(scaled)
    return float(np.clip((1 - alone / max(squares, 1e-12)) * len(parts) / (len(parts) - 1), 0, 1))


def _off_diagonal(X: Floats) -> float:
    """Return the sum of the squares of X'X outside its diagonal."""
    gram = X @ X.T if len(X) < X.shape[1] else X.T @ X
    return float(np.sum(gram**2) - np.sum(np.sum(X**2, 0) ** 2))
