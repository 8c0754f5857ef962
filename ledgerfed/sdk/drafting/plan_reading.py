"""Reads a statistics plan into the choices that give it.

Rules:
- an analysis is put into the lists only if they give the same model again. Otherwise it is kept whole;
- so is a condition that the lists cannot give, and a column that the codebook lacks or has otherwise.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import POISSON
from ledgerfed.protocol.statistics.fit_methods import ATE, BY_MEMBER
from ledgerfed.sdk.codebook.entries import Codebook, ColumnKind
from ledgerfed.sdk.drafting.analysis_writing import AnalysisWriter
from ledgerfed.sdk.drafting.answers import Mistakes, number_text
from ledgerfed.sdk.drafting.choices import AnalysisChoices, Column, Condition, KeptAnalysis, PlanChoices
from ledgerfed.sdk.drafting.columns import Columns, offered_columns, read_column
from ledgerfed.sdk.drafting.conditions import narrowed_codebook, read_condition
from ledgerfed.sdk.drafting.events import read_event
from ledgerfed.sdk.drafting.formulas import read_interactions, read_terms
from ledgerfed.sdk.drafting.plan_words import analysis_facts, spelled_out
from ledgerfed.sdk.drafting.plan_writing import merge_plan
from ledgerfed.sdk.drafting.questions import CLUSTERED, CONTROLS, COUNTED, JOINED, METHODS, Ask, method_of
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.tasks.statistics.codebook import uses_in
from ledgerfed.tasks.statistics.plans.derived_columns import codebook_of
from ledgerfed.tasks.statistics.plans.formula import parse, parse_factor
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.plans.planned_validation import DEFAULT_THRESHOLDS
from ledgerfed.tasks.statistics.plans.planning import filters_of
from ledgerfed.tasks.statistics.plans.terms import DesignColumn, design_columns

_DEFAULTS: Final = {"estimand": ATE, "baseline": BY_MEMBER, "thresholds": [*DEFAULT_THRESHOLDS]}


def read_plan(
    document: dict[str, Any], codebook: Codebook | None, earlier: WrittenPlan | None = None
) -> PlanChoices:
    """Return the choices of a plan's TOML document, which may change an `earlier` plan.

    Raises:
        InvalidValueError: the plan has a mistake.
    """
    whole, listed = merge_plan(document, earlier), offered_columns(codebook)
    read = [read_column(variable) for variable in codebook_of(whole.columns).values()]
    defined = [column for column, _ in read if listed.get(column.name) != column]
    id_col, visit_col = (
        document.get("cluster_col") or document.get("id_col", ""),
        document.get("visit_col", ""),
    )
    for name, kind in ((id_col, ColumnKind.ID), (visit_col, ColumnKind.TEXT)):
        if name and name not in listed and name not in whole.columns:
            defined.append(Column(name=name, kind=kind))
    columns = offered_columns(codebook, defined)

    rows = CLUSTERED if "cluster_col" in document else JOINED if id_col else ""
    usual = earlier or WrittenPlan()
    controls = {question.key: getattr(whole, question.key) for question in CONTROLS}
    return PlanChoices(
        analyses=tuple(_read_analysis(entry, whole, columns) for entry in spelled_out(document, whole)),
        columns={column.name: chosen for column, chosen in read},
        defined=tuple(defined),
        subset=_read_conditions(filters_of(document.get("subset", ()), {}), columns),
        rows=rows or (COUNTED if "id_col" in document else ""),
        id_col=id_col,
        visit_col=visit_col,
        visit=str(document.get("visit", "")),
        controls={key: number_text(value) for key, value in controls.items() if value != getattr(usual, key)},
        risk_model=toml_text(document["risk_model"]) if "risk_model" in document else "",
    )


def _read_conditions(expressions: Iterable[str], columns: Columns) -> tuple[Condition, ...]:
    return tuple(read_condition(expression, columns) for expression in expressions)


def _read_analysis(entry: dict[str, Any], whole: WrittenPlan, columns: Columns) -> AnalysisChoices:
    method = method_of(entry)
    analysis = AnalysisChoices(method=method, name=entry["name"], **dict(_answers(entry, whole, columns)))
    if _gives_the_same(analysis, entry, whole, columns):
        return analysis
    kept = KeptAnalysis(
        entry={key: value for key, value in entry.items() if key != "name"},
        columns=tuple(uses_in(entry)),
        facts=tuple(analysis_facts(entry, whole, columns)),
    )
    return AnalysisChoices(method=method, name=entry["name"], kept=kept)


def _answers(entry: dict[str, Any], whole: WrittenPlan, columns: Columns) -> Iterator[tuple[str, Any]]:
    """Yield the answers that come closest to an entry."""
    given = {key: value for key, value in entry.items() if value != _DEFAULTS.get(key)}
    narrower = narrowed_codebook(whole, entry)
    if "formula" in entry:
        formula = parse(entry["formula"])
        given["time" if entry["kind"] == "cox" else "outcome"] = formula.outcome.column
        given["outcome_shape"] = formula.outcome.transform
        given |= {
            "predictors": read_terms(formula, columns, narrower),
            "interactions": read_interactions(formula),
        }
    if "propensity" in entry:
        formula = parse(entry["propensity"])
        given |= {"treatment": formula.outcome.column, "confounders": read_terms(formula, columns, narrower)}
        given["confounder_interactions"] = read_interactions(formula)
    if "offset" in entry:
        offset = parse_factor(given.pop("offset"))
        if entry.get("family") == POISSON and offset.transform == "log":
            given["exposure"] = offset.column
        else:
            given |= {"offset": offset.column, "offset_shape": offset.transform}
    if "heterogeneity" in entry:
        design = _design(entry["formula"], entry, whole)
        compared = [design[name] for name in entry["heterogeneity"]]
        names = [factor.column for column in compared for factor in column.numbers]
        given["heterogeneity"] = dict.fromkeys(
            [*names, *(name for column in compared for name, _ in column.levels)]
        )

    for question in METHODS[method_of(entry)].questions:
        if not (value := given.get(question.key)):
            continue
        match question.ask:
            case Ask.EVENT:
                yield question.key, read_event(value, columns)
            case Ask.COLUMNS:
                yield question.key, tuple(value)
            case Ask.NUMBER:
                yield question.key, number_text(value)
            case Ask.NUMBERS:
                yield question.key, tuple(map(number_text, value))
            case Ask.CONDITIONS:
                yield question.key, _read_conditions(value, columns)
            case _:
                yield question.key, value


def _gives_the_same(
    analysis: AnalysisChoices, entry: dict[str, Any], whole: WrittenPlan, columns: Columns
) -> bool:
    mistakes = Mistakes()
    again = {"name": analysis.name, **AnalysisWriter(analysis, dict(columns), mistakes, ()).entry()}
    try:
        mistakes.raise_any()
        [again] = spelled_out({"analysis": [again]}, replace(whole, analysis=[again], risk_model=None))
    except InvalidValueError:
        return False
    return _meaning(again, whole) == _meaning(entry, whole)


def _meaning(entry: Mapping[str, Any], whole: WrittenPlan) -> dict[str, Any]:
    """Return an analysis without its spelling. Conditions are left out, since each is read exactly."""
    meaning = {key: value for key, value in entry.items() if key != "subset"}
    for key in meaning.keys() & {"formula", "propensity"}:
        design = _design(entry[key], entry, whole)
        terms = {name: (frozenset(term.numbers), frozenset(term.levels)) for name, term in design.items()}
        meaning[key] = parse(entry[key]).outcome, {*terms.values()}
        if key == "formula":
            meaning["heterogeneity"] = {terms[name] for name in entry.get("heterogeneity", ())}
    if "offset" in entry:
        meaning["offset"] = parse_factor(entry["offset"])
    return meaning


def _design(formula: str, entry: Mapping[str, Any], whole: WrittenPlan) -> dict[str, DesignColumn]:
    """Return the columns of a formula's design matrix, by their terms' names."""
    codebook = narrowed_codebook(whole, entry)
    return {column.term.name: column for column in design_columns(parse(formula), codebook, intercept=False)}
