"""Reads a statistics plan into the choices of the drafting form; the inverse of `plan_writing.py`.

A *document* is the parsed TOML of a plan, or of the changes to an earlier plan. An *entry* is one of its
`[[analysis]]` tables. A document can say more than the form's lists can, as with the term `I(age**2)` without
`age`. Opening a plan in the form must never change its meaning, so these rules hold:

1. An analysis becomes answers to the form's questions only if it survives a round trip: written out again,
   the answers must give the same model. Any other analysis is kept as its entry, in a `KeptAnalysis`.
2. A condition that the lists cannot express is kept as its expression (`conditions.read_condition`).
3. A column that the data set's codebook lacks, or defines differently, keeps the plan's definition.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import COX, POISSON
from ledgerfed.protocol.statistics.fit_methods import ATE, BY_MEMBER, FIXED, UNSTRUCTURED
from ledgerfed.sdk.codebook.entries import Codebook, ColumnKind
from ledgerfed.sdk.drafting.analysis_writing import AnalysisWriter
from ledgerfed.sdk.drafting.answers import Mistakes, number_text
from ledgerfed.sdk.drafting.choices import (
    AnalysisChoices,
    Column,
    ColumnChoices,
    Condition,
    KeptAnalysis,
    PlanChoices,
)
from ledgerfed.sdk.drafting.columns import Columns, offered_columns, read_column
from ledgerfed.sdk.drafting.conditions import narrowed_codebook, read_condition
from ledgerfed.sdk.drafting.events import read_event
from ledgerfed.sdk.drafting.formulas import read_interactions, read_terms
from ledgerfed.sdk.drafting.plan_words import analysis_facts, spelled_out
from ledgerfed.sdk.drafting.plan_writing import merge_plan
from ledgerfed.sdk.drafting.questions import (
    CLUSTERED,
    CONTROLS,
    COUNTED,
    JOINED,
    KEEP,
    KEEP_PATIENTS,
    LEAVE,
    METHODS,
    Ask,
    method_of,
)
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.tasks.statistics.codebook import uses_in
from ledgerfed.tasks.statistics.plans.derived_columns import codebook_of
from ledgerfed.tasks.statistics.plans.formula import parse, parse_factor
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.plans.planned_validation import DEFAULT_THRESHOLDS
from ledgerfed.tasks.statistics.plans.planning import filters_of
from ledgerfed.tasks.statistics.plans.terms import DesignColumn, design_columns

_DEFAULT_ARGUMENTS: Final = {
    "estimand": ATE,
    "covariance": UNSTRUCTURED,
    "baseline": BY_MEMBER,
    "site_effects": FIXED,
    "thresholds": [*DEFAULT_THRESHOLDS],
}
"""The defaults that `spelled_out` writes into an entry. In the form, a default is the empty answer."""


def read_plan(
    document: dict[str, Any], codebook: Codebook | None, earlier: WrittenPlan | None = None
) -> PlanChoices:
    """Return the form's choices for a plan's document.

    Args:
        document: a whole plan, or the changes to the `earlier` one.
        codebook: the columns of the data set, if it has a codebook.
        earlier: the plan of the study that this one extends. Its analyses are not among the choices.

    Raises:
        InvalidValueError: the plan has a mistake.
    """
    plan = merge_plan(document, earlier)
    codebook_columns = offered_columns(codebook)

    # 1. The plan's columns. Those that differ from the codebook's keep their definitions (rule 3).
    column_choices: dict[str, ColumnChoices] = {}
    defined_columns: list[Column] = []
    for variable in codebook_of(plan.columns).values():
        column, choices = read_column(variable)
        column_choices[column.name] = choices
        if codebook_columns.get(column.name) != column:
            defined_columns.append(column)

    # 2. The columns of patients' ids and of visits. A plan need not define them; the lists must offer them.
    # The form has one field for the ids, whether they cluster a patient's rows or join them.
    id_col = document.get("cluster_col") or document.get("id_col", "")
    visit_col = document.get("visit_col", "")
    for name, kind in ((id_col, ColumnKind.ID), (visit_col, ColumnKind.TEXT)):
        is_offered = name in codebook_columns or name in plan.columns
        if name and not is_offered:
            defined_columns.append(Column(name=name, kind=kind))
    columns = offered_columns(codebook, defined_columns)

    # 3. The analyses (rule 1), and the conditions that apply to all of them (rule 2).
    analyses = tuple(_read_analysis(entry, plan, columns) for entry in spelled_out(document, plan))
    subset = _read_conditions(filters_of(document.get("subset", ()), {}), columns)

    # 4. The certified model of a validation. The form has no questions about it, and carries it as text.
    risk_model = ""
    if "risk_model" in document:
        risk_model = toml_text(document["risk_model"])

    return PlanChoices(
        analyses=analyses,
        columns=column_choices,
        defined=tuple(defined_columns),
        subset=subset,
        rows=_read_row_handling(document),
        id_col=id_col,
        visit_col=visit_col,
        visit=str(document.get("visit", "")),
        controls=_read_disclosure_controls(plan, earlier),
        risk_model=risk_model,
    )


def _read_row_handling(document: Mapping[str, Any]) -> str:
    """Return what is done with several rows of one patient, as an option of `questions.ROWS`."""
    if "cluster_col" in document:
        return CLUSTERED
    # By default, each site finds its column of ids by itself.
    if "id_col" not in document:
        return ""
    # An empty `id_col` says that there are no ids, so each row counts as a patient.
    if not document["id_col"]:
        return COUNTED
    return JOINED


def _read_disclosure_controls(plan: WrittenPlan, earlier: WrittenPlan | None) -> dict[str, str]:
    """Return the choices of disclosure control that differ from the earlier plan's, or from the defaults."""
    inherited = earlier or WrittenPlan()
    controls = {}
    for question in CONTROLS:
        value = getattr(plan, question.key)
        if value != getattr(inherited, question.key):
            controls[question.key] = number_text(value)
    if plan.keep_patients != inherited.keep_patients:
        controls[KEEP_PATIENTS.key] = KEEP if plan.keep_patients else LEAVE
    return controls


def _read_conditions(expressions: Iterable[str], columns: Columns) -> tuple[Condition, ...]:
    return tuple(read_condition(expression, columns) for expression in expressions)


def _read_analysis(entry: dict[str, Any], plan: WrittenPlan, columns: Columns) -> AnalysisChoices:
    """Return an entry as answers to its method's questions, or kept as it is (rule 1)."""
    method = method_of(entry)

    # 1. Answer the questions as closely as the form allows. What no question asks for is lost here.
    arguments = _unpack_arguments(entry, plan, columns)
    answers = {}
    for question in METHODS[method].questions:
        if argument := arguments.get(question.key):
            answers[question.key] = _read_answer(question.ask, argument, columns)
    analysis = AnalysisChoices(method=method, name=entry["name"], **answers)

    # 2. Take the answers if nothing was lost.
    if _survives_round_trip(analysis, entry, plan, columns):
        return analysis

    # 3. Otherwise keep the entry, which the form shows in words. The name stays a field of the form.
    kept = KeptAnalysis(
        entry={key: value for key, value in entry.items() if key != "name"},
        columns=tuple(uses_in(entry)),
        facts=tuple(analysis_facts(entry, plan, columns)),
    )
    return AnalysisChoices(method=method, name=entry["name"], kept=kept)


def _unpack_arguments(entry: Mapping[str, Any], plan: WrittenPlan, columns: Columns) -> dict[str, Any]:
    """Return an entry's arguments by the keys of the form's questions, without those that are defaults.

    Most arguments answer the question with the same key. A formula or an offset answers several.
    """
    arguments = {key: value for key, value in entry.items() if value != _DEFAULT_ARGUMENTS.get(key)}
    # The analysis's conditions can exclude a category's first level, and so change its reference level.
    subset_codebook = narrowed_codebook(plan, entry)

    # The model: "outcome ~ predictors". A Cox model has the follow-up time on the left.
    if "formula" in entry:
        formula = parse(entry["formula"])
        left_side_key = "time" if entry["kind"] == COX else "outcome"
        arguments[left_side_key] = formula.outcome.column
        arguments["outcome_shape"] = formula.outcome.transform
        arguments["predictors"] = read_terms(formula, columns, subset_codebook)
        arguments["interactions"] = read_interactions(formula)

    # A model for repeated measures compares its groups by visit, unless the form says otherwise.
    if "visit" in entry and entry.get("by") == entry["visit"]:
        del arguments["by"]

    # The propensity model: "treatment ~ confounders".
    if "propensity" in entry:
        propensity = parse(entry["propensity"])
        arguments["treatment"] = propensity.outcome.column
        arguments["confounders"] = read_terms(propensity, columns, subset_codebook)
        arguments["confounder_interactions"] = read_interactions(propensity)

    # The offset. In a Poisson model, the offset log(x) is known as the exposure x.
    if "offset" in entry:
        offset = parse_factor(arguments.pop("offset"))
        if entry.get("family") == POISSON and offset.transform == "log":
            arguments["exposure"] = offset.column
        else:
            arguments["offset"] = offset.column
            arguments["offset_shape"] = offset.transform

    # What is compared between sites. An entry names terms of the model, and the form asks for their columns.
    if "heterogeneity" in entry:
        design = _build_design(entry["formula"], entry, plan)
        compared_terms = [design[term_name] for term_name in entry["heterogeneity"]]
        numeric_columns = [factor.column for term in compared_terms for factor in term.numbers]
        category_columns = [name for term in compared_terms for name, _level in term.levels]
        arguments["heterogeneity"] = list(dict.fromkeys(numeric_columns + category_columns))  # each once

    return arguments


def _read_answer(ask: Ask, argument: Any, columns: Columns) -> Any:
    """Return an argument in the type that `AnalysisChoices` has for this kind of question."""
    match ask:
        case Ask.EVENT:
            return read_event(argument, columns)
        case Ask.COLUMNS:
            return tuple(argument)
        case Ask.NUMBER:
            return number_text(argument)
        case Ask.NUMBERS:
            return tuple(number_text(number) for number in argument)
        case Ask.CONDITIONS:
            return _read_conditions(argument, columns)
        case _:  # a column's name, an option, or the terms and interactions of a formula
            return argument


def _survives_round_trip(
    analysis: AnalysisChoices, entry: Mapping[str, Any], plan: WrittenPlan, columns: Columns
) -> bool:
    """Return whether the answers, written out again, mean the same as the entry that they were read from."""
    mistakes = Mistakes()
    # The writer adds indicator columns to those that it is given, so it gets a copy.
    writer = AnalysisWriter(analysis, dict(columns), mistakes, place=())
    rewritten_entry = {"name": analysis.name, **writer.entry()}

    # `entry` is spelled out, with its defaults. To spell the new one alike, plan it as the only analysis.
    trial_document = {"analysis": [rewritten_entry]}
    try:
        mistakes.raise_any()
        trial_plan = replace(plan, analysis=[rewritten_entry], risk_model=None)
        [spelled_entry] = spelled_out(trial_document, trial_plan)
    except InvalidValueError:  # the answers give no valid analysis, whereas the entry is one
        return False
    return _normalize_entry(spelled_entry, plan) == _normalize_entry(entry, plan)


def _normalize_entry(entry: Mapping[str, Any], plan: WrittenPlan) -> dict[str, Any]:
    """Return a value that is equal for entries that differ only in spelling, as `a*b` and `b + a + b:a`."""
    # Conditions need no comparison, since rule 2 loses none.
    normalized = {key: value for key, value in entry.items() if key != "subset"}

    # A formula means its left side and the columns of its design matrix, in any order and under any names.
    for key in ("formula", "propensity"):
        if key not in entry:
            continue
        design = _build_design(entry[key], entry, plan)
        factors_by_term = {
            term_name: (frozenset(term.numbers), frozenset(term.levels)) for term_name, term in design.items()
        }
        normalized[key] = (parse(entry[key]).outcome, set(factors_by_term.values()))

        # The terms that are compared between sites are named as the model's formula spells them.
        if key == "formula":
            compared_names = entry.get("heterogeneity", ())
            normalized["heterogeneity"] = {factors_by_term[term_name] for term_name in compared_names}

    if "offset" in entry:
        normalized["offset"] = parse_factor(entry["offset"])
    return normalized


def _build_design(formula: str, entry: Mapping[str, Any], plan: WrittenPlan) -> dict[str, DesignColumn]:
    """Return the columns of the design matrix of one of an entry's formulas, by the names of their terms."""
    subset_codebook = narrowed_codebook(plan, entry)
    design = design_columns(parse(formula), subset_codebook, intercept=False)
    return {column.term.name: column for column in design}
