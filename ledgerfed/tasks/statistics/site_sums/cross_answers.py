"""A site's part in the cross counts of a model (`consensus.totals.statistics.cross_counts`).

Rows count without their weights, and a patient does not fill a small cell twice. An interaction is the
product of its factors, each as 0 or 1.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.cross_counts import numeric_columns
from ledgerfed.data.modalities.patients.patient_counts import count_patients
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.protocol.totals import Quantity
from ledgerfed.tasks.statistics.commonest_values import off_commonest
from ledgerfed.tasks.statistics.site_sums.counts import Sums, upper_triangle
from ledgerfed.tasks.statistics.site_sums.likelihoods import products
from ledgerfed.tasks.statistics.site_sums.site_model import SiteModel


def value_sums(model: SiteModel) -> Sums:
    """Return for each numeric column the patients off its two commonest values, and then its total."""
    columns = _list_columns(model)
    numeric = numeric_columns(model.fit)
    response = len(columns) - 1
    factors = (*model.cases.design.factors, (response,))
    main_effects = [position for position in numeric if factors[position] == (position,)]
    off_two_values = {
        position: _count_off_two_values(columns[position], model.cases.patient) for position in main_effects
    }
    # An interaction is binary if all its factors are, so it has the largest of their counts. That of an
    # indicator is 0.
    counts = [max(off_two_values.get(factor, 0) for factor in factors[position]) for position in numeric]
    totals = [float(columns[position].sum()) for position in numeric]
    return [counts, totals]


def cross_sums(model: SiteModel, numbers: Floats, asked: Sequence[Quantity]) -> Sums:
    """Return the rows and events in each pair of terms; `numbers` are each column's cut, and the terms."""
    binary, is_event = _dichotomise_terms(model, numbers, model.cases.one_of_each_patient())
    ones = binary[:, 0]
    rows = upper_triangle(products([binary], ones))
    events = upper_triangle(products([binary], is_event.astype(np.float64)))
    # An ask may want only the first row of the events' triangle, or none of it.
    return [[*rows, *events][: asked[0].size]]


def patient_sums(model: SiteModel, numbers: Floats, asked: Sequence[Quantity]) -> Sums:
    """Return the patients in each pair of terms: all, those with an event, and those with another row.

    No cell reaches `min_cell`, the last of the `numbers`, unless it has so many different patients.
    """
    every_row = np.arange(len(model.cases))
    binary, is_event = _dichotomise_terms(model, numbers[:-1], every_row)
    min_cell = int(numbers[-1])
    patient_of_row = every_row if model.cases.patient is None else model.cases.patient
    patterns, pattern_of_row = np.unique(binary, axis=0, return_inverse=True)

    def count_pairs(is_counted: Booleans) -> list[float]:
        counts = _assign_patients(
            patient_of_row[is_counted],
            pattern_of_row.ravel()[is_counted],
            patterns=len(patterns),
            min_cell=min_cell,
        )
        return upper_triangle((patterns.T * counts) @ patterns)

    of_all = count_pairs(np.ones(len(every_row), np.bool_))
    with_event = count_pairs(is_event)
    without_event = count_pairs(~is_event)
    sums = of_all + with_event, without_event
    # As in `cross_sums`, only what is asked for leaves the site.
    return [counts[: quantity.size] for counts, quantity in zip(sums, asked, strict=False)]


def _assign_patients(
    patient_of_row: NDArray[np.intp], pattern_of_row: NDArray[np.intp], *, patterns: int, min_cell: int
) -> list[int]:
    """Return how many patients count for each of so many `patterns` of terms."""
    pairs = {*zip(patient_of_row.tolist(), pattern_of_row.tolist(), strict=True)}

    # 1. A pattern with `min_cell` different patients is no small cell, and counts them all.
    patients_by_pattern = Counter(pattern for _, pattern in pairs)
    counts = [0] * patterns
    for pattern, patients in patients_by_pattern.items():
        if patients >= min_cell:
            counts[pattern] = patients

    # 2. A cell adds up several patterns, so each patient may count for only one of the small ones.
    small_patterns_by_patient = defaultdict[int, set[int]](set)
    for patient, pattern in pairs:
        if not counts[pattern]:
            small_patterns_by_patient[patient].add(pattern)

    # 3. Each takes the emptiest of its patterns, and those with the fewest choices go first.
    choices_of_patients = [sorted(choices) for choices in small_patterns_by_patient.values()]
    choices_of_patients.sort(key=lambda choices: (len(choices), choices))
    for choices in choices_of_patients:
        # How a tie is broken depends on the site's size, or all small sites would fill the same few patterns.
        first = len(patient_of_row) % len(choices)
        rotated = choices[first:] + choices[:first]
        emptiest = min(rotated, key=counts.__getitem__)
        counts[emptiest] += 1
    return counts


def _dichotomise_terms(model: SiteModel, numbers: Floats, rows: NDArray[np.intp]) -> tuple[Floats, Booleans]:
    """Return [rows, 1 + terms] with a 1 and each asked term as 0 or 1, and which rows have the event."""
    columns = [column[rows] for column in _list_columns(model)]
    cuts, terms = np.split(numbers, [len(columns)])
    *is_above_cut, is_event = (column > cut for column, cut in zip(columns, cuts, strict=True))
    binary = np.ones((len(is_event), len(terms) + 1), order="F")
    for place, term in enumerate(terms, 1):
        factors = model.cases.design.factors[int(term)]
        binary[:, place] = np.all([is_above_cut[factor] for factor in factors], axis=0)
    return binary, is_event


def _list_columns(model: SiteModel) -> list[Floats]:
    """Return the slopes and then the response, [n] each, scaled by the plan's ranges as the cuts are."""
    return [*model.written_slopes.T, model.cases.design.response]


def _count_off_two_values(column: Floats, patient_of_row: NDArray[np.intp] | None) -> int:
    """Return how many patients have a row with neither of the column's two commonest values."""
    if patient_of_row is None:
        _, patients_by_value = np.unique(column, return_counts=True)
        return int(np.sort(patients_by_value)[:-2].sum())
    return count_patients(patient_of_row, off_commonest(column, patient_of_row, 2))
