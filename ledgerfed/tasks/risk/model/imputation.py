"""Fills in a modality that a case lacks, by its regression on the others among the members that have it.

The global model's precision holds those cross-products, so nothing more travels. With zeros in its place, a
member without laboratory values would pull the other coefficients towards a model without them.

A model by descent has no precision. A member then uses the cross-products of its own cases, so a modality
that it lacks wholly stays at the centre.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.tasks.risk.model.units import Design, modality_of_columns

PRIOR_CASES: Final = 10
"""A member's own means and regressions are shrunk as if so many more cases were at the centre."""
RIDGE: Final = 0.6
"""The penalty of its own regressions, for each column."""


@dataclass(frozen=True, slots=True, eq=False)
class Pattern:
    """The `cases` [n] that lack the same columns, `missing` [p], and their regression on the others.

    `slopes` is [known, missing], `intercepts` [missing].
    """

    cases: Flags
    missing: Flags
    slopes: Floats
    intercepts: Floats


def own_cross_products(design: Design, basis: RiskBasis) -> Floats:
    """Return what `patterns` needs in place of a precision [d, d], from a member's cases alone."""
    has, (cases, features) = design.present[:, modality_of_columns(basis)], design.X.shape
    having = has.sum(0) + PRIOR_CASES
    means = np.r_[design.X.sum(0) / having, np.zeros(basis.intervals - 1), 1]
    # the cases that have a modality stand for all
    centred = (design.X - means[:features]) * has * (cases + PRIOR_CASES) / having
    products = (cases + PRIOR_CASES) * np.outer(means, means)
    products[:features, :features] += centred.T @ centred + RIDGE * features * np.eye(features)
    return np.asarray(products)


def patterns(design: Design, basis: RiskBasis, precision: Floats) -> Iterator[Pattern]:
    """Yield each way in which some of the cases lack modalities."""
    owner = modality_of_columns(basis)
    for present in np.unique(design.present[~design.present.all(1)], axis=0):
        missing = ~present[owner]
        known = [*np.flatnonzero(~missing), basis.width - 1]
        found = np.linalg.solve(
            precision[np.ix_(known, known)], precision[np.ix_(known, np.flatnonzero(missing))]
        )
        yield Pattern((design.present == present).all(1), missing, found[:-1], found[-1])


def completed(design: Design, basis: RiskBasis, precision: Floats) -> Floats:
    """Return X [n, p] with the expected values of the modalities that a case lacks."""
    X = design.X if design.present.all() else design.X.copy()
    for pattern in patterns(design, basis, precision):
        known = X[np.ix_(pattern.cases, ~pattern.missing)]
        X[np.ix_(pattern.cases, pattern.missing)] = known @ pattern.slopes + pattern.intercepts
    return X


def completed_alone(design: Design, basis: RiskBasis) -> Floats:
    """Return X [n, p] as a member completes it from its own cases, within the basis's limit."""
    if design.present.all():
        return design.X
    limit = basis.limit or np.inf
    return np.clip(completed(design, basis, own_cross_products(design, basis)), -limit, limit)
