"""Counts the patients behind rows, for every least number that protects people.

- A patient counts once, however many rows they have.
- All spellings of an id are one patient (`same_ids.plain`).
- A row without an id counts as a patient of its own.
"""

from __future__ import annotations

from typing import Any

import numpy as np
import numpy.typing as npt

from ledgerfed.data.modalities.patients.same_ids import plain


def count_patients(ids: npt.ArrayLike, chosen: npt.NDArray[Any] | None = None) -> int:
    """Return how many patients have one of the chosen rows.

    Args:
        ids: each row's id [n]; None, NaN or a blank if it has none. To count often, pass `number_patients`.
        chosen: flags [n], or the rows' places; all rows by default.
    """
    patients = np.sort(number_patients(ids)[slice(None) if chosen is None else chosen])
    return len(patients) - int(np.count_nonzero(patients[1:] == patients[:-1]))  # `np.unique` is slower


def number_patients(ids: npt.ArrayLike) -> npt.NDArray[np.int64]:
    """Return a whole number for each row [n], which is equal exactly for the rows of one patient."""
    import pandas as pd

    cells = ids if isinstance(ids, np.ndarray) else np.asarray(ids, dtype=object)
    if cells.dtype.kind in "iu":  # a whole number has one spelling
        return cells.astype(np.int64, copy=False)
    place_of_row, written = pd.factorize(cells.astype(object))
    # An empty cell has the place -1, which is the blank at the end.
    names = np.array([*(plain(str(name)) for name in written), ""], dtype=object)
    patients: npt.NDArray[np.int64] = pd.factorize(names)[0][place_of_row].astype(np.int64)
    lacks_id = (names == "")[place_of_row]
    patients[lacks_id] = len(names) + np.arange(lacks_id.sum())
    return patients
