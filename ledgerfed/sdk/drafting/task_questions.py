"""The questions that the form asks for a risk or a forecast study."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.protocol.task import FORECAST, RISK, STATISTICS
from ledgerfed.sdk.codebook.entries import ColumnKind
from ledgerfed.sdk.drafting.questions import CATEGORIES, NUMBERS, Ask, Question
from ledgerfed.tasks.risk.options import DESCENT, ONE_PASS

TASK_TITLES: Final = {
    STATISTICS: "Table 1, survival curves and regressions",
    RISK: "The risk of an event",
    FORECAST: "Forecasts of series",
}
PRIVACY_MODES: Final = {
    SECURE_SUM: "Secure aggregation: only the sum is published",
    OPEN: "Open updates: each site's own figures are published",
}
DURATION_UNITS: Final = {"": "days", "hours": "hours", "weeks": "weeks", "months": "months", "years": "years"}
_YES_OR_NO: Final = {"": "Default", "true": "Yes", "false": "No"}
_IDS: Final = (ColumnKind.ID,)
_TIMES: Final = (ColumnKind.DATE, *NUMBERS)


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskQuestions:
    """Those of the fields of `TaskChoices`, by their keys, and one for each of its rarer `settings`."""

    fields: Mapping[str, Question]
    settings: tuple[Question, ...]


def _by_key(*questions: Question) -> dict[str, Question]:
    return {question.key: question for question in questions}


def _yes_or_no(key: str, label: str, hint: str) -> Question:
    return Question(key, label, Ask.OPTION, hint, options=_YES_OR_NO)


TASK_QUESTIONS: Final = {
    RISK: TaskQuestions(
        fields=_by_key(
            Question("target", "Outcome", Ask.EVENT, kinds=(*CATEGORIES, *NUMBERS), is_required=True),
            Question("predictors", "Predictors", Ask.COLUMNS, "Only what is known before the outcome."),
            Question("categories", "Numbers that stand for levels", Ask.COLUMNS, "", NUMBERS, "predictors"),
            Question("series", "Patient's id", Ask.COLUMN, "Without one, each site finds its own.", _IDS),
            Question("time", "Time of the event, or of the end of follow-up", Ask.COLUMN, kinds=_TIMES),
            Question("horizon", "Within", Ask.NUMBER),
        ),
        settings=(
            _yes_or_no("site_intercepts", "A base rate for each site", "By default; odds ratios need it."),
            _yes_or_no("nonlinear", "Nonlinear effects", "By default, where held-out data support them."),
            _yes_or_no("interactions", "Rules from boosted trees", "Their thresholds become public."),
            Question(
                "regime",
                "Variable on which effects depend",
                Ask.OPTION,
                options={"": "Default", "auto": "Found from the data", "none": "None"},
            ),
            Question("ridge", "Ridge penalty", Ask.TEXT, "0 for none. By default, the sites vote."),
            Question("every", "Time between a patient's cases", Ask.TEXT, "Such as 7 days."),
            _yes_or_no("publish_units", "Publish centres and scales", "Those of this site's predictors."),
            Question(
                "fit",
                "Fit under secure aggregation",
                Ask.OPTION,
                options={"": "Default", DESCENT: "By descent", ONE_PASS: "In one pass"},
            ),
            Question("batches", "Batches of a fit in one pass", Ask.NUMBER, "Each patient enters one."),
            Question("epsilon", "Differential privacy: epsilon", Ask.NUMBER, "Each patient's budget."),
            Question("delta", "Differential privacy: delta", Ask.NUMBER, "By default, one in a million."),
            Question("min_events", "Fewest events behind an update", Ask.NUMBER, "For open updates only."),
            Question("min_units", "Fewest patients behind an update", Ask.NUMBER, "For open updates only."),
        ),
    ),
    FORECAST: TaskQuestions(
        fields=_by_key(
            Question("target", "What to forecast", Ask.EVENT, kinds=NUMBERS, is_required=True),
            Question("time", "Time", Ask.COLUMN, "Without one, each site finds its own.", _TIMES),
            Question(
                "series",
                "Series",
                Ask.COLUMN,
                "Such as a ward or a patient.",
                (*_IDS, *CATEGORIES, ColumnKind.TEXT),
            ),
            Question("horizon", "Time steps ahead", Ask.NUMBER, "By default, it follows from the data."),
        ),
        settings=(
            Question("every", "New data for a round", Ask.TEXT, "Such as 7 days."),
            Question("unit", "What the numbers count", Ask.TEXT, "By default, the codebook's unit."),
            Question("min_series", "Fewest series of a site", Ask.NUMBER, "5 or more if each is a person."),
            Question(
                "family", "This site's local model", Ask.OPTION, options={"": "Selected for each series"}
            ),
        ),
    ),
}
"""The questions of each task; the lists of `regime` and `family` are completed by `setting_options`."""
