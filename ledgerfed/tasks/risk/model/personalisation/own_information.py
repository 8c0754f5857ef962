"""Estimates from one member's cases what a model by descent does not publish: its precision.

Rules:
- the other members' cases are taken to be like the member's own. Their information is the own one, scaled to
  the fit's `information` about the intercept;
- a member has few cases for its columns, so the correlations of features are shrunk towards zero, by the
  share of them that sampling its units would give;
- a member with under FEWEST_CASES gets no intervals, and a column none unless INFORMING cases vary in it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.consensus.newton.gradient_steps import ridge_of
from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import Codes
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.odds_ratios import OwnCovariance
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import modality_of_columns
from ledgerfed.tasks.risk.model.imputation import completed, own_cross_products, stand_ins
from ledgerfed.tasks.risk.model.likelihood import INTERCEPT_RIDGE, RiskRows
from ledgerfed.tasks.risk.model.newton import BASELINE_PRIOR, site_intercept
from ledgerfed.tasks.risk.model.shared_model import SharedModel, calibrated, in_floats

FEWEST_CASES: Final = 20
INFORMING: Final = 5
_LEAST_NORM: Final = 1e-6
_LEAST_SUM: Final = 1e-12
"""These two keep divisions finite where columns are constant or uncorrelated."""


@dataclass(frozen=True, eq=False)
class OwnEstimate(SharedModel):
    """A model whose `precision` is estimated from a member's cases, as `information` plus `penalty`.

    Attributes:
        information: the estimate of all members' information, [d, d].
        penalty: the penalty of each coefficient, [d].
        products: the member's cross-products [d, d], from which missing modalities are filled in.
        rows: its cases, filled in.
        weights: their weights [n, K] under the model.
        cohort: the same cases as they were read.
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
        of_chosen = weight * self.rows[chosen].information(self.weights[chosen])
        # All other cases, at any member, supply the rest of the information about the intercept.
        rest = max(0.0, self.information[-1, -1] - of_chosen[-1, -1])
        of_others = _estimate_information(self.cohort, self.rows, self.weights, ~chosen)
        return np.asarray(np.linalg.inv(of_chosen + rest * of_others + np.diag(self.penalty)))


def with_estimated_precision(basis: RiskBasis, model: GlobalModel, fit: Fit, cohort: Cohort) -> SharedModel:
    """Return the model with its own precision, or else with that which a member's cases estimate."""
    has_own_intercept = basis.site_intercepts and cohort.rules.frees_site_intercepts
    if fit.information is None and has_own_intercept:
        return calibrated(model, fit)
    shared = in_floats(model)
    if fit.information is None or not len(cohort):
        return shared
    products = own_cross_products(cohort.design, basis, stand_ins(basis, shared.theta, fit))
    rows = cohort.rows(basis, completed(cohort.design, basis, products))
    log_odds = rows.log_odds(shared.theta)
    if has_own_intercept:  # the fit has weighed the cases beside it
        log_odds = log_odds + site_intercept(rows, basis, shared.theta, cohort.units)[0]
    _, weights = rows.residuals(log_odds)
    weights = weights + np.finfo(float).eps * rows.at_risk  # a risk that rounds to 0 or 1 has no weight
    all_cases = np.ones(len(cohort), np.bool_)
    information = fit.information / ONE * _estimate_information(cohort, rows, weights, all_cases)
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
    return OwnCovariance(
        with_estimated_precision(basis, model, fit, cohort).covariance, _find_informed(cohort, basis)
    )


def assumed_fit(basis: RiskBasis, model: GlobalModel, cohort: Cohort, weight: float) -> Fit | None:
    """Return the fit of members that are all like this one; None if the model has a precision of its own."""
    shared = in_floats(model)
    is_prior = np.array_equal(shared.precision, shared.precision[0, 0] * np.eye(basis.width))
    if not is_prior:
        return None
    members = max(1, model.contributors)
    rows = cohort.rows(basis)
    _, weights = rows.residuals(rows.log_odds(shared.theta))
    member_information = float(weights.sum())
    return Fit(
        ridge=(ridge_of(basis),) * basis.groups,
        step=0,
        converged=True,
        cases=members * len(cohort),
        events=members * cohort.events,
        information=max(1, round(members * weight * member_information * ONE)),
    )


def _find_informed(cohort: Cohort, basis: RiskBasis) -> Flags:
    """Return the coefficients [d] whose terms vary in enough cases; the intercept needs all features."""
    rows = cohort.rows(basis)
    present = cohort.design.present[:, modality_of_columns(basis)]
    of_features = []
    for column, is_present in zip(rows.X.T, present.T, strict=True):
        values = column[is_present]
        of_features.append(len(values) > 0 and (values != np.median(values)).sum() >= INFORMING)
    # An intercept of time is informed by the cases that are at risk then.
    has_reached = rows.by_case(rows.at_risk)[:, len(of_features) : -1] > 0
    of_time = has_reached.sum(0) >= INFORMING
    return np.array([*of_features, *of_time, all(of_features)], np.bool_)


def _estimate_information(cohort: Cohort, rows: RiskRows, weights: Floats, chosen: Flags) -> Floats:
    """Return the information [d, d] for one unit of that about the intercept.

    Means and variances are those of all cases, and the features' correlations those of the `chosen`.
    """
    features = rows.X.shape[1]
    total_weight = max(float(weights.sum()), np.finfo(float).tiny)
    moments = rows.information(weights) / total_weight
    means = moments[-1]  # the products with the common intercept, which is 1
    covariance = moments - np.outer(means, means)
    spreads = np.sqrt(np.maximum(np.diag(covariance)[:features], 0))

    # The features' correlations, shrunk towards zero.
    shares = weights.sum(1)[chosen] / total_weight
    scaled = (rows.X[chosen] - means[:features]) * np.sqrt(shares)[:, None]
    scaled /= np.maximum(np.linalg.norm(scaled, axis=0), _LEAST_NORM)
    reliability = _estimate_reliability(scaled, cohort.error_group[chosen])
    correlation = reliability * scaled.T @ scaled
    np.fill_diagonal(correlation, 1)
    covariance[:features, :features] = correlation * np.outer(spreads, spreads)

    # The covariances with the intercepts stem from all cases, so they are dropped unless all are chosen.
    with_intercepts = reliability if chosen.all() else 0
    covariance[:features, features:] *= with_intercepts
    covariance[features:, :features] *= with_intercepts
    return np.asarray(covariance + np.outer(means, means))


def _estimate_reliability(scaled: Floats, unit: Codes) -> float:
    """Return the share of the squared correlations of `scaled` [n, p] that different units agree on."""
    order = np.argsort(unit, kind="stable")
    _, starts, sizes = np.unique(unit[order], return_index=True, return_counts=True)
    units = len(sizes)
    if units < 2:
        return 0.0
    within_units = 0.0
    for size in np.unique(sizes):  # all units with equally many rows in one call, since most have one row
        rows = order[starts[sizes == size, None] + np.arange(size)]
        within_units += _sum_off_diagonal_squares(scaled[rows])
    total = _sum_off_diagonal_squares(scaled)
    between_share = 1 - within_units / max(total, _LEAST_SUM)
    return float(np.clip(between_share * units / (units - 1), 0, 1))


def _sum_off_diagonal_squares(X: Floats) -> float:
    """Return the sum of the squares of X'X outside its diagonal, over a stack X [..., n, p]."""
    # XX' has the same sum of squares as X'X, so the smaller of the two serves.
    gram = X @ X.mT if X.shape[-2] < X.shape[-1] else X.mT @ X
    return float(np.sum(gram**2) - np.sum(np.sum(X**2, -2) ** 2))
