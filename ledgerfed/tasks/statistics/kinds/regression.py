"""Generalised linear, repeated-measures and Cox models, as the task plans, answers and checks them."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import islice, product
from typing import Any, Final

import numpy as np

from ledgerfed.consensus.totals.statistics.cross_counts import numeric_columns
from ledgerfed.consensus.totals.statistics.fits import PROPENSITY
from ledgerfed.consensus.totals.statistics.life_tables import blocks_with_events, cells_from_numbers
from ledgerfed.consensus.totals.statistics.linear import symmetric
from ledgerfed.consensus.totals.statistics.named_sites import SITES
from ledgerfed.consensus.totals.statistics.site_intercepts import may_be_conditional
from ledgerfed.display.wording import Wording, compose, join
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import (
    COX,
    GAUSSIAN,
    MILLION,
    MMRM,
    POISSON,
    AnalysisPlan,
    Regression,
)
from ledgerfed.protocol.statistics.fit_methods import CHOICES, COMMON, EXCHANGEABLE, NO_EFFECTS, Visits
from ledgerfed.protocol.statistics.plan_words import (
    methods_in_words,
    name_column,
    tests_in_words,
)
from ledgerfed.protocol.totals import Ask
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.words import Table
from ledgerfed.tasks.statistics.kinds.kind import DO_NOT_TAKE_PART, Kind, PlanContext
from ledgerfed.tasks.statistics.plans.formula import Factor, parse, parse_factor, spelled_column
from ledgerfed.tasks.statistics.plans.planned_fits import (
    COX_KEYS,
    GLM_KEYS,
    Entry,
    regression_of,
)
from ledgerfed.tasks.statistics.plans.planned_visits import (
    CONTRAST_KEYS,
    MMRM_KEYS,
    repeated_of,
    with_contrasts,
)
from ledgerfed.tasks.statistics.plans.terms import is_category
from ledgerfed.tasks.statistics.row_sets import Condition, RowSet, define_column, list_groups, sources_of
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.cases import Cases, cases_of, columns_of, select_cases
from ledgerfed.tasks.statistics.site_sums.cell_counts import count_modelled
from ledgerfed.tasks.statistics.site_sums.common_baseline import PooledTimes
from ledgerfed.tasks.statistics.site_sums.counts import (
    Sums,
)
from ledgerfed.tasks.statistics.site_sums.fit_answers import (
    answer_fit_step,
    is_fit_step,
    read_ranges,
    read_reals,
)
from ledgerfed.tasks.statistics.site_sums.follow_up import FollowUp
from ledgerfed.tasks.statistics.site_sums.named_answers import fill_slots, regression_estimates
from ledgerfed.tasks.statistics.site_sums.site_model import SiteModel
from ledgerfed.tasks.statistics.unit_check import MeanComparison

_Cell = tuple[tuple[Condition, ...], int]
"""The levels that select some rows, and the number of these."""


def _plan(name: str, entry: Entry, subset: tuple[str, ...], context: PlanContext) -> Regression:
    rules = context.rules if context.described is None else None  # a plan with flags names none
    codebook, by_patient = context.codebook, context.by_patient
    if entry["kind"] == MMRM:
        return repeated_of(name, entry, subset, codebook, rules=rules, by_patient=by_patient)
    fit = regression_of(name, entry, subset, codebook, context.described, rules=rules, by_patient=by_patient)
    return with_contrasts(fit, entry)


def _written(fit: Regression) -> dict[str, Any]:
    methods = fit.methods
    keys: dict[str, Any] = {"formula": fit.formula}
    if fit.family == COX:
        keys["event"] = fit.event
    elif fit.visits is not None:
        keys |= {"visit": fit.visits.column, "covariance": fit.visits.covariance}
    else:
        keys["family"] = fit.family

    chosen = methods.chosen()
    # Such a model has robust errors by default, so other errors must be written out.
    is_robust = fit.is_weighted or methods.competing or methods.by_patient or fit.family == POISSON
    if is_robust and fit.visits is None:
        chosen.add("cov_type")
    keys |= {key: getattr(methods, key) for key in CHOICES if key in chosen}
    if fit.family != COX and fit.slopes and methods.site_effects is None:
        keys["site_effects"] = NO_EFFECTS

    if fit.offset is not None:
        keys["offset"] = fit.offset.name
    if fit.weights is not None:
        keys[_name_weights_key(fit)] = fit.weights.name
    keys["strata"] = list(methods.strata)
    keys["entry"] = methods.entry
    keys["competing"] = methods.competing
    keys["heterogeneity"] = [fit.terms[position].name for position in methods.heterogeneity]
    if fit.propensity is not None:
        keys["propensity"] = fit.propensity.formula
    if fit.contrasts is not None:
        keys |= {"contrasts": fit.contrasts.column, "by": fit.contrasts.by}
    return keys


def _name_weights_key(fit: Regression) -> str:
    """Return the name that lifelines or statsmodels has for such weights."""
    if fit.family == COX:
        return "weights_col"
    return "freq_weights" if fit.methods.frequencies else "var_weights"


def _require_derivable(fit: Regression, _plan: AnalysisPlan, make_again: Callable[[], Regression]) -> None:
    if make_again() != fit:
        raise InvalidValueError(f"its terms or guards do not follow from {fit.formula!r}; {DO_NOT_TAKE_PART}")


def _in_words(fit: Regression) -> str:
    words = _formula_in_words(fit)
    if fit.event:
        words = compose("{} with the event {}", words, name_column(fit.event))
    return join(", ", [words, *methods_in_words(fit), *tests_in_words(fit)])


def _formula_in_words(fit: Regression) -> str:
    """Return a regression with its formula; a page names its columns, and has that among the settings."""
    kind = fit.family
    if fit.methods.competing:
        kind = "Fine-Gray"
    elif fit.event:
        kind = "Cox"
    elif fit.visits is not None:
        kind = "repeated-measures"
    with_formula = f"{kind} regression {fit.formula}"
    try:
        formula = parse(fit.formula)
    except InvalidValueError:  # another member's plan, which must still be shown
        return with_formula
    predictors = dict.fromkeys(factor.column for factor in formula.factors)
    columns = join(", ", map(name_column, predictors)) if predictors else "no predictor"
    plain_kind = {"binomial": "logistic", "gaussian": "linear", "poisson": "Poisson"}.get(kind, kind)
    plain = compose("{} regression of {} on {}", plain_kind, name_column(formula.outcome.column), columns)
    return Wording(with_formula, plain)


class _Answers:
    """Holds a site's cases, and the model of the last ask, which most later asks have too."""

    def __init__(self, plan: AnalysisPlan, fit: Regression, rows: Rows) -> None:
        self._plan, self._fit, self._rows = plan, fit, rows
        self._last_model: tuple[object, SiteModel] | None = None

    @cached_property
    def _cases(self) -> Cases:
        return cases_of(self._plan, self._fit, self._rows)

    def answer(self, ask: Ask) -> Sums | None:
        numbers = map(int, ask.numbers)
        if is_fit_step(ask):
            model = self._read_model(ask, numbers)
            return answer_fit_step(ask, model, numbers)
        if ask.step == SITES:
            model = self._read_model(ask, numbers)
            with np.errstate(all="ignore"):  # the site's own fit may have no finite estimate
                estimates = regression_estimates(self._plan, model, read_reals(numbers))
                return fill_slots(estimates, ask.quantities)
        if ask.step in ("life", "split"):
            return [FollowUp.of_cases(self._plan, self._fit, self._cases).fates(list(numbers))]
        return None

    def _read_model(self, ask: Ask, numbers: Iterator[int]) -> SiteModel:
        """Return the model that an ask is about, and take what defines it from the start of its numbers."""
        fit, cases = self._fit, self._cases
        if ask.step.startswith(PROPENSITY) and fit.propensity is not None and cases.treatment is not None:
            return SiteModel(fit.propensity, cases.treatment, ranges=read_ranges(fit.propensity, numbers))

        # Each of these is there only if the model has it, and they come in this order.
        propensity: list[int] = []
        if fit.propensity is not None:
            propensity = list(islice(numbers, len(fit.propensity.terms)))
        life_table = []
        if fit.methods.needs_life_table:
            life_table = cells_from_numbers(numbers, self._plan.baselines(fit))
        hazard: list[int] = []
        if fit.methods.baseline == COMMON and fit.is_weighted:
            hazard = list(islice(numbers, 2 * blocks_with_events(life_table)))
        ranges = read_ranges(fit, numbers)
        is_conditional = may_be_conditional(fit, self._plan.rule_set) and bool(next(numbers, 0))

        definition = propensity, life_table, hazard, ranges, is_conditional
        if self._last_model is None or self._last_model[0] != definition:
            if propensity:
                cases = cases.weighted(read_reals(propensity), fit.methods.estimand)
            pooled_times = PooledTimes(life_table, hazard) if life_table else None
            model = SiteModel(fit, cases, pooled_times, ranges, is_conditional=is_conditional)
            self._last_model = definition, model
        return self._last_model[1]

    def compare_means(self, table: Table, /) -> Iterator[MeanComparison]:
        """Yield the terms, and the outcome, that are a numeric column of the codebook as it is."""
        if "means" not in table:
            return
        fit, design = self._fit, self._cases.design
        first_slope = 1 if fit.has_intercept else 0
        terms = (*fit.slopes, fit.outcome)
        scaled_columns = [*design.z[:, first_slope:].T, design.response]
        for position, scaled_mean in zip(numeric_columns(fit), table["means"], strict=True):
            term = terms[position]
            variable = self._plan.codebook.get(term.name)
            if variable is None or variable.levels:
                continue
            if (term.low, term.high) != (variable.low, variable.high):
                continue
            # The design maps a term's range to that from -1 to 1.
            middle = (term.low + term.high) / (2 * MILLION)
            half_width = (term.high - term.low) / (2 * MILLION)
            values = middle + half_width * scaled_columns[position]
            yield MeanComparison(term.name, values, middle + half_width * float(scaled_mean), table["rows"])

    def find_doubts(self, _result: AnalysisResult, _site: str, /) -> Iterable[str]:
        return ()


def _row_sets(fit: Regression, table: Table, plan: AnalysisPlan, whole: RowSet) -> Iterator[RowSet]:
    """Yield all rows, and those of each level and of each cell of an interaction."""
    outcome = parse(fit.formula).outcome.column
    if fit.family == GAUSSIAN:
        whole = replace(whole, mean_of=define_column(outcome, plan))
    yield replace(whole, columns=sources_of(modelled_columns(fit), plan))
    of_outcome = replace(whole, columns=sources_of([outcome, fit.event], plan))
    sizes = dict(_read_guarded_cells(fit, table, plan)) | dict(_read_crossed_cells(fit, table, plan))
    for cell, size in sizes.items():
        yield of_outcome.in_cell(cell, size)
    if fit.visits is not None:
        of_visits = _sets_of_visits(fit.visits, table["visits"], plan, of_outcome)
        yield from (rows for rows in of_visits if rows.groups not in sizes)


def _sets_of_visits(
    visits: Visits, counts: Sequence[int], plan: AnalysisPlan, rows: RowSet
) -> Iterator[RowSet]:
    """Yield the patients of each visit, and those behind each covariance."""
    column = define_column(visits.column, plan)
    # A covariance is of products, and so can be subtracted only from another.
    of_products = replace(
        rows, columns=frozenset(f"products of {name}" for name in rows.columns), mean_of=None
    )
    for (first, second), patients in zip(visits.cells, counts, strict=False):
        if first == second:
            yield rows.in_group(Condition(column, visits.levels[first]), patients)
        else:
            both = " and ".join(sorted((visits.levels[first], visits.levels[second])))
            yield of_products.in_group(Condition(replace(column, text=f"both {column.text}"), both), patients)
    if visits.covariance == EXCHANGEABLE:
        yield of_products.in_group(Condition(replace(column, text="visits"), "several"), counts[-1])


def modelled_columns(fit: Regression) -> list[str | None]:
    """Return the columns of which a model's figures tell, with None for each method that it lacks."""
    methods = fit.methods
    columns = [*parse(fit.formula).columns, fit.event, methods.competing, methods.entry, *methods.strata]
    if fit.visits is not None:
        columns.append(fit.visits.column)
    if fit.offset is not None:
        columns.append(parse_factor(fit.offset.name).column)
    if fit.propensity is not None:
        columns += modelled_columns(fit.propensity)
    return columns


def _read_guarded_cells(fit: Regression, table: Table, plan: AnalysisPlan) -> Iterator[_Cell]:
    """Yield the levels of a model's covariates, and the cells of their interactions, that guards count."""
    size_by_guard = dict(zip(fit.guards, table.get("cells", ()), strict=False))
    for term in parse(fit.formula).terms:
        names = [factor.column for factor in term]
        # A guard is known only by its text, so each cell is spelt as `guards.py` spells it.
        cell_by_text: dict[str, tuple[Condition, ...]] = {}
        if all(is_category(factor, plan.codebook) for factor in term):
            for groups in product(*(list_groups(name, plan) for name in names)):
                text = " and ".join(f"{group.subject.text} = {group.level}" for group in groups)
                cell_by_text[text] = groups
        elif len(names) == 1 and _is_zero_or_one(names[0], fit, table, plan):
            column = define_column(names[0], plan)
            spelled = spelled_column(names[0])
            cell_by_text[f"{spelled} below 1"] = (Condition(column, "0"),)
            cell_by_text[f"{spelled} above 0"] = (Condition(column, "1"),)
        for text, cell in cell_by_text.items():
            size = size_by_guard.get(f"rows with {text}")
            if size is not None:
                yield cell, size


def _read_crossed_cells(fit: Regression, table: Table, plan: AnalysisPlan) -> Iterator[_Cell]:
    """Yield the cells in which a number of 0 and 1 interacts with a second factor, from the cross counts."""
    if "cross" not in table:
        return

    # The counts are Σxx′, where x is 1 followed by the binary terms. So if the indicators of two levels are
    # a · x and b · x, then a′ (Σxx′) b patients have both; about so many, if a patient's rows differ in them.
    names = [fit.slopes[position].name for position in table["cross"]["terms"]]
    counts = np.array(symmetric(table["cross"]["rows"], len(names) + 1))
    constant, *unit_vectors = np.eye(len(names) + 1, dtype=int)
    vector_by_term = dict(zip(names, unit_vectors, strict=True))

    def express_levels(factor: Factor) -> dict[Condition, Any]:
        """Return the vector a of each level; none unless the factor is a category, or is 0 or 1."""
        column = define_column(factor.column, plan)
        if factor.name in vector_by_term and _is_zero_or_one(factor.column, fit, table, plan):
            of_ones = vector_by_term[factor.name]
            return {Condition(column, "0"): constant - of_ones, Condition(column, "1"): of_ones}
        category = next((known for known in fit.categories if known.column == factor.column), None)
        if category is None or not is_category(factor, plan.codebook):
            return {}
        # A level's first term is its main effect. The reference level has no term, and all remaining rows.
        of_other_levels = [vector_by_term[fit.terms[positions[0]].name] for positions in category.terms]
        of_reference = constant - sum(of_other_levels)
        levels = [Condition(column, level) for level in category.levels]
        return dict(zip(levels, [of_reference, *of_other_levels], strict=True))

    for term in parse(fit.formula).terms:
        if len(term) != 2:
            continue
        first_levels, second_levels = map(express_levels, term)
        for first, second in product(first_levels, second_levels):
            yield (first, second), int(first_levels[first] @ counts @ second_levels[second])


def _is_zero_or_one(name: str, fit: Regression, table: Table, plan: AnalysisPlan) -> bool:
    """Return whether a covariate is a number of 0 and 1, by the codebook or by the cross counts."""
    variable = plan.variable(name)
    binary_positions = table.get("cross", {}).get("terms", ())
    binary_terms = {fit.slopes[position].name for position in binary_positions}
    # A range from 0 to 1 is not enough, since a share has that too.
    is_two_valued = (
        bool(variable.levels)
        or define_column(name, plan).is_piecewise
        or spelled_column(name) in binary_terms
    )
    return is_two_valued and (variable.low, variable.high) == (0, MILLION)


KIND: Final[Kind[Regression]] = Kind(
    keys={"glm": (*GLM_KEYS, *CONTRAST_KEYS), COX: (*COX_KEYS, *CONTRAST_KEYS), MMRM: MMRM_KEYS},
    plan=_plan,
    written=_written,
    require_derivable=_require_derivable,
    columns=columns_of,
    weights=lambda fit: fit.weights,
    in_words=_in_words,
    answers=_Answers,
    select=select_cases,
    count_cells=count_modelled,
    row_sets=_row_sets,
)
