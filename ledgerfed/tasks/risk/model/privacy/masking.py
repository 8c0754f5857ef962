"""Hides the values that only a few of a member's subjects have: their cross-products would be these rows."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import RiskBasis, Shape
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import Design, modality_of_columns
from ledgerfed.tasks.risk.model.measures.measuring import measured_cases
from ledgerfed.tasks.risk.model.privacy.minimum import Minimum, Subjects


def masked_design(cohort: Cohort, basis: RiskBasis) -> Design:
    """Return a member's masked design. With survival times, only a patient's case at entry counts."""
    return masked(cohort.design, basis, measured_cases(basis, cohort), cohort.subject)


def masked(
    design: Design, basis: RiskBasis, counted: Flags | None = None, subject: Subjects | None = None
) -> Design:
    """Return the design without the values of a modality or column that only a few subjects have.

    Only the `counted` cases [n] count, and `subject` [n] numbers that of each; by default each is its own.
    """
    if counted is None:
        counted = np.ones(len(design.X), np.bool_)
    if subject is None:
        subject = np.arange(len(design.X))
    minimum = Minimum.of(basis, subject[counted], basis.min_events)

    # 1. A modality that only a few have is sent as if none had it.
    present = design.present & minimum.is_met_in(design.present[counted])

    # 2. A column in which only a few differ from the median is sent as that median.
    X = np.zeros_like(design.X)
    modality_of_column = modality_of_columns(basis)
    for modality in np.flatnonzero(present.any(0)):
        has_modality = present[:, modality]
        block = np.ix_(has_modality, modality_of_column == modality)
        of_modality = replace(minimum, subject=subject[counted & has_modality])
        X[block] = _mask_rare_values(design.X[block], counted[has_modality], of_modality)

    # 3. A case at a rare operating point is sent as the mean of the others. A feature less its products with
    # the points is zero in all other cases, so none of this case's columns may stay.
    at_rare_point = _find_cases_at_rare_points(design, basis, counted, minimum)
    if at_rare_point.any():
        others = np.zeros_like(X) if at_rare_point.all() else X[~at_rare_point]
        # The mean of a constant column can differ from it by rounding, which would set these cases apart.
        X[at_rare_point] = np.clip(others.mean(0), others.min(0), others.max(0))
    return Design(X, present)


def _mask_rare_values(values: Floats, counted: Flags, minimum: Minimum) -> Floats:
    """Return the columns [n, p], each as its median if too few of the `counted` cases differ from that."""
    counted_values = values[counted]
    samples = [counted_values]
    # A subject with most of the cases sets their median, so that of one case of each subject is tried too.
    _, first_cases = np.unique(minimum.subject, return_index=True)
    if len(first_cases) < len(counted_values):
        samples.append(counted_values[first_cases])
    for sample in samples:
        medians = np.median(sample, 0)
        values = np.where(minimum.is_met_in(counted_values != medians), values, medians)
    return values


def _find_cases_at_rare_points(design: Design, basis: RiskBasis, counted: Flags, minimum: Minimum) -> Flags:
    """Return the cases [n] at an operating point that only a few have."""
    is_point_column = [column.shape is Shape.POINT for column in basis.columns]
    is_at_point = design.X[:, is_point_column] != 0  # [n, points]
    if basis.points:
        # An unknown regime sets a case apart just as a point does.
        is_at_none = ~is_at_point.any(1)
        is_at_point = np.c_[is_at_point, is_at_none]
    is_rare_point = ~minimum.is_met_in(is_at_point[counted])
    return np.asarray(is_at_point[:, is_rare_point].any(1))
