"""A site's patients in the groups and levels of an analysis, in the order of its `cells` in consensus.

Each function gets just the rows of its analysis.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

import numpy as np
from numpy.typing import NDArray

from ledgerfed.consensus.totals.statistics.cross_counts import numeric_columns
from ledgerfed.consensus.totals.statistics.validation.strata import strata_of
from ledgerfed.consensus.totals.steps import FEWEST
from ledgerfed.data.modalities.patients.patient_counts import count_patients
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Curves, Describe, Regression
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.tasks.statistics.rows import PATIENT, Rows
from ledgerfed.tasks.statistics.site_sums.cases import cases_of, plain_cases
from ledgerfed.tasks.statistics.site_sums.repeated_measures import count_visits
from ledgerfed.tasks.statistics.site_sums.validation_weights import weigh_outcomes


def count_described(plan: AnalysisPlan, table: Describe, rows: Rows) -> Iterator[int]:
    """Yield the patients of each group, and then those with a value of each number in each group."""
    groups = _select_groups(plan, [table.by] if table.by else [], rows)
    if table.by is not None:
        yield from (_count(rows, in_group) for in_group in groups)
    for variable in plan.described(table):
        if variable.is_numeric:
            has_value = ~np.isnan(rows.values[variable.name])
            yield from (_count(rows, in_group & has_value) for in_group in groups)


def count_followed(plan: AnalysisPlan, curves: Curves, rows: Rows) -> Iterator[int]:
    """Yield the patients of each group, and then the counts of a propensity model."""
    if curves.by is not None:
        yield from (_count(rows, in_group) for in_group in _select_groups(plan, [curves.by], rows))
    if curves.propensity is not None:
        yield from _count_model(plan, curves.propensity, curves.subset, rows)


def count_modelled(plan: AnalysisPlan, fit: Regression, rows: Rows) -> Iterator[int]:
    """Yield the counts of the model, its visits, the strata of a common baseline, and a propensity model."""
    yield from _count_model(plan, fit, fit.subset, rows)
    if fit.visits is not None:
        yield from count_visits(fit.visits, cases_of(plan, fit, rows))
    if plan.baselines(fit) > 1:
        yield from (_count(rows, in_group) for in_group in _select_groups(plan, fit.methods.strata, rows))
    if fit.propensity is not None:
        yield from _count_model(plan, fit.propensity, fit.subset, rows)


def count_validated(plan: AnalysisPlan, analysis: Validation, rows: Rows) -> Iterator[int]:
    """Yield the patients with an event and without, and those of each further stratum."""
    has_event = weigh_outcomes(plan, analysis, rows).y == 1
    yield _count(rows, has_event)
    yield _count(rows, ~has_event)
    for stratum in strata_of(plan, analysis):
        if stratum.column is not None:
            yield _count(rows, rows.values[stratum.column] == stratum.level)


def _count_model(plan: AnalysisPlan, fit: Regression, subset: Sequence[str], rows: Rows) -> Iterator[int]:
    cases = plain_cases(plan, fit, subset, rows, 0)
    design, of_shapes = cases.design, {shape.guard for shape in fit.shapes}
    yield from (design.guarded[at] for at in range(len(fit.guards)) if at not in of_shapes)
    yield from design.in_interactions

    columns = [*design.z.T[int(fit.has_intercept) :], design.response]
    for position in numeric_columns(fit):
        is_product = position < len(design.factors) and len(design.factors[position]) > 1
        off_commonest = FEWEST if is_product else _count_off_commonest(columns[position], cases.patient)
        yield off_commonest
        is_high = columns[position] > 0  # its range is scaled to [-1, 1]
        for in_half in (~is_high, is_high):
            # The halves decide nothing once a site has enough, so it need not show a lone extreme.
            yield FEWEST if off_commonest >= FEWEST else _count(rows, in_half)


def _count_off_commonest(column: Floats, patient_of_row: NDArray[np.intp] | None) -> int:
    """Return the patients less the most who have one and the same value in all their rows."""
    patients = len(column)
    if patient_of_row is not None:
        _, first_rows = np.unique(patient_of_row, return_index=True)
        of_patients, patients = column[first_rows], len(first_rows)
        column = np.delete(of_patients, patient_of_row[column != of_patients[patient_of_row]])
    _, patients_by_value = np.unique(column, return_counts=True)
    return patients - int(patients_by_value.max(initial=0))


def _select_groups(plan: AnalysisPlan, columns: Sequence[str], rows: Rows) -> list[Booleans]:
    """Return the rows of each combination of the columns' levels; without columns, all rows."""
    groups = [np.ones(len(rows), np.bool_)]
    for name in columns:
        levels = range(plan.groups(name))
        groups = [in_group & (rows.values[name] == level) for in_group in groups for level in levels]
    return groups


def _count(rows: Rows, is_counted: Booleans) -> int:
    if PATIENT in rows.values:
        return count_patients(rows.values[PATIENT].astype(np.intp), is_counted)
    return int(np.count_nonzero(is_counted))
