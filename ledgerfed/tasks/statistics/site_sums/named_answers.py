"""What a consenting site writes into its slot (`consensus.totals.statistics.named_sites`).

Only the site knows its own cells, so it says whether an estimate rests on a small one. It judges its rows as
a release judges the pooled ones (`results.statistics.disclosure.regressions`), and also each term's
two-by-two table.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from math import sqrt
from typing import Any, Final

import numpy as np

from ledgerfed.consensus.totals.statistics.cross_counts import numeric_columns
from ledgerfed.consensus.totals.statistics.linear import triangle_size
from ledgerfed.consensus.totals.statistics.named_sites import LARGEST_FIGURE
from ledgerfed.data.modalities.patients.patient_counts import count_patients
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import COX, GAUSSIAN, AnalysisPlan
from ledgerfed.protocol.totals import COUNT, Quantity
from ledgerfed.results.statistics.disclosure.regressions import cells_by_arm, redacted_terms
from ledgerfed.tasks.statistics.commonest_values import off_commonest
from ledgerfed.tasks.statistics.site_sums.counts import Sums
from ledgerfed.tasks.statistics.site_sums.cross_answers import patient_sums, value_sums
from ledgerfed.tasks.statistics.site_sums.leverage import own_terms_of_one_patient
from ledgerfed.tasks.statistics.site_sums.site_model import SiteModel
from ledgerfed.tasks.statistics.site_sums.site_performance import Estimate
from ledgerfed.tasks.statistics.site_sums.validation_cases import ValidationCases

OwnEstimate = tuple[float, float, bool]
"""An estimate, its standard error, and whether it rests on a small cell."""
NO_ESTIMATE: Final = (0.0, 0.0, False)
_FEW_RISKS: Final = 3
"""Three measures with their errors can give the outcomes at each of so many different risks."""


def fill_slots(estimates: Iterable[OwnEstimate], asked: Sequence[Quantity]) -> Sums:
    """Return the estimates once for each slot; `AnsweringTask` sends them only in the site's own."""
    slot: list[float] = []
    for estimate in estimates:
        is_within_bound = np.abs(estimate).max() <= LARGEST_FIGURE  # false for NaN too
        slot += estimate if is_within_bound else NO_ESTIMATE
    return [slot] * len(asked)


def regression_estimates(plan: AnalysisPlan, model: SiteModel, numbers: Floats) -> list[OwnEstimate]:
    """Return the estimates from the common ones; `numbers` are θ, and each term's position and unit."""
    theta, compared = np.split(numbers, [model.size])
    units = {int(term): unit for term, unit in compared.reshape(-1, 2)}
    if len(model.cases) <= 1:
        return [NO_ESTIMATE] * len(units)
    small_terms = _find_small_terms(plan, model)
    estimates = dict.fromkeys(units, NO_ESTIMATE)
    for term, unit in units.items():
        if term in model.estimates and unit > 0:
            value, variance = model.estimates[term]
            distance = value - theta[model.nuisance + term]
            estimates[term] = distance / unit, sqrt(variance) / unit, term in small_terms
    return [*estimates.values()]


def validation_estimates(
    estimates: Sequence[Estimate | None], cases: ValidationCases, min_cell: int
) -> list[OwnEstimate]:
    """Return the site's `estimates` of the asked measures, which all rest on the same cells."""
    cells = [cases.count_patients(outcome) for outcome in (0, 1)]
    # If nearly all patients have one of a few risks, the outcomes at each risk are cells too.
    if count_patients(cases.patient, off_commonest(cases.risk, cases.patient, _FEW_RISKS)) < min_cell:
        for risk in np.unique(cases.risk):
            cells += [cases.count_patients(outcome, cases.risk == risk) for outcome in (0, 1)]
    is_small = min_cell > 1 and min(cells) < min_cell

    own_estimates: list[OwnEstimate] = []
    for estimate in estimates:
        if estimate is None:
            own_estimates.append(NO_ESTIMATE)
        else:
            value, variance = estimate
            own_estimates.append((value, sqrt(variance), is_small))
    return own_estimates


def _find_small_terms(plan: AnalysisPlan, model: SiteModel) -> set[int]:
    """Return the terms whose own estimates must not be released."""
    if plan.min_cell <= 1:  # such a plan has no small cells
        return set()
    fit = model.fit
    cells = model.cases.design.guarded
    cross = _count_cross_cells(plan, model)
    patients = len(model.cases.one_of_each_patient())

    # 1. Every term rests on the site's patients, and on those with and without the outcome.
    margins = [patients, *cells[: fit.outcome_guards]]
    if cross["events"]:
        margins.append(cross["events"][0])
    if cross["is_binary"]:
        margins.append(cross["others"][0])
    has_small_margin = min(margins) < plan.min_cell
    has_too_few_patients = patients < plan.rows_per_column * len(fit.methods.heterogeneity)
    if has_small_margin or has_too_few_patients:
        return {*range(len(fit.terms))}

    # 2. The terms that a release would redact if the site's rows were all rows.
    table: dict[str, Any] = {"cells": cells, "cross": cross}
    if plan.checks_leverage(fit):
        table["of_one_patient"] = own_terms_of_one_patient(model)
    small_terms = redacted_terms(fit, table, plan)

    # 3. The binary terms with a small cell in their two-by-two table with the outcome.
    if cross["events"]:
        first_slope = 1 if fit.has_intercept else 0
        for slope, two_by_two in cells_by_arm(table).items():
            events_with_term, _, events_without_term, _ = two_by_two
            # The rows without an event are cells only if the outcome is binary.
            judged_cells = two_by_two if cross["is_binary"] else [events_with_term, events_without_term]
            if min(judged_cells) < plan.min_cell:
                small_terms.add(first_slope + slope)
    return small_terms


def _count_cross_cells(plan: AnalysisPlan, model: SiteModel) -> dict[str, Any]:
    """Return the key `cross` of a table, for the columns that are binary at this site.

    The site decides on its own rows what `cross_counts` decides on the pooled ones.
    """
    fit = model.fit
    response = len(fit.slopes)  # its position among the columns
    # An indicator is binary, with the cut 0.
    cuts = np.zeros(response + 1)
    binary_columns = {*range(response + 1)}
    for column, off_two_values, total in zip(numeric_columns(fit), *value_sums(model), strict=True):
        if off_two_values < plan.min_cell:  # it counts as 1 above its mean
            cuts[column] = total / len(model.cases)
        else:  # it counts as 1 above the low end of its range
            cuts[column] = -1
            binary_columns.remove(column)

    terms = sorted(binary_columns - {response})
    pairs = triangle_size(len(terms) + 1)
    asked = Quantity(COUNT, 2 * pairs), Quantity(COUNT, pairs)
    counts, without_event = patient_sums(model, np.array([*cuts, *terms, plan.min_cell]), asked)
    has_events = fit.family != GAUSSIAN or response in binary_columns
    return {
        "terms": terms,
        "rows": counts[:pairs],
        "events": counts[pairs:] if has_events else [],
        "others": without_event,
        "is_binary": fit.family != COX and response in binary_columns,
    }
