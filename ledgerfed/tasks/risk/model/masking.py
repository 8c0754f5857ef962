"""Hides the values that only a few of a member's cases have: their cross-products would be those rows.

Internal: it may change in any release.
"""

from __future__ import annotations

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.protocol.risk.basis import RiskBasis, Shape
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.measuring import measured_cases
from ledgerfed.tasks.risk.model.units import Design, modality_of_columns


def masked_design(cohort: Cohort, basis: RiskBasis) -> Design:
    """Return a member's masked design. With survival times, a patient's cases count as one."""
    return masked(cohort.design, basis, measured_cases(basis, cohort))


def masked(design: Design, basis: RiskBasis, counted: Flags | None = None) -> Design:
    """Return the design without the values of a modality or column that only a few `counted` cases have."""
    if counted is None:
        counted = np.ones(len(design.X), np.bool_)
    present = design.present & (design.present[counted].sum(0) >= basis.min_events)
    X, owner = np.zeros_like(design.X), modality_of_columns(basis)
    for m in np.flatnonzero(present.any(0)):
        block = np.ix_(present[:, m], owner == m)
        values = design.X[block]
        once = values[counted[present[:, m]]]
        common = np.median(once, 0)
        X[block] = np.where((once != common).sum(0) < basis.min_events, common, values)
    if (rare := _at_rare_points(design, basis, counted)).any():
        # a feature less its products is zero in all other cases, so no column of these may stay
        others = X[~rare] if not rare.all() else np.zeros_like(X)
        X[rare] = np.clip(others.mean(0), others.min(0), others.max(0))
    return Design(X, present)


def _at_rare_points(design: Design, basis: RiskBasis, counted: Flags) -> Flags:
    """Return the cases [n] at an operating point that only a few have; an unknown regime counts as one."""
    at = design.X[:, [column.shape is Shape.POINT for column in basis.columns]] != 0
    at = np.c_[at, ~at.any(1)] if basis.points else at
    return np.asarray(at[:, at[counted].sum(0) < basis.min_events].any(1))
