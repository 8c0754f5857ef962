"""Finds the fields at fault when a plan is refused, and says why in the form's words.

The plan's own rules decide what is valid; the checks here only explain a refusal. In this order:
1. a range, a knot or a time does not suit the role of its column;
2. a reference level is excluded by a condition;
3. the analysis is valid without one of its optional answers, or without either of two;
4. else the analysis as a whole is marked.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.sdk.drafting.analysis_writing import AnalysisWriter, chosen_columns, is_answered
from ledgerfed.sdk.drafting.answers import Mistakes, Place, number_text
from ledgerfed.sdk.drafting.choices import AnalysisChoices, PlanChoices, Term
from ledgerfed.sdk.drafting.columns import Columns
from ledgerfed.sdk.drafting.conditions import narrowed_codebook
from ledgerfed.sdk.drafting.questions import CONTROLS, METHODS, Ask, Need, Question
from ledgerfed.sdk.drafts import FieldError
from ledgerfed.tasks.statistics.plans.formula import SPLINE
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan

_Ranges = Mapping[str, tuple[float, float]]
_NEED_OF_SHAPE: Final = {"log": Need.POSITIVE, "log1p": Need.ABOVE_MINUS_ONE, "sqrt": Need.FROM_ZERO}
_ASKED: Final = (*CONTROLS, *(question for method in METHODS.values() for question in method.questions))
_WORDS_OF_KEYS: Final = {
    **{question.key: f"“{question.label}”" for question in _ASKED if "_" in question.key},
    **dict.fromkeys(("id_col", "cluster_col"), "patient's id"),
    "visit_col": "column of visits",
}
_SYNTAX: Final = re.compile(r"[=\[{~`]|--")
"""What shows that a sentence is about a plan's file or a command."""


def locate_faults(plan: PlanChoices, columns: Columns, written: WrittenPlan) -> list[FieldError]:
    """Return the mistakes in each of the `written` analyses, which are those of the choices."""
    faults: dict[Place, FieldError] = {}
    ranges = {name: tuple(entry["range"]) for name, entry in written.columns.items() if "range" in entry}
    for index, (analysis, entry) in enumerate(zip(plan.analyses, written.analysis, strict=True)):
        if (error := _refusal(entry, written)) is None:
            continue
        place, own = ("plan", "analyses", str(index)), []
        if analysis.kept is None:
            own = [*_range_faults(analysis, columns, ranges, place)]
            own = own or [*_excluded_references(analysis, entry, written, place)]
            own = own or _optional_faults(analysis, columns, written, error, place)
        for fault in own or [FieldError(plain_words(error, columns), *place)]:
            faults.setdefault(fault.field, fault)
    return [*faults.values()]


def excluded_references(plan: PlanChoices, written: WrittenPlan) -> list[FieldError]:
    """Return the chosen reference levels that a condition excludes; a valid plan takes the next level."""
    return [
        fault
        for index, (analysis, entry) in enumerate(zip(plan.analyses, written.analysis, strict=True))
        for fault in _excluded_references(analysis, entry, written, ("plan", "analyses", str(index)))
    ]


def plain_words(error: Exception, columns: Columns) -> str:
    """Return a plan's refusal with the form's labels, and without what it says of a plan's file."""
    message = re.sub(r"^analysis '.*?': ", "", str(error))
    message = re.sub(r"the (formula|expression) (['\"]).*?\2 (?=has|makes|cannot)", r"the \1 ", message)
    clauses = message.split("; ")
    if _SYNTAX.search(clauses[0]):
        return "This does not suit the chosen columns or their ranges. Choose otherwise."
    words = "; ".join(clause for clause in clauses if not _SYNTAX.search(clause))
    words = words.replace("the formula", "the model")
    words = re.sub(r"\w+_\w+", lambda key: _WORDS_OF_KEYS.get(key[0], key[0]), words)
    for column in columns.values():
        words = words.replace(repr(column.name), f"“{column.title}”")
    return f"{words[0].upper()}{words[1:]}."


def _refusal(entry: Mapping[str, Any], written: WrittenPlan) -> InvalidValueError | None:
    try:
        replace(written, analysis=[entry]).finished()
    except InvalidValueError as error:
        return error
    return None


def _range_faults(
    analysis: AnalysisChoices, columns: Columns, ranges: _Ranges, place: Place
) -> Iterator[FieldError]:
    for question in METHODS[analysis.method].questions:
        for name, need in _needs(analysis, question):
            if name in ranges and (end := _wrong_end(need, *ranges[name])):
                message = f"Under “{question.label}”, the range of “{columns[name].title}” {need.value}."
                field = (
                    ("plan", "columns", name, end) if columns[name].needs_range else (*place, question.key)
                )
                yield FieldError(message, *field)
        for name, numbers, own in _numbers_on_a_range(analysis, question):
            if name in ranges and not all(
                ranges[name][0] <= float(text) <= ranges[name][1] for text in numbers
            ):
                low, high = map(number_text, ranges[name])
                message = f"Stay within the range of “{columns[name].title}”, {low} to {high}."
                yield FieldError(message, *place, *own)
    if analysis.method == "validate" and not all(0 < float(risk) < 1 for risk in analysis.thresholds):
        yield FieldError("Give risks between 0 and 1, such as 0.1 for 10 %.", *place, "thresholds")


def _needs(analysis: AnalysisChoices, question: Question) -> Iterator[tuple[str, Need]]:
    answer = getattr(analysis, question.key)
    if question.ask is Ask.TERMS:
        yield from (
            (term.column, _NEED_OF_SHAPE[term.shape]) for term in answer if term.shape in _NEED_OF_SHAPE
        )
    elif question.key.endswith("_shape") and answer in _NEED_OF_SHAPE:
        shaped = getattr(analysis, question.key.removesuffix("_shape"))
        yield from ((name, _NEED_OF_SHAPE[answer]) for name in chosen_columns(shaped))
    elif question.need is not None:
        yield from ((name, question.need) for name in chosen_columns(answer))


def _wrong_end(need: Need, low: float, high: float) -> str:
    is_low_wrong = {
        Need.POSITIVE: low <= 0,
        Need.ABOVE_MINUS_ONE: low <= -1,
        Need.BINARY: low > 0,
    }.get(need, low < 0)
    is_high_wrong = {Need.PROBABILITY: high > 1, Need.BINARY: high < 1}.get(need, False)
    return "low" if is_low_wrong else "high" if is_high_wrong else ""


def _numbers_on_a_range(
    analysis: AnalysisChoices, question: Question
) -> Iterator[tuple[str, tuple[str, ...], Place]]:
    """Yield a column, the typed numbers that must lie in its range, and their place in the analysis."""
    answer = getattr(analysis, question.key)
    if question.key in ("times", "horizon") and answer:
        yield analysis.time, (answer,) if isinstance(answer, str) else answer, (question.key,)
    elif question.ask is Ask.TERMS:
        for index, term in enumerate(answer):
            if term.shape == SPLINE:
                yield term.column, term.knots, (question.key, str(index), "knots")


def _excluded_references(
    analysis: AnalysisChoices, entry: Mapping[str, Any], written: WrittenPlan, place: Place
) -> Iterator[FieldError]:
    try:
        left = narrowed_codebook(written, entry)
    except InvalidValueError:
        return  # a column or a condition is itself at fault, which the next steps find
    for question in METHODS[analysis.method].questions:
        terms: tuple[Term, ...] = getattr(analysis, question.key) if question.ask is Ask.TERMS else ()
        for index, term in enumerate(terms):
            if term.reference and left[term.column].levels and term.reference not in left[term.column].levels:
                message = "A condition excludes this level. Choose another reference."
                yield FieldError(message, *place, question.key, str(index), "reference")


def _optional_faults(
    analysis: AnalysisChoices, columns: Columns, written: WrittenPlan, error: InvalidValueError, place: Place
) -> list[FieldError]:
    questions, blank, culprits = METHODS[analysis.method].questions, AnalysisChoices(), []
    for question in questions:
        if question.is_required or question.key == "confounders" or not is_answered(analysis, question.key):
            continue
        dropped = {question.key, *(other.key for other in questions if other.requires == question.key)}
        dropped |= {other.key for other in questions if other.among in dropped}
        without = replace(analysis, **{key: getattr(blank, key) for key in dropped})
        if _refusal(AnalysisWriter(without, dict(columns), Mistakes(), place).entry(), written) is None:
            culprits.append(question)
    if len(culprits) == 2 and all(question.ask is not Ask.TERMS for question in culprits):
        return [
            FieldError(f"This cannot be combined with “{other.label}”. Keep one of the two.", *place, own.key)
            for own, other in (culprits, culprits[::-1])
        ]
    return [FieldError(plain_words(error, columns), *place, question.key) for question in culprits[-1:]]
