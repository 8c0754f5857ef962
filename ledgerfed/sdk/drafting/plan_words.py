"""A statistics plan in words, with the labels of its columns and of the form's questions."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final

from ledgerfed.sdk.codebook.entries import ColumnKind
from ledgerfed.sdk.drafting.answers import number_text
from ledgerfed.sdk.drafting.choices import Column, ColumnChoices
from ledgerfed.sdk.drafting.columns import Columns, read_column
from ledgerfed.sdk.drafting.conditions import expression_in_words, narrowed_codebook
from ledgerfed.sdk.drafting.events import indicated_event
from ledgerfed.sdk.drafting.questions import (
    CLUSTERED,
    CONTROLS,
    COUNTED,
    ID_COLUMN,
    JOINED,
    KEEP,
    KEEP_PATIENTS,
    LEAVE,
    METHODS,
    ROWS,
    SUBSET,
    VISIT_COLUMN,
    VISIT_LABEL,
    Ask,
    method_of,
)
from ledgerfed.tasks.statistics.plans.entries import written_analysis
from ledgerfed.tasks.statistics.plans.formula import SPLINE, Factor, parse, parse_factor
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.plans.planning import filters_of
from ledgerfed.tasks.statistics.plans.terms import design_columns, is_category, reference_level
from ledgerfed.tasks.statistics.plans.variables import Codebook

Fact = tuple[str, str]
"""A label, and what holds for it; each line of that text is one item."""
_OF_TRANSFORMS: Final = {
    "log": "logarithm of {}",
    "log1p": "logarithm of 1 plus {}",
    "sqrt": "square root of {}",
    "square": "square of {}",
    "cube": "cube of {}",
    SPLINE: "spline of {}",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanWords:
    """The facts of each analysis by its name, the values of each column, and what holds for all."""

    analyses: Mapping[str, tuple[Fact, ...]]
    columns: tuple[Fact, ...]
    general: tuple[Fact, ...]


def describe_plan(document: dict[str, Any], whole: WrittenPlan, titles: Mapping[str, str]) -> PlanWords:
    """Return a document's analyses within the `whole` plan; `titles` serve for columns without a label.

    Raises:
        InvalidValueError: the plan has a mistake.
    """
    read = [read_column(variable) for variable in whole.finished().variables]
    columns = {
        column.name: replace(column, label=column.label or titles.get(column.name, "")) for column, _ in read
    }
    return PlanWords(
        analyses={
            entry["name"]: tuple(analysis_facts(entry, whole, columns))
            for entry in spelled_out(document, whole)
        },
        columns=tuple(
            (columns[column.name].title, values_in_words(column, chosen, columns))
            for column, chosen in read
            if indicated_event(column, columns) is None
        ),
        general=tuple(_general_facts(whole, columns, titles)),
    )


def spelled_out(document: Mapping[str, Any], whole: WrittenPlan) -> Iterator[dict[str, Any]]:
    """Yield a document's analyses in one spelling, each with only its own conditions.

    Raises:
        InvalidValueError: the `whole` plan has a mistake.
    """
    finished = {analysis.name: analysis for analysis in whole.finished().analyses}
    for given in document.get("analysis", ()):
        entry = written_analysis(finished[given.get("name", given["kind"])])
        entry["subset"] = [*filters_of((), given)]
        yield {key: value for key, value in entry.items() if value}


def analysis_facts(entry: Mapping[str, Any], whole: WrittenPlan, columns: Columns) -> Iterator[Fact]:
    """Yield the method and each argument of an analysis that is `spelled_out`."""
    method = METHODS[method_of(entry)]
    codebook = narrowed_codebook(whole, entry)
    yield "Method", method.title
    in_models = dict(_models_in_words(entry, codebook, columns))
    for question in method.questions:
        value = entry.get(question.key)
        if question.key in in_models:
            words = in_models[question.key]
        elif value is None:
            continue
        elif question.ask is Ask.EVENT:
            words = _event_in_words(value, codebook, columns)
        elif question.ask in (Ask.COLUMN, Ask.COLUMNS):
            words = ", ".join(
                columns[name].caption for name in ([value] if isinstance(value, str) else value)
            )
        elif question.ask is Ask.CONDITIONS:
            words = "\n".join(expression_in_words(expression, columns) for expression in value)
        elif question.ask is Ask.OPTION:
            words = question.options.get(value, question.options[""])
        else:
            words = ", ".join(map(number_text, value if isinstance(value, list) else [value]))
        if words:
            yield question.label, words


def values_in_words(column: Column, chosen: ColumnChoices, columns: Columns) -> str:
    """Return what a column holds, and how it is derived."""
    parts = []
    if column.expression:
        parts.append(f"derived: {expression_in_words(column.expression, columns)}")
    if column.kind is ColumnKind.DATE:
        parts.append("a date")
    elif column.levels:
        parts.append(", ".join(f"“{level}”" for level in column.levels))
    elif column.fixed_range or chosen.low:
        low, high = map(number_text, column.fixed_range) if column.fixed_range else (chosen.low, chosen.high)
        parts.append(f"{low} to {high} {column.unit}".strip())
    if chosen.skewed:
        parts.append("skewed")
    if chosen.visit:
        parts.append(f"at the visit “{chosen.visit}”")
    return "; ".join(parts)


def _models_in_words(entry: Mapping[str, Any], codebook: Codebook, columns: Columns) -> Iterator[Fact]:
    """Yield the parts of an entry's formulas, by the keys of their questions."""
    if "formula" in entry:
        outcome = parse(entry["formula"]).outcome
        is_event = entry.get("family") == "binomial" or not columns[outcome.column].is_number
        if is_event or indicated_event(columns[outcome.column], columns):
            yield "outcome", _event_in_words(outcome.column, codebook, columns)
        else:
            yield "time" if entry["kind"] == "cox" else "outcome", _factor_in_words(outcome, columns)
        main, products = _terms_in_words(entry["formula"], codebook, columns)
        yield from (("predictors", main or "None"), ("interactions", products))
    if "propensity" in entry:
        yield "treatment", _event_in_words(parse(entry["propensity"]).outcome.column, codebook, columns)
        main, products = _terms_in_words(entry["propensity"], codebook, columns)
        yield from (("confounders", main or "None"), ("confounder_interactions", products))
    if "offset" in entry:
        yield "offset", _factor_in_words(parse_factor(entry["offset"]), columns)
    if "heterogeneity" in entry:
        compared = []
        for term in design_columns(parse(entry["formula"]), codebook, intercept=False):
            if term.term.name in entry["heterogeneity"]:
                numbers = [_factor_in_words(factor, columns) for factor in term.numbers]
                levels = [f"{columns[name].title} “{codebook[name].levels[at]}”" for name, at in term.levels]
                compared.append(" \N{MULTIPLICATION SIGN} ".join([*numbers, *levels]))
        yield "heterogeneity", "\n".join(dict.fromkeys(compared))


def _terms_in_words(text: str, codebook: Codebook, columns: Columns) -> tuple[str, str]:
    """Return a formula's main effects and its interactions; a spline is named once."""
    formula, main, products = parse(text), [], []
    splined = {factor.column for factor in formula.factors if factor.knots}
    for term in formula.terms:
        if any(factor.column in splined and not factor.transform for factor in term):
            continue
        words = " \N{MULTIPLICATION SIGN} ".join(_factor_in_words(part, columns) for part in term)
        factor, levels = term[0], codebook[term[0].column].levels
        if len(term) > 1:
            products.append(words)
        elif factor.knots:
            main.append(f"{words}, with knots at {', '.join(factor.knots)}")
        elif is_category(factor, codebook):
            main.append(f"{words}, against “{levels[reference_level(factor, levels)]}”")
        else:
            main.append(words)
    return "\n".join(dict.fromkeys(main)), "\n".join(dict.fromkeys(products))


def _factor_in_words(factor: Factor, columns: Columns) -> str:
    return _OF_TRANSFORMS.get(factor.transform, "{}").format(columns[factor.column].caption)


def _event_in_words(name: str, codebook: Codebook, columns: Columns) -> str:
    if event := indicated_event(columns[name], columns):
        return f"{columns[event.column].title} is “{event.level}”"
    levels = codebook[name].levels
    return f"{columns[name].title} is “{levels[1]}”" if levels else f"{columns[name].title} is 1"


def _general_facts(whole: WrittenPlan, columns: Columns, titles: Mapping[str, str]) -> Iterator[Fact]:
    if conditions := filters_of(whole.subset, {}):
        yield SUBSET.label, "\n".join(expression_in_words(expression, columns) for expression in conditions)
    if whole.risk_model is not None:
        yield "Certified model", f"That of the study {whole.risk_model.study}"
    if id_col := whole.cluster_col or whole.id_col:
        yield ROWS.label, ROWS.options[CLUSTERED if whole.cluster_col else JOINED]
        yield ID_COLUMN.label, titles.get(id_col, id_col)
    elif whole.id_col == "":
        yield ROWS.label, ROWS.options[COUNTED]
    if whole.visit_col:
        yield VISIT_COLUMN.label, titles.get(whole.visit_col, whole.visit_col)
    if whole.visit:
        yield VISIT_LABEL, str(whole.visit)
    yield from ((question.label, number_text(getattr(whole, question.key))) for question in CONTROLS)
    yield KEEP_PATIENTS.label, KEEP_PATIENTS.options[KEEP if whole.keep_patients else LEAVE]
