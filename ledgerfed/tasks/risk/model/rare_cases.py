"""Leaves out the few cases with a rare value, where masking it would bias the other odds ratios.

Masking recodes such a case as a usual one, and the features that go with the rare value take over its effect.
A choice of cases by their features does not bias a logistic regression. It costs cases, so it is made only
without a ridge, where the aim is inference.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.versions import rules_of
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.disclosure import shortage
from ledgerfed.tasks.risk.model.masking import masked_design
from ledgerfed.tasks.risk.model.units import modality_of_columns

MOST_LEFT_OUT: Final = 0.1
"""A member leaves out at most this share of its cases; further rare values are masked."""


def without_rare(cohort: Cohort, config: FederationConfig) -> Cohort:
    """Return the cases to fit: without a ridge, not those with a rare value, the rarest first.

    The rules of `risk.model.disclosure` must be applied to what this returns, and `masked` after them.
    """
    basis = config.risk
    if basis is None or basis.is_penalised or not rules_of(config).marks_columns:
        return cohort
    left, fewest = cohort, (1 - MOST_LEFT_OUT) * len(cohort)
    while True:
        tried = (left[~rare] for rare in _rare_values(left, basis) if (~rare).sum() >= fewest)
        if (fewer := next((one for one in tried if shortage(one, basis) is None), None)) is None:
            return left
        left = fewer


def _rare_values(cohort: Cohort, basis: RiskBasis) -> list[Flags]:
    """Return the cases [n] that each column would recode; a measurement that becomes missing is none."""
    design, sent = cohort.design, masked_design(cohort, basis)
    is_known = (sent.X != 0) | np.array([column.flag for column in basis.columns])
    recoded = (design.X != sent.X) & is_known & sent.present[:, modality_of_columns(basis)]
    return sorted((cases for cases in recoded.T if cases.any()), key=np.count_nonzero)
