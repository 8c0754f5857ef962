"""Writes the choices of one analysis as its entry in a plan."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Final

from ledgerfed.data.tables.conditions.expressions import columns_in
from ledgerfed.protocol.statistics.analysis_plan import BINOMIAL, MMRM
from ledgerfed.sdk.drafting.answers import Mistakes, Place, read_number
from ledgerfed.sdk.drafting.choices import AnalysisChoices, Column, Condition, Event, Term
from ledgerfed.sdk.drafting.columns import Columns, find_column
from ledgerfed.sdk.drafting.conditions import write_condition
from ledgerfed.sdk.drafting.events import event_column
from ledgerfed.sdk.drafting.formulas import write_factors, write_interaction, write_transform
from ledgerfed.sdk.drafting.questions import METHODS, Ask, Question
from ledgerfed.sdk.drafts import FieldError
from ledgerfed.tasks.statistics.plans.formula import spelled_column

_CLASHES: Final = (
    ("by", "columns"),
    ("outcome", "predictors"),
    ("time", "predictors"),
    ("event", "predictors"),
    ("competing", "predictors"),
    ("time", "event"),
    ("treatment", "confounders"),
    ("visit", "contrasts"),
)
"""Pairs of questions that no column can answer both."""


def chosen_columns(answer: object) -> list[str]:
    """Return the columns in the answer to a question that asks for columns."""
    match answer:
        case str(name) | Event(name) | Term(name) | Condition(name, expression=""):
            return [name] if name else []
        case Condition(expression=expression):
            return [*columns_in(expression)]
        case tuple(parts):
            return [name for part in parts for name in chosen_columns(part)]
    return []


def used_columns(analysis: AnalysisChoices) -> Iterator[str]:
    """Yield the columns that are chosen in an analysis, even an incomplete one."""
    if analysis.kept is not None:
        yield from analysis.kept.columns
        return
    for question in METHODS[analysis.method].questions:
        if question.ask in (Ask.COLUMN, Ask.COLUMNS, Ask.EVENT, Ask.TERMS, Ask.CONDITIONS):
            yield from chosen_columns(getattr(analysis, question.key))


def is_answered(analysis: AnalysisChoices, key: str) -> bool:
    """Return whether a question has an answer."""
    answer = getattr(analysis, key)
    return bool(answer.column if isinstance(answer, Event) else answer)


def write_conditions(
    conditions: Iterable[Condition], columns: Columns, mistakes: Mistakes, *place: str
) -> list[str]:
    """Return the expressions of the conditions that have no mistake, and note the others."""
    expressions = []
    for index, condition in enumerate(conditions):
        with mistakes.noting():
            expressions.append(write_condition(condition, columns, *place, str(index)))
    return expressions


class AnalysisWriter:
    """Writes the analysis at a `place` of the form. It adds indicators to `columns`, and notes `mistakes`."""

    def __init__(
        self, analysis: AnalysisChoices, columns: dict[str, Column], mistakes: Mistakes, place: Place
    ) -> None:
        self._analysis, self._columns, self._mistakes, self._place = analysis, columns, mistakes, place

    def entry(self) -> dict[str, Any]:
        """Return the entry without its name; it is complete only if no mistake was noted."""
        if self._analysis.kept is not None:
            return dict(self._analysis.kept.entry)
        method, written = METHODS[self._analysis.method], dict[str, Any]()
        for question in method.questions:
            with self._mistakes.noting():
                self._require_answer(question)
                if is_answered(self._analysis, question.key):
                    written[question.key] = self._write(question, written)
        self._note_clashes({question.key: question for question in method.questions})
        if method.fixed["kind"] == MMRM and "visit" in written:
            _add_visits(written)
        return {**method.fixed, **_with_formulas(method.fixed["kind"], written)}

    def _require_answer(self, question: Question) -> None:
        is_given = is_answered(self._analysis, question.key)
        if question.is_required and not is_given:
            many = question.ask in (Ask.COLUMNS, Ask.TERMS)
            raise FieldError("Choose at least one." if many else "Choose a column.", *self._field(question))
        if is_given and question.requires and not is_answered(self._analysis, question.requires):
            questions = METHODS[self._analysis.method].questions
            other = next(other for other in questions if other.key == question.requires)
            raise FieldError(f"“{question.label}” needs this too.", *self._field(other))

    def _field(self, question: Question) -> Place:
        place = (*self._place, question.key)
        return (*place, "column") if question.ask is Ask.EVENT else place

    def _write(self, question: Question, written: dict[str, Any]) -> Any:
        answer, place = getattr(self._analysis, question.key), (*self._place, question.key)
        match question.ask:
            case Ask.COLUMN:
                return self._suitable(answer, question, place)
            case Ask.COLUMNS:
                return [self._suitable(name, question, place) for name in answer]
            case Ask.EVENT:
                fixed = METHODS[self._analysis.method].fixed
                is_binary = fixed.get("family", BINOMIAL) == BINOMIAL and fixed["kind"] != MMRM
                as_number = question.key == "outcome" and not is_binary
                self._suitable(answer.column, question, (*place, "column"))
                column = event_column(answer, self._columns, *place, as_number=as_number)
                return self._columns.setdefault(column.name, column).name
            case Ask.NUMBER:
                return read_number(answer, *place)
            case Ask.NUMBERS:
                return [read_number(text, *place, str(index)) for index, text in enumerate(answer)]
            case Ask.TERMS:
                return self._factors(answer, place)
            case Ask.INTERACTIONS:
                factors = written.get(question.among, {})
                return [
                    term
                    for index, chosen in enumerate(answer)
                    for term in write_interaction(chosen, factors, *place, str(index))
                ]
            case Ask.CONDITIONS:
                return write_conditions(answer, self._columns, self._mistakes, *place)
        if answer not in question.options:
            raise FieldError("Choose from the list.", *place)
        return answer

    def _suitable(self, name: str, question: Question, place: Place) -> str:
        column = find_column(self._columns, name, *place)
        if not question.takes(column):
            raise FieldError(f"“{column.title}” is not of a kind that suits here. Choose another.", *place)
        return name

    def _factors(self, terms: Sequence[Term], place: Place) -> dict[str, list[str]]:
        factors: dict[str, list[str]] = {}
        for index, term in enumerate(terms):
            if term.column in factors:
                self._mistakes.add(FieldError("This is chosen twice.", *place, str(index), "column"))
            factors[term.column] = []
            with self._mistakes.noting():
                factors[term.column] = write_factors(term, self._columns, *place, str(index))
        return factors

    def _note_clashes(self, asked: dict[str, Question]) -> None:
        analysis = self._analysis
        for key, other in _CLASHES:
            if key not in asked or other not in asked:
                continue
            if {*chosen_columns(getattr(analysis, key))} & {*chosen_columns(getattr(analysis, other))}:
                message = f"This column is also chosen under “{asked[other].label}”. Keep one of the two."
                self._mistakes.add(FieldError(message, *self._field(asked[key])))
        has_two_events = {"event", "competing"} <= asked.keys() and is_answered(analysis, "event")
        if has_two_events and analysis.event == analysis.competing:
            message = "This is the event itself. Choose another level or column."
            self._mistakes.add(FieldError(message, *self._field(asked["competing"])))


def _add_visits(written: dict[str, Any]) -> None:
    """Give a model for repeated measures a mean for each visit, and for each group at each visit."""
    factors, visit, groups = written.setdefault("predictors", {}), written["visit"], written.get("contrasts")
    for name in filter(None, (groups, visit)):
        factors.setdefault(name, [f"C({spelled_column(name)})"])
    if groups and groups != visit:
        written.setdefault("by", visit)
        products = written.setdefault("interactions", [])
        products += (term for term in write_interaction((groups, visit), factors) if term not in products)


def _with_formulas(kind: str, written: dict[str, Any]) -> dict[str, Any]:
    """Return the written answers, with those that make a formula or an offset joined into it."""
    entry = {}
    if kind in ("glm", MMRM, "cox"):
        left = written.pop("time" if kind == "cox" else "outcome", "")
        right = _right_side(written.pop("predictors", {}), written.pop("interactions", []))
        entry["formula"] = f"{write_transform(left, written.pop('outcome_shape', ''))} ~ {right}"
    if "treatment" in written:
        right = _right_side(written.pop("confounders", {}), written.pop("confounder_interactions", []))
        written["propensity"] = f"{write_transform(written.pop('treatment'), '')} ~ {right}"
    if "offset" in written:
        written["offset"] = write_transform(written["offset"], written.pop("offset_shape", ""))
    return entry | written


def _right_side(factors: dict[str, list[str]], products: list[str]) -> str:
    return " + ".join([*(factor for own in factors.values() for factor in own), *products]) or "1"
