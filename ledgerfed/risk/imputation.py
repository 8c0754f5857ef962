"""Fills in a modality that a case lacks, by its regression on the others among the members that have it.

The global model's precision holds those cross-products, so nothing more travels. With zeros in its place, a
member without laboratory values would pull the other coefficients towards a model without them.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

import numpy as np

from ledgerfed.modalities.encoder import Flags
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.risk.units import Design, modality_of_columns
from ledgerfed.series.arrays import Floats


@dataclass(frozen=True, slots=True, eq=False)
class Pattern:
    """The `cases` [n] that lack the same columns, `missing` [p], and their regression on the others.

    `slopes` is [known, missing], `intercepts` [missing].
    """

    cases: Flags
    missing: Flags
    slopes: Floats
    intercepts: Floats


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
