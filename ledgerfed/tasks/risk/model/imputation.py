"""Fills in a modality that a case lacks, by its regression on the others among the members that have it.

With zeros in its place, a member without laboratory values would pull the other coefficients towards a model
without them. Rules:
- a prediction takes the cross-products from the model's precision, and so did an update before rules 9;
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
from ledgerfed.results.risk.newton_steps import JITTER
from ledgerfed.tasks.risk.model.units import Design, modality_of_columns

PRIOR_CASES: Final = 10
"""A member's own means and regressions are shrunk as if so many more cases were at the centre."""
RIDGE: Final = 0.6
"""The penalty of its own regressions, for each column."""
DONOR_RIDGE: Final = 2.0
"""The same for a regression on the cases of other members, which may be unlike its own."""


@dataclass(frozen=True, slots=True, eq=False)
class Donor:
    """The `information` [d, d] of a member that lacks the `absent` modalities, with its `event_rate`."""

    information: Floats
    absent: frozenset[int]
    event_rate: float
    weight: float = 1.0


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


def absent_from(design: Design) -> frozenset[int]:
    """Return the positions of the modalities that none of the cases has."""
    return frozenset(np.flatnonzero(~design.present.any(0)).tolist())


def completed_from(design: Design, basis: RiskBasis, others: Sequence[Donor]) -> Floats:
    """Return X [n, p] as `completed_alone` does, with the wholly absent modalities that `others` can give."""
    X, owner, absent = completed_alone(design, basis), modality_of_columns(basis), absent_from(design)
    known, limit = np.flatnonzero(design.present[:, owner].any(0)), basis.limit or np.inf
    for modality in absent:
        if donors := [one for one in others if one.absent <= absent - {modality}]:
            missing = np.flatnonzero(owner == modality)
            products = _donated(donors, len(owner))[[*known, -1]]
            found = np.linalg.solve(products[:, [*known, -1]], products[:, missing])
            X[:, missing] = np.clip(X[:, known] @ found[:-1] + found[-1], -limit, limit)
    return X


def _donated(donors: Sequence[Donor], features: int) -> Floats:
    """Return the donors' cross-products [d, d] with the ridge.

    The heaviest counts fully: until the others fill in, their model fits a donor badly, and it loses weight.
    """
    weights = np.array([one.weight for one in donors])
    products = np.tensordot(weights / weights.max(), [one.information for one in donors], 1)
    of_a_case = np.average([one.event_rate * (1 - one.event_rate) for one in donors], weights=weights)
    products[:features, :features] += DONOR_RIDGE * features * of_a_case * np.eye(features)
    return products + JITTER * np.eye(len(products))
