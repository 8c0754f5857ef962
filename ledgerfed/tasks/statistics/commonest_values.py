"""Finds the rows that differ from a column's commonest values, which are those that most patients have."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray

from ledgerfed.data.series.arrays import Booleans, Floats


def off_commonest(values: Floats, patient_of_row: NDArray[np.intp], how_many: int) -> Booleans:
    """Return which rows [n] have none of so many commonest values; patients are numbered from 0."""
    distinct, value_of_row = np.unique(values, return_inverse=True)
    pairs = np.unique(patient_of_row * len(distinct) + value_of_row)
    patients_by_value = np.bincount(pairs % len(distinct), minlength=len(distinct))
    commonest = np.argsort(patients_by_value, kind="stable")[-how_many:]
    return ~np.isin(value_of_row, commonest)
