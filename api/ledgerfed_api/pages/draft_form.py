"""What the form of a draft needs beside its choices: the options of its lists, and what it carries along.

A choice that a list lacks, as after a change of the data set, stays in it with a remark. So nothing that was
chosen vanishes, and sending the form marks it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict
from typing import Any, Final

from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.codebook.entries import Codebook, ColumnKind
from ledgerfed.sdk.drafting import questions
from ledgerfed.sdk.drafting.analysis_writing import chosen_columns, is_answered
from ledgerfed.sdk.drafting.choices import AnalysisChoices, Column, ColumnChoices, DraftChoices, TaskChoices
from ledgerfed.sdk.drafting.columns import offered_columns, usual_event
from ledgerfed.sdk.drafting.conditions import comparisons_of, expression_in_words
from ledgerfed.sdk.drafting.earlier_study import EarlierStudy
from ledgerfed.sdk.drafting.events import indicated_event
from ledgerfed.sdk.drafting.formulas import is_category, shapes_of
from ledgerfed.sdk.drafting.plan_words import values_in_words
from ledgerfed.sdk.drafting.plan_writing import columns_in_use, name_analyses
from ledgerfed.sdk.drafting.questions import METHODS, Ask, Question
from ledgerfed.sdk.drafting.task_questions import DURATION_UNITS, TASK_QUESTIONS, TASK_TITLES
from ledgerfed.sdk.drafting.task_settings import further_tables, further_variables, setting_options
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan

Options = dict[str, str]
"""The words for each value of a list, in its order."""
_PART_OF_TASK: Final = {STATISTICS: "plan", "risk": "risk", "forecast": "forecast"}


class DraftForm:
    """The `choices`, with what the template needs to ask for them."""

    questions = questions
    task_titles, duration_units = TASK_TITLES, DURATION_UNITS
    comparisons_of, shapes_of = staticmethod(comparisons_of), staticmethod(shapes_of)
    is_category, usual_event = staticmethod(is_category), staticmethod(usual_event)

    def __init__(
        self, choices: DraftChoices, codebook: Codebook | None, earlier: EarlierStudy | None
    ) -> None:
        self.choices, self.has_codebook, self.earlier = choices, codebook is not None, earlier
        self.listed = offered_columns(codebook)
        is_planned = choices.task == STATISTICS
        self.columns = offered_columns(codebook, choices.plan.defined) if is_planned else self.listed
        self.methods = {name: method.title for name, method in METHODS.items()}
        self.task_questions = TASK_QUESTIONS.get(choices.task)
        self.further_tables = further_tables(codebook)
        variables = further_variables(codebook).items()
        self.further_variables = {name: f"{entry.title} ({entry.table})" for name, entry in variables}
        self.usual_controls = (earlier and earlier.plan) or WrittenPlan()
        taken = [entry["name"] for entry in self.usual_controls.analysis]
        self.analysis_names = [*name_analyses(choices.plan.analyses, taken)]

    def column_options(self, question: Question, chosen: object, owner: object = None) -> Options:
        """Return the columns that a question offers; `owner` has the answers to the other questions."""
        names = chosen_columns(chosen)
        if question.among:
            among = chosen_columns(getattr(owner, question.among))
            offered = [self.columns[name] for name in among if name in self.columns]
        else:
            offered = [
                column for column in self.columns.values() if not indicated_event(column, self.columns)
            ]
        offered = [column for column in offered if question.takes(column)]
        if isinstance(owner, TaskChoices) and question.key == "predictors":
            roles = (owner.target.column, owner.series, owner.time)
            offered = [column for column in offered if column.name in names or column.name not in roles]
        if question.key == "categorical":
            offered = [column for column in offered if column.is_number]
        if question.ask is Ask.EVENT and question.kinds[0] is ColumnKind.CATEGORY:
            offered.sort(key=lambda column: column.is_number)
        options = {column.name: column.caption for column in offered}
        return options | {name: self._unoffered(name) for name in names if name not in options}

    def level_options(self, name: str, chosen: str | Sequence[str]) -> Options:
        """Return a column's levels, and any chosen ones that it lacks."""
        levels = self.columns[name].levels if name in self.columns else ()
        texts = [chosen] if isinstance(chosen, str) else chosen
        lacking = {
            text: f"{text} (not listed)" if levels else text for text in texts if text and text not in levels
        }
        return {level: level for level in levels} | lacking

    def setting_options(self, question: Question) -> Options:
        """Return the list of a risk or forecast study's setting."""
        return setting_options(question, self.columns)

    def dates(self) -> Options:
        """Return the columns of dates."""
        return {name: column.title for name, column in self.columns.items() if column.kind is ColumnKind.DATE}

    def numbers(self) -> Options:
        """Return the columns of numbers that have a range."""
        return {name: column.caption for name, column in self.columns.items() if column.needs_range}

    def used_columns(self) -> list[Column]:
        """Return the columns whose ranges and levels the plan needs so far."""
        used = columns_in_use(self.choices.plan, self.columns)
        return [column for column in used if not indicated_event(column, self.columns)]

    def unused_derived(self) -> list[Column]:
        """Return the derived columns that no analysis uses yet."""
        used = self.used_columns()
        derived = (column for column in self.choices.plan.defined if column.expression and column not in used)
        return [column for column in derived if not indicated_event(column, self.columns)]

    def column_choices(self, name: str) -> ColumnChoices:
        """Return what is chosen for a column."""
        return self.choices.plan.columns.get(name, ColumnChoices())

    def values_in_words(self, column: Column) -> str:
        """Return what a column holds, besides what the form asks about it."""
        return values_in_words(column, ColumnChoices(), self.columns)

    def expression_in_words(self, expression: str) -> str:
        """Return a condition that the lists cannot give."""
        return expression_in_words(expression, self.columns)

    def carried(self) -> dict[str, Any]:
        """Return the choices that have no control now, by their paths, to be sent back as they are."""
        choices, blank = asdict(self.choices), asdict(DraftChoices())
        shown = _PART_OF_TASK[self.choices.task]
        keys = [
            "predecessor",
            "editing",
            "digest",
            *(part for part in _PART_OF_TASK.values() if part != shown),
        ]
        carried = {key: choices[key] for key in keys if choices[key] != blank[key]}
        if self.choices.predecessor:
            carried["task"] = self.choices.task
        if shown == "plan":
            carried |= {f"plan/{key}": choices["plan"][key] for key in ("defined", "risk_model")}
        return {path: value for path, value in carried.items() if value}

    def carried_columns(self) -> dict[str, Any]:
        """Return the ranges of the columns that no analysis uses now."""
        used = {column.name for column in self.used_columns()}
        return {
            name: asdict(chosen) for name, chosen in self.choices.plan.columns.items() if name not in used
        }

    @staticmethod
    def carried_answers(analysis: AnalysisChoices) -> dict[str, Any]:
        """Return an analysis's answers to questions that it does not ask now."""
        asked = {"name"}
        if analysis.kept is None:
            asked |= {"method", *(question.key for question in METHODS[analysis.method].questions)}
        blank = asdict(AnalysisChoices())
        return {
            key: value for key, value in asdict(analysis).items() if key not in asked and value != blank[key]
        }

    @staticmethod
    def count_rare_answers(analysis: AnalysisChoices) -> int:
        """Return how many of the folded questions are answered."""
        return sum(is_answered(analysis, question.key) for question in METHODS[analysis.method].rare)

    @staticmethod
    def in_chosen_order(options: Mapping[str, str], chosen: Iterable[str]) -> Options:
        """Return the options with the ticked ones in their own order, which the form so sends back."""
        ticked = [*dict.fromkeys(chosen)]
        turns = iter(ticked)
        values = [next(turns) if value in ticked else value for value in options]
        return {value: options[value] for value in values}

    def _unoffered(self, name: str) -> str:
        if name in self.columns:
            return self.columns[name].caption
        if self.earlier and name in (
            self.earlier.settings.get("target"),
            *self.earlier.settings.get("predictors", ()),
        ):
            return f"{name} (as in {self.earlier.name})"
        return f"{name} (not in this data set)" if self.has_codebook else name
