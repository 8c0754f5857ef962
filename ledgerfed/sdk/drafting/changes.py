"""What the form's buttons do to a plan's choices, and which unfinished rows are dropped."""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise
from math import isnan
from typing import Final

from ledgerfed.data.tables.conditions.expressions import columns_in
from ledgerfed.data.tables.conditions.levels import number_of
from ledgerfed.sdk.codebook.entries import Codebook, ColumnKind
from ledgerfed.sdk.codebook.units import Conversion, find_conversion
from ledgerfed.sdk.drafting.answers import number_text, read_number
from ledgerfed.sdk.drafting.choices import AnalysisChoices, Column, Condition, Derivation, PlanChoices, Term
from ledgerfed.sdk.drafting.columns import Columns, find_column, offered_columns, plan_label, unused_name
from ledgerfed.sdk.drafts import FieldError
from ledgerfed.tasks.statistics.plans.formula import spelled_column

_PLACE: Final = ("plan", "derivation")
MOST_CUTS: Final = 7
"""With more, the expression of the groups would be too long for a plan."""


def drop_empty_rows(plan: PlanChoices) -> PlanChoices:
    """Return the choices without the predictors and conditions whose column was taken back."""
    analyses = (
        replace(
            analysis,
            predictors=tuple(term for term in analysis.predictors if term.column),
            confounders=tuple(term for term in analysis.confounders if term.column),
            subset=_begun(analysis.subset),
        )
        for analysis in plan.analyses
    )
    return replace(plan, analyses=tuple(analyses), subset=_begun(plan.subset))


def apply_action(plan: PlanChoices, action: str, codebook: Codebook | None) -> PlanChoices:
    """Return the choices after a button's action: "add", "days", "groups", "remove:INDEX" or "reset:COLUMN".

    Raises:
        FieldError: there is no such action, or a derived column is incomplete.
    """
    verb, _, subject = action.partition(":")
    match verb:
        case "add":
            return replace(plan, analyses=(*plan.analyses, AnalysisChoices()))
        case "remove":
            others = (analysis for index, analysis in enumerate(plan.analyses) if str(index) != subject)
            return replace(plan, analyses=tuple(others))
        case "reset":
            return _take_from_codebook(plan, subject, codebook)
        case "days" | "groups":
            derive = _days_between if verb == "days" else _groups_of
            column = derive(plan.derivation, offered_columns(codebook, plan.defined))
            return replace(plan, defined=(*plan.defined, column), derivation=Derivation())
    raise FieldError(f"there is no action {action!r:.80}; load the form anew", "action")


def _begun(conditions: tuple[Condition, ...]) -> tuple[Condition, ...]:
    return tuple(condition for condition in conditions if condition.column or condition.expression)


def _take_from_codebook(plan: PlanChoices, name: str, codebook: Codebook | None) -> PlanChoices:
    """Return the choices without the plan's own definition of a column; a range in another unit goes too."""
    defined = tuple(column for column in plan.defined if column.name != name)
    before, after = offered_columns(codebook, plan.defined).get(name), offered_columns(codebook).get(name)
    has_other_unit = before is not None and after is not None and before.unit not in ("", after.unit)
    columns = {own: chosen for own, chosen in plan.columns.items() if own != name or not has_other_unit}
    plan = replace(plan, defined=defined, columns=columns)
    if before is None or after is None or not has_other_unit:
        return plan
    return _convert_numbers(plan, before, find_conversion(before.unit, after.unit))


def _convert_numbers(plan: PlanChoices, column: Column, conversion: Conversion | None) -> PlanChoices:
    """Return the choices with a column's thresholds, knots and times in its new unit, or empty if not known.

    FieldError: the plan uses the column in a way that the lists cannot change.
    """
    conditions = [*plan.subset, *(condition for analysis in plan.analyses for condition in analysis.subset)]
    expressions = [derived.expression for derived in plan.defined] + [part.expression for part in conditions]
    fixed = [name for expression in filter(None, expressions) for name in columns_in(expression)]
    fixed += [name for analysis in plan.analyses if analysis.kept for name in analysis.kept.columns]
    if column.name in fixed:
        raise FieldError(
            f"“{column.title}” is part of a derived column, condition or analysis that has numbers in "
            f"{column.unit}. Keep that unit: your site's values are converted to it.",
            "action",
        )

    def convert(text: str) -> str:
        if conversion is None or isnan(number := number_of(text)):
            return ""
        return number_text(float(f"{number * conversion.factor + conversion.offset:.6g}"))

    def convert_subset(subset: tuple[Condition, ...]) -> tuple[Condition, ...]:
        return tuple(
            replace(part, value=convert(part.value)) if part.column == column.name else part
            for part in subset
        )

    def convert_terms(terms: tuple[Term, ...]) -> tuple[Term, ...]:
        return tuple(
            replace(term, knots=tuple(map(convert, term.knots))) if term.column == column.name else term
            for term in terms
        )

    analyses = []
    for analysis in plan.analyses:
        converted = replace(
            analysis,
            subset=convert_subset(analysis.subset),
            predictors=convert_terms(analysis.predictors),
            confounders=convert_terms(analysis.confounders),
        )
        if analysis.time == column.name:
            times = tuple(filter(None, map(convert, analysis.times)))
            converted = replace(converted, times=times, horizon=convert(analysis.horizon))
        analyses.append(converted)
    return replace(plan, analyses=tuple(analyses), subset=convert_subset(plan.subset))


def _source(derivation: Derivation, key: str, columns: Columns) -> Column:
    if not (name := getattr(derivation, key)):
        raise FieldError("Choose a column.", *_PLACE, key)
    return find_column(columns, name, *_PLACE, key)


def _days_between(derivation: Derivation, columns: Columns) -> Column:
    start, end = _source(derivation, "start", columns), _source(derivation, "end", columns)
    if start == end:
        raise FieldError("Choose another date than the first.", *_PLACE, "end")
    return Column(
        name=unused_name("days_between", columns),
        kind=ColumnKind.NUMBER,
        label=plan_label(f"Time from {start.title} to {end.title}"),
        unit="days",
        expression=f"{spelled_column(end.name)} - {spelled_column(start.name)}",
    )


def _groups_of(derivation: Derivation, columns: Columns) -> Column:
    source = _source(derivation, "number", columns)
    cuts = [read_number(text, *_PLACE, "cuts", str(index)) for index, text in enumerate(derivation.cuts)]
    if not 1 <= len(cuts) <= MOST_CUTS or any(lower >= upper for lower, upper in pairwise(cuts)):
        raise FieldError(f"Give 1 to {MOST_CUTS} ascending numbers.", *_PLACE, "cuts")
    texts = [*map(number_text, cuts)]
    inner = (f"{lower} to below {upper}" for lower, upper in pairwise(texts))
    levels = (f"below {texts[0]}", *inner, f"{texts[-1]} or more")
    expression = f'"{levels[-1]}"'
    for cut, level in reversed([*zip(texts, levels, strict=False)]):
        expression = f'where({spelled_column(source.name)} < {cut}, "{level}", {expression})'
    return Column(
        name=unused_name(f"{source.name}_group", columns),
        kind=ColumnKind.CATEGORY,
        label=plan_label(f"{source.title}, in groups"),
        levels=levels,
        expression=expression,
    )
