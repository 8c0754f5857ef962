"""A site's part in the cross counts of a model (`consensus.totals.statistics.cross_counts`).

Rows count without their weights, and a patient does not fill a small cell twice. An interaction is the
product of its factors, each as 0 or 1.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.cross_counts import numeric_columns
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.protocol.totals import Quantity
from ledgerfed.tasks.statistics.site_sums.counts import Sums, triangle
from ledgerfed.tasks.statistics.site_sums.likelihoods import products
from ledgerfed.tasks.statistics.site_sums.site_model import SiteModel


def value_sums(model: SiteModel) -> Sums:
    """Return for each numeric column the rows off its two commonest values, and then its total."""
    columns, numeric = _columns(model), numeric_columns(model.fit)
    factors = (*model.cases.design.factors, (len(columns) - 1,))
    others = {at: _off_two_values(columns[at]) for at in numeric if factors[at] == (at,)}
    return [
        [max(others.get(factor, 0) for factor in factors[at]) for at in numeric],
        [float(columns[at].sum()) for at in numeric],
    ]


def cross_sums(model: SiteModel, numbers: Floats, asked: Sequence[Quantity]) -> Sums:
    """Return the rows and events in each pair of terms; `numbers` are each column's cut, and the terms."""
    binary, is_event = _binary_terms(model, numbers, model.cases.one_of_each_patient())
    rows, events = (triangle(products([binary], one)) for one in (binary[:, 0], is_event.astype(np.float64)))
    return [[*rows, *events][: asked[0].size]]


def patient_sums(model: SiteModel, numbers: Floats, asked: Sequence[Quantity]) -> Sums:
    """Return the patients in each pair of terms: all, those with an event, and those with another row.

    No cell reaches `min_cell`, the last of the `numbers`, unless it has so many different patients.
    """
    every_row = np.arange(len(model.cases))
    binary, is_event = _binary_terms(model, numbers[:-1], every_row)
    patients = every_row if model.cases.patient is None else model.cases.patient
    patterns, pattern_of_row = np.unique(binary, axis=0, return_inverse=True)

    def count_pairs(chosen: Booleans) -> list[float]:
        counts = _assign_patients(
            patients[chosen], pattern_of_row.ravel()[chosen], len(patterns), int(numbers[-1])
        )
        return triangle((patterns.T * counts) @ patterns)

    sums = count_pairs(every_row >= 0) + count_pairs(is_event), count_pairs(~is_event)
    return [counts[: quantity.size] for counts, quantity in zip(sums, asked, strict=False)]


def _assign_patients(
    patients: NDArray[np.intp], patterns: NDArray[np.intp], size: int, enough: int
) -> list[int]:
    """Return how many patients count for each of so many patterns of terms.

    A pattern with `enough` patients has them all. Of the others, each patient takes the emptiest of its own.
    """
    pairs = {*zip(patients.tolist(), patterns.tolist(), strict=True)}
    having = Counter(pattern for _, pattern in pairs)
    counts = [having[pattern] if having[pattern] >= enough else 0 for pattern in range(size)]
    choices = defaultdict[int, set[int]](set)
    for patient, pattern in pairs:
        if not counts[pattern]:
            choices[patient].add(pattern)
    for own in sorted(map(sorted, choices.values()), key=lambda own: (len(own), own)):
        first = len(patients) % len(own)  # or all small sites would fill the same few patterns
        counts[min(own[first:] + own[:first], key=counts.__getitem__)] += 1
    return counts


def _binary_terms(model: SiteModel, numbers: Floats, rows: NDArray[np.intp]) -> tuple[Floats, Booleans]:
    """Return for these rows a 1 and each asked term as 0 or 1, and whether they have the event."""
    columns, factors = [column[rows] for column in _columns(model)], model.cases.design.factors
    cuts, terms = np.split(numbers, [len(columns)])
    *above, is_event = (column > cut for column, cut in zip(columns, cuts, strict=True))
    binary = np.ones((len(is_event), len(terms) + 1), order="F")
    for place, term in enumerate(terms, 1):
        binary[:, place] = np.all([above[factor] for factor in factors[int(term)]], axis=0)
    return binary, is_event


def _columns(model: SiteModel) -> list[Floats]:
    return [*model.written_slopes.T, model.cases.design.response]


def _off_two_values(column: Floats) -> int:
    return int(np.sort(np.unique(column, return_counts=True)[1])[:-2].sum())
