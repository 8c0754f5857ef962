"""Hides the values that only a few of a member's cases have: their cross-products would be those rows.

Internal: it may change in any release.
"""

from __future__ import annotations

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.protocol.risk.basis import RiskBasis, Shape
from ledgerfed.protocol.statistics.certified_model import is_validated_at_entry
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.measuring import measured_cases
from ledgerfed.tasks.risk.model.units import Design, modality_of_columns


def masked_design(cohort: Cohort, basis: RiskBasis) -> Design:
    """Return a member's masked design. With survival times, a patient's cases count as one."""
    if not is_validated_at_entry(basis):
        return masked(cohort.design, basis)
    # Each spelling of an id has a case at entry, and all spellings are one patient.
    at_entry = np.flatnonzero(measured_cases(basis, cohort))
    _, first_of_patient = np.unique(cohort.patients[at_entry].astype(str), return_index=True)
    counted = np.zeros(len(cohort), np.bool_)
    counted[at_entry[first_of_patient]] = True
    return masked(cohort.design, basis, counted)


def masked(design: Design, basis: RiskBasis, counted: Flags | None = None) -> Design:
    """Return the design without the values of a modality or column that only a few `counted` cases have."""
    if counted is None:
        counted = np.ones(len(design.X), np.bool_)

    # 1. A modality that only a few cases have is sent as if none had it.
    is_common_modality = design.present[counted].sum(0) >= basis.min_events
    present = design.present & is_common_modality

    # 2. A column in which only a few cases differ from the median is sent as that median.
    X = np.zeros_like(design.X)
    modality_of_column = modality_of_columns(basis)
    for modality in np.flatnonzero(present.any(0)):
        has_modality = present[:, modality]
        block = np.ix_(has_modality, modality_of_column == modality)
        values = design.X[block]
        counted_values = values[counted[has_modality]]
        medians = np.median(counted_values, 0)
        has_few_differing = (counted_values != medians).sum(0) < basis.min_events
        X[block] = np.where(has_few_differing, medians, values)

    # 3. A case at a rare operating point is sent as the mean of the others. A feature less its products with
    # the points is zero in all other cases, so none of this case's columns may stay.
    at_rare_point = _find_cases_at_rare_points(design, basis, counted)
    if at_rare_point.any():
        others = np.zeros_like(X) if at_rare_point.all() else X[~at_rare_point]
        # The mean of a constant column can differ from it by rounding, which would set these cases apart.
        X[at_rare_point] = np.clip(others.mean(0), others.min(0), others.max(0))
    return Design(X, present)


def _find_cases_at_rare_points(design: Design, basis: RiskBasis, counted: Flags) -> Flags:
    """Return the cases [n] at an operating point that only a few have."""
    is_point_column = [column.shape is Shape.POINT for column in basis.columns]
    is_at_point = design.X[:, is_point_column] != 0  # [n, points]
    if basis.points:
        # An unknown regime sets a case apart just as a point does.
        is_at_none = ~is_at_point.any(1)
        is_at_point = np.c_[is_at_point, is_at_none]
    is_rare_point = is_at_point[counted].sum(0) < basis.min_events
    return np.asarray(is_at_point[:, is_rare_point].any(1))
