"""Finds the subjects that a simulation has twice, as when two sites list one patient.

Subjects are compared by their first case, and are the same if
1. their features and outcomes are equal, more often than by chance (`repeated_patients`, rule 4); or
2. they have one id at two members, and most such pairs are closer to each other than to the neighbouring
   rows. Where each site counts from 1, about a third are, and sorting the tables hardly adds to that.
"""

from __future__ import annotations

from typing import Final

import numpy as np
from scipy.special import bdtrc

from ledgerfed.data.modalities.encoder import Texts
from ledgerfed.data.modalities.patients.id_columns import combined
from ledgerfed.data.modalities.patients.repeated_patients import identical_rows
from ledgerfed.data.tables.values.labels import Codes
from ledgerfed.tasks.risk.model.features.founding import Survey

_CHANCE: Final = 1e-4


def find_copies(survey: Survey) -> dict[str, str]:
    """Return, for each subject that repeats an earlier one, the id of the earliest."""
    outcomes = survey.outcomes
    assert outcomes.members is not None
    with_data = np.flatnonzero(np.any([modality.present for modality in survey.encoded.values()], axis=0))
    _, first_cases = np.unique(outcomes.cases.clusters[with_data].astype(str), return_index=True)
    rows = with_data[np.sort(first_cases)]
    subjects, members = outcomes.cases.clusters[rows], outcomes.members[rows]

    ranks = {"outcome": [outcomes.y[rows].astype(np.intp)]}
    for name, modality in survey.encoded.items():
        for feature, values in zip(modality.features, modality.values.T, strict=True):
            rank = np.unique(values[rows], return_inverse=True)[1]
            ranks.setdefault(f"{name}/{feature.variable}", []).append(rank)

    first = _first_by_id(subjects, members, [rank for own in ranks.values() for rank in own])
    if (same := identical_rows({variable: combined(own) for variable, own in ranks.items()})) is not None:
        first = _first_of_group(same)[first]
    return {subjects[place]: subjects[earliest] for place, earliest in enumerate(first) if place != earliest}


def describe_copies(copies: dict[str, str]) -> str:
    """Return the start of a note on them."""
    copy, first = next(iter(copies.items()))
    return f"{len(copies):,} subjects seem to be listed again, such as {first!r} as {copy!r}"


def _first_by_id(subjects: Texts, members: Texts, ranks: list[Codes]) -> Codes:
    """Return the place of the earliest subject that is the same as each by rule 2."""
    ids = [subject.removeprefix(f"{member}/") for subject, member in zip(subjects, members, strict=True)]
    first = _first_of_group(np.unique(ids, return_inverse=True)[1])
    later = np.flatnonzero(first != np.arange(len(ids)))
    later = later[np.argsort(members[later], kind="stable")]  # neighbours are of one member

    # The distances are those to the namesake, and to the rows before and after it.
    rows = np.array([later, np.roll(later, 1), np.roll(later, -1)])
    distances = (np.abs(rank[rows] - rank[first[later]]) / (rank.max() + 1) for rank in ranks)
    own, before, after = np.asarray(sum(distances))
    closest = int(np.sum(own < np.minimum(before, after)))
    are_shared = closest > len(later) / 2 and bdtrc(closest - 1, len(later), 1 / 3) < _CHANCE
    return first if are_shared else np.arange(len(ids))


def _first_of_group(groups: Codes) -> Codes:
    return np.unique(groups, return_index=True)[1][groups]
