"""Leaves out the few cases with a rare value, where masking it would bias the other odds ratios.

Masking recodes such a case as a usual one, and the features that go with the rare value take over its effect.
A choice of cases by their features does not bias a logistic regression. It costs cases, so it is made only
without a ridge, where the aim is inference.
"""

from __future__ import annotations

from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.versions import rules_of
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import modality_of_columns
from ledgerfed.tasks.risk.model.privacy.disclosure import shortage
from ledgerfed.tasks.risk.model.privacy.masking import masked_design

MOST_LEFT_OUT: Final = 0.1
"""A member leaves out at most this share of its cases; further rare values are masked."""


def without_rare(cohort: Cohort, config: FederationConfig) -> Cohort:
    """Return the cases to fit: without a ridge, not those with a rare value, the rarest first.

    The rules of `risk.model.privacy.disclosure` must be applied to what this returns, and `masked` after
    them.
    """
    basis = config.risk
    if basis is None or basis.is_penalised or not rules_of(config).marks_columns:
        return cohort

    fewest_cases = (1 - MOST_LEFT_OUT) * len(cohort)
    # Leaving cases out can make another value rare, so the search begins again each time.
    while True:
        smaller = _drop_rarest_value(cohort, basis, fewest_cases)
        if smaller is None:
            return cohort
        cohort = smaller


def _drop_rarest_value(cohort: Cohort, basis: RiskBasis, fewest_cases: float) -> Cohort | None:
    """Return the cohort without the cases of the rarest value that it can spare; None if there is none."""
    for has_rare_value in _list_rare_values(cohort, basis):
        is_kept = ~has_rare_value
        if is_kept.sum() < fewest_cases:
            continue
        smaller = cohort[is_kept]
        if shortage(smaller, basis) is None:
            return smaller
    return None


def _list_rare_values(cohort: Cohort, basis: RiskBasis) -> list[Flags]:
    """Return for each column with a rare value the cases [n] that masking would recode, the fewest first."""
    sent = masked_design(cohort, basis)
    # A measurement that is sent as 0, or without its modality, has become missing. That is no recoding.
    is_flag = np.array([column.flag for column in basis.columns])
    is_known = (sent.X != 0) | is_flag
    has_modality = sent.present[:, modality_of_columns(basis)]
    is_recoded = (cohort.design.X != sent.X) & is_known & has_modality
    return sorted((cases for cases in is_recoded.T if cases.any()), key=np.count_nonzero)
