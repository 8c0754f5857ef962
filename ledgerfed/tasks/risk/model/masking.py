"""Hides the values that only a few of a member's cases have: their cross-products would be those rows.

Internal: it may change in any release.
"""

from __future__ import annotations

import numpy as np

from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.tasks.risk.model.units import Design, modality_of_columns


def masked(design: Design, basis: RiskBasis) -> Design:
    """Return the design without the values of a modality or column that only a few cases have."""
    present = design.present & (design.present.sum(0) >= basis.min_events)
    X, owner = np.zeros_like(design.X), modality_of_columns(basis)
    for m in np.flatnonzero(present.any(0)):
        block = np.ix_(present[:, m], owner == m)
        values = design.X[block]
        common = np.median(values, 0)
        X[block] = np.where((values != common).sum(0) < basis.min_events, common, values)
    return Design(X, present)
