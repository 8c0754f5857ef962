"""Which of a member's cases are held out: its network is never trained on them.

Rules:
- a fifth of the patients is held out, chosen by a hash of the id, so new patients move no old one;
- a member with fewer than ten holds out the last fifth of each patient's cases instead, unless that is no
  case or takes most of its events, as with machines that run until they fail;
- a member with one patient and fewer than five cases holds out none.
"""

from __future__ import annotations

from hashlib import sha256
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.modalities.file_table import by_unit
from ledgerfed.tasks.risk.model.cases.cohort import FOLDS, Cohort

FEWEST_UNITS: Final = 2 * FOLDS


def held_out(cohort: Cohort) -> Flags:
    """Return which cases are held out; never all."""
    if cohort.clusters < FEWEST_UNITS:
        late = _last_cases(cohort)
        if cohort.clusters < 2 or (late.any() and 2 * cohort.y[late].sum() <= cohort.events):
            return late
    draws = {unit: sha256(unit.encode()).digest()[:4] for unit in {*cohort.cases.clusters}}
    drawn = np.array([int.from_bytes(draws[unit]) for unit in cohort.cases.clusters]) / 2**32
    return np.asarray(((drawn < 1 / FOLDS) | (drawn == drawn.min())) & (drawn < drawn.max()))


def is_by_unit(cohort: Cohort, held: Flags) -> bool:
    """Return whether no patient has both held-out cases and others."""
    return not {*cohort.cluster[held]} & {*cohort.cluster[~held]}


def _last_cases(cohort: Cohort) -> Flags:
    late = np.zeros(len(cohort), np.bool_)
    for own in by_unit(cohort.cases.clusters).values():
        newest_first = own[np.argsort(-cohort.cases.times[own], kind="stable")]
        late[newest_first[: len(own) // FOLDS]] = True
    return late
