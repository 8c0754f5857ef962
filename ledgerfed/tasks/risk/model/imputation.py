"""Fills in a modality that a case lacks, by its regression on the others among the members that have it.

With zeros in its place, a member without laboratory values would pull the other coefficients towards a model
without them. Rules:
- a prediction takes the cross-products from the model's precision, and so did an update before rules 9. A
  fit by descent has none, and offers only each modality's mean (`consensus.newton.modality_means`);
- an update fills in from the member's own cases. A modality that the member lacks wholly comes from the open
  steps of its *donors*, which have that one and all of the member's. Without any, it stays at the centre.
  So no borrowed value is borrowed from again: invented correlations would grow from round to round.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.newton_steps import JITTER
from ledgerfed.tasks.risk.model.cases.units import Design, modality_of_columns

PRIOR_CASES: Final = 10
"""A member's own means and regressions are shrunk as if so many more cases were at the centre."""
RIDGE: Final = 0.6
"""The penalty of its own regressions, for each column."""
DONOR_RIDGE: Final = 2.0
"""The same for a regression on the cases of other members, which may be unlike its own."""


@dataclass(frozen=True, slots=True, eq=False)
class Donor:
    """What another member's open step offers for filling in.

    Attributes:
        information: the step's information [d, d].
        absent: the positions of the modalities that this member lacks itself.
        event_rate: the share of its cases with an event.
        weight: the weight of its step in the model.
    """

    information: Floats
    absent: frozenset[int]
    event_rate: float
    weight: float = 1.0


@dataclass(frozen=True, slots=True, eq=False)
class Pattern:
    """The cases that lack the same columns, with the regression of those columns on the others.

    Attributes:
        cases: which cases these are, [n].
        missing: which columns they lack, [p].
        slopes: the regression's slopes, [known, missing].
        intercepts: its intercepts, [missing].
    """

    cases: Flags
    missing: Flags
    slopes: Floats
    intercepts: Floats


def along_coefficients(basis: RiskBasis, theta: Floats) -> Floats:
    """Return the features' coefficients [p], scaled to the length 1 within each modality."""
    modality_of_column = modality_of_columns(basis)
    coefficients = theta[: len(basis.columns)]
    lengths = np.sqrt(np.bincount(modality_of_column, coefficients**2))
    return np.asarray(coefficients / np.maximum(lengths, np.finfo(float).tiny)[modality_of_column])


def stand_ins(basis: RiskBasis, theta: Floats, fit: Fit) -> Floats:
    """Return the columns [p] at their modalities' means; at their centres, 0, if the fit has no means."""
    if fit.means is None:
        return np.zeros(len(basis.columns))
    return np.asarray(
        along_coefficients(basis, theta) * np.array(fit.means)[modality_of_columns(basis)] / ONE
    )


def constant_cross_products(basis: RiskBasis, values: Floats) -> Floats:
    """Return cross-products [d, d] under which missing columns get these `values` [p], whatever the rest."""
    means = np.r_[values, np.zeros(basis.intervals - 1), 1]
    variances = np.r_[np.ones(basis.width - 1), 0]
    return np.asarray(np.diag(variances) + np.outer(means, means))


def own_cross_products(design: Design, basis: RiskBasis, lacking: Floats | float = 0.0) -> Floats:
    """Return what `patterns` needs in place of a precision [d, d], from a member's cases alone.

    The columns of a modality that none of the cases has get their values in `lacking` [p].
    """
    cases, features = design.X.shape
    is_present = design.present[:, modality_of_columns(basis)]
    cases_with_column = is_present.sum(0) + PRIOR_CASES
    all_cases = cases + PRIOR_CASES
    # After the features come the intercepts, of which only the common one, the last, takes part.
    of_features = np.where(is_present.any(0), design.X.sum(0) / cases_with_column, lacking)
    means = np.r_[of_features, np.zeros(basis.intervals - 1), 1]
    # The cases that have a modality stand for all.
    centred = (design.X - means[:features]) * is_present * all_cases / cases_with_column
    products = all_cases * np.outer(means, means)
    products[:features, :features] += centred.T @ centred + RIDGE * features * np.eye(features)
    return np.asarray(products)


def patterns(design: Design, basis: RiskBasis, precision: Floats) -> Iterator[Pattern]:
    """Yield each way in which some of the cases lack modalities."""
    modality_of_column = modality_of_columns(basis)
    is_incomplete = ~design.present.all(1)
    for present in np.unique(design.present[is_incomplete], axis=0):
        missing = ~present[modality_of_column]
        regressors = np.append(np.flatnonzero(~missing), basis.width - 1)  # with the common intercept
        coefficients = np.linalg.solve(
            precision[np.ix_(regressors, regressors)], precision[np.ix_(regressors, np.flatnonzero(missing))]
        )
        yield Pattern(
            cases=(design.present == present).all(1),
            missing=missing,
            slopes=coefficients[:-1],
            intercepts=coefficients[-1],
        )


def completed(design: Design, basis: RiskBasis, precision: Floats) -> Floats:
    """Return X [n, p] with the expected values of the modalities that a case lacks."""
    X = design.X if design.present.all() else design.X.copy()
    for pattern in patterns(design, basis, precision):
        known = X[np.ix_(pattern.cases, ~pattern.missing)]
        X[np.ix_(pattern.cases, pattern.missing)] = known @ pattern.slopes + pattern.intercepts
    return X


def impute_locally(design: Design, basis: RiskBasis) -> Floats:
    """Return X [n, p] as a member completes it from its own cases, within the basis's limit."""
    if design.present.all():
        return design.X
    limit = basis.limit or np.inf
    return np.clip(completed(design, basis, own_cross_products(design, basis)), -limit, limit)


def absent_modalities(design: Design) -> frozenset[int]:
    """Return the positions of the modalities that none of the cases has."""
    return frozenset(np.flatnonzero(~design.present.any(0)).tolist())


def impute_from_donors(design: Design, basis: RiskBasis, others: Sequence[Donor]) -> Floats:
    """Return X [n, p] as `impute_locally` does, with the wholly absent modalities that `others` can give."""
    X = impute_locally(design, basis)
    modality_of_column = modality_of_columns(basis)
    absent = absent_modalities(design)
    known = np.flatnonzero(design.present[:, modality_of_column].any(0))
    regressors = [*known, -1]  # with the common intercept
    limit = basis.limit or np.inf
    for modality in absent:
        # A donor has this modality and all of the member's, so it has borrowed none of the values used here.
        donors = [other for other in others if other.absent <= absent - {modality}]
        if not donors:
            continue
        missing = np.flatnonzero(modality_of_column == modality)
        products = _pool_donors(donors, features=len(modality_of_column))[regressors]
        coefficients = np.linalg.solve(products[:, regressors], products[:, missing])
        X[:, missing] = np.clip(X[:, known] @ coefficients[:-1] + coefficients[-1], -limit, limit)
    return X


def _pool_donors(donors: Sequence[Donor], features: int) -> Floats:
    """Return the donors' cross-products [d, d] with the ridge.

    The heaviest counts fully: until the others fill in, their model fits a donor badly, and it loses weight.
    """
    weights = np.array([donor.weight for donor in donors])
    products = np.tensordot(weights / weights.max(), [donor.information for donor in donors], 1)
    # In an information, a case has the weight p(1 - p) instead of 1. So the ridge is scaled alike.
    case_weight = np.average([donor.event_rate * (1 - donor.event_rate) for donor in donors], weights=weights)
    products[:features, :features] += DONOR_RIDGE * features * case_weight * np.eye(features)
    return products + JITTER * np.eye(len(products))
