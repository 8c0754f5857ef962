"""What an `[[analysis]]` adds to a regression: the visits of repeated measures, and the contrasts."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ledgerfed.consensus.totals.statistics.repeated import MOST_NUMBERS, answer_size
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import MAX_GROUPS, Regression
from ledgerfed.protocol.statistics.fit_methods import (
    EXCHANGEABLE,
    NONROBUST,
    UNSTRUCTURED,
    Contrasts,
    Visits,
)
from ledgerfed.results.statistics.contrasts import levels_of, require_comparable
from ledgerfed.tasks.statistics.plans.formula import parse, with_category
from ledgerfed.tasks.statistics.plans.planned_fits import Entry, regression_of, text_of
from ledgerfed.tasks.statistics.plans.variables import Codebook, find_variable, require_levels
from ledgerfed.tasks.statistics.subsets import narrow_codebook

CONTRAST_KEYS: Final = ("contrasts", "by")
MMRM_KEYS: Final = ("formula", "visit", "covariance", "site_effects", *CONTRAST_KEYS)
NEEDS_PATIENTS: Final = (
    "a model for repeated measures must know which rows are of one patient; name the column of their ids, as "
    'in cluster_col = "patient"'
)


def repeated_of(
    name: str,
    entry: Entry,
    subset: tuple[str, ...],
    codebook: Codebook,
    *,
    rules: int | None,
    by_patient: bool,
) -> Regression:
    """Return a model for repeated measures; InvalidValueError: the entry has a mistake."""
    if not by_patient:
        raise InvalidValueError(NEEDS_PATIENTS)
    column, formula = text_of(entry, "visit"), text_of(entry, "formula")
    variable = find_variable(narrow_codebook(codebook, subset, rules), column)
    require_levels(variable, "visit")
    if column == parse(formula).outcome.column:
        raise InvalidValueError(
            f"{column!r} is both the outcome and the visit; name the column of the visits"
        )
    if variable.is_numeric:  # visits that are numbered must not become a straight line
        formula = with_category(formula, column)
    covariance = text_of(entry, "covariance") if "covariance" in entry else UNSTRUCTURED

    linear = {**entry, "formula": formula, "cov_type": NONROBUST}
    fit = regression_of(name, linear, subset, codebook, None, rules=rules, by_patient=True)
    fit = replace(fit, visits=Visits(column, variable.levels, covariance))
    needed = answer_size(fit, len(variable.levels))
    if needed > MOST_NUMBERS:
        raise InvalidValueError(
            f"{len(fit.terms)} terms at {len(variable.levels)} visits need {needed:,} numbers a step, "
            f'and at most {MOST_NUMBERS:,} fit; use fewer terms or visits, or covariance = "{EXCHANGEABLE}"'
        )
    if entry.keys().isdisjoint(CONTRAST_KEYS):
        return replace(fit, contrasts=_choose_contrasts(fit, column))
    return with_contrasts(fit, entry)


def with_contrasts(fit: Regression, entry: Entry) -> Regression:
    """Return a regression with the contrasts that its entry names; InvalidValueError: it has none such."""
    if entry.keys().isdisjoint(CONTRAST_KEYS):
        return fit
    wanted = Contrasts(text_of(entry, "contrasts"), text_of(entry, "by") if "by" in entry else None)
    require_comparable(fit, wanted)
    return replace(fit, contrasts=wanted)


def _choose_contrasts(fit: Regression, visit: str) -> Contrasts | None:
    """Return the groups at each visit, if just one column of groups is there, or interacts with it."""
    if levels_of(fit, visit) is None:
        return None
    terms = [{factor.column for factor in term} for term in parse(fit.formula).terms]
    grouping = {
        name for term in terms for name in term - {visit} if 0 < len(levels_of(fit, name) or ()) <= MAX_GROUPS
    }
    candidates = {name for name in grouping if {name, visit} in terms} or grouping
    return Contrasts(candidates.pop(), visit) if len(candidates) == 1 else None
