"""What a consenting site writes into its slot (`consensus.totals.statistics.named_sites`).

Only the site knows its own cells, so it says whether an estimate rests on a small one. It judges its rows as
a release judges the pooled ones (`results.statistics.disclosure.regressions`), and also each term's
two-by-two table.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from math import sqrt
from typing import Any, Final

import numpy as np

from ledgerfed.consensus.totals.statistics.cross_counts import numeric_columns
from ledgerfed.consensus.totals.statistics.linear import triangle_size
from ledgerfed.consensus.totals.statistics.named_sites import LARGEST_FIGURE
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.statistics.analysis_plan import COX, GAUSSIAN, AnalysisPlan
from ledgerfed.protocol.totals import COUNT, Quantity
from ledgerfed.results.statistics.disclosure.regressions import cells_by_arm, redacted_terms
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
        slot += estimate if np.abs(estimate).max() <= LARGEST_FIGURE else NO_ESTIMATE
    return [slot] * len(asked)


def regression_estimates(plan: AnalysisPlan, model: SiteModel, numbers: Floats) -> list[OwnEstimate]:
    """Return the estimates from the common ones; `numbers` are θ, and each term's position and unit."""
    theta, compared = np.split(numbers, [model.size])
    units = {int(term): unit for term, unit in compared.reshape(-1, 2)}
    if len(model.cases) <= 1:
        return [NO_ESTIMATE] * len(units)
    small, estimates = _small_terms(plan, model), dict.fromkeys(units, NO_ESTIMATE)
    for term, unit in units.items():
        if term in model.estimates and unit > 0:
            value, variance = model.estimates[term]
            distance = value - theta[model.nuisance + term]
            estimates[term] = distance / unit, sqrt(variance) / unit, term in small
    return [*estimates.values()]


def validation_estimates(
    estimates: Sequence[Estimate | None], cases: ValidationCases, min_cell: int
) -> list[OwnEstimate]:
    """Return the site's `estimates` of the asked measures, which all rest on the same cells."""
    risks, rows = np.unique(cases.risk, return_counts=True)
    cells = [cases.count_patients(outcome) for outcome in (0, 1)]
    if np.sort(rows)[:-_FEW_RISKS].sum() < min_cell:
        cells += (cases.count_patients(outcome, cases.risk == risk) for risk in risks for outcome in (0, 1))
    is_small = min_cell > 1 and min(cells) < min_cell
    return [NO_ESTIMATE if own is None else (own[0], sqrt(own[1]), is_small) for own in estimates]


def _small_terms(plan: AnalysisPlan, model: SiteModel) -> set[int]:
    """Return the terms whose own estimates must not be released."""
    if plan.min_cell <= 1:
        return set()
    fit, cells, cross = model.fit, model.cases.design.guarded, _own_cross_counts(plan, model)
    patients = len(model.cases.one_of_each_patient())
    margins = [patients, *cells[: fit.outcome_guards], *cross["events"][:1]]
    if cross["is_binary"]:
        margins.append(cross["others"][0])
    if min(margins) < plan.min_cell or patients < plan.rows_per_column * len(fit.methods.heterogeneity):
        return {*range(len(fit.terms))}
    table: dict[str, Any] = {"cells": cells, "cross": cross}
    if plan.checks_leverage(fit):
        table["of_one_patient"] = own_terms_of_one_patient(model)
    small = redacted_terms(fit, table, plan)
    if cross["events"]:
        for slope, two_by_two in cells_by_arm(table).items():
            events = two_by_two[::2]
            if min(two_by_two if cross["is_binary"] else events) < plan.min_cell:
                small.add(slope + fit.has_intercept)
    return small


def _own_cross_counts(plan: AnalysisPlan, model: SiteModel) -> dict[str, Any]:
    """Return the key `cross` of a table, for the columns that are binary at this site."""
    fit, response = model.fit, len(model.fit.slopes)
    cuts, binary = np.zeros(response + 1), {*range(response + 1)}
    for column, off_two_values, total in zip(numeric_columns(fit), *value_sums(model), strict=True):
        if off_two_values < plan.min_cell:
            cuts[column] = total / len(model.cases)
        else:
            cuts[column] = -1
            binary.remove(column)
    terms = sorted(binary - {response})
    pairs = triangle_size(len(terms) + 1)
    asked = Quantity(COUNT, 2 * pairs), Quantity(COUNT, pairs)
    counts, others = patient_sums(model, np.array([*cuts, *terms, plan.min_cell]), asked)
    return {
        "terms": terms,
        "rows": counts[:pairs],
        "events": counts[pairs:] if fit.family != GAUSSIAN or response in binary else [],
        "others": others,
        "is_binary": fit.family != COX and response in binary,
    }
