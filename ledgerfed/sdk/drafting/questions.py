"""The questions that the form asks for each kind of analysis, and about a plan as a whole.

A question's `key` is its field in the choices, and mostly also its key in a plan.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import Enum, StrEnum, auto
from typing import Final

from ledgerfed.protocol.statistics.fit_methods import (
    ATT,
    CLUSTER,
    COMMON,
    EXCHANGEABLE,
    HC0,
    HC1,
    IDENTITY,
    KM,
    NO_EFFECTS,
    NONROBUST,
    RANDOM,
)
from ledgerfed.sdk.codebook.entries import ColumnKind
from ledgerfed.sdk.drafting.choices import Column
from ledgerfed.sdk.drafting.formulas import TRANSFORMS

NUMBERS: Final = (ColumnKind.NUMBER,)
CATEGORIES: Final = (ColumnKind.CATEGORY,)


class Ask(StrEnum):
    """What an answer is."""

    COLUMN = auto()
    COLUMNS = auto()
    EVENT = auto()
    OPTION = auto()
    NUMBER = auto()
    NUMBERS = auto()
    TEXT = auto()
    TERMS = auto()
    INTERACTIONS = auto()
    CONDITIONS = auto()


class Need(Enum):
    """What a role demands of a number's range, in words."""

    FROM_ZERO = "cannot begin below 0"
    POSITIVE = "must begin above 0"
    ABOVE_MINUS_ONE = "must begin above -1"
    PROBABILITY = "must lie within 0 to 1"
    BINARY = "must be 0 to 1, where 1 is the event"


@dataclass(frozen=True, slots=True)
class Question:
    """One question.

    Attributes:
        kinds: of the columns that are offered; a number with levels also counts as a category.
        among: the question whose columns alone are offered.
        options: the words for each value of an OPTION; the default is the empty one.
        level_label: what an EVENT's level is called.
        requires: the question without whose answer this one has no meaning.
    """

    key: str
    label: str
    ask: Ask
    hint: str = ""
    kinds: tuple[ColumnKind, ...] = (*NUMBERS, *CATEGORIES)
    among: str = ""
    options: Mapping[str, str] = field(default_factory=dict)
    level_label: str = "Level that is the event"
    need: Need | None = None
    is_required: bool = False
    requires: str = ""

    def takes(self, column: Column) -> bool:
        """Return whether a column is of one of its kinds."""
        return column.kind in self.kinds or (bool(column.levels) and ColumnKind.CATEGORY in self.kinds)


@dataclass(frozen=True, slots=True, kw_only=True)
class Method:
    """A kind of analysis, with the `fixed` keys of its entry, and its `usual` and `rare` questions."""

    title: str
    fixed: Mapping[str, str]
    usual: tuple[Question, ...]
    rare: tuple[Question, ...]

    @property
    def questions(self) -> tuple[Question, ...]:
        """All its questions."""
        return (*self.usual, *self.rare)


def _number_column(key: str, label: str, hint: str = "", need: Need | None = Need.FROM_ZERO) -> Question:
    return Question(key, label, Ask.COLUMN, hint, NUMBERS, need=need)


def _event(key: str, label: str, hint: str = "") -> Question:
    return Question(key, label, Ask.EVENT, hint, (*CATEGORIES, *NUMBERS), need=Need.BINARY)


def _required(question: Question) -> Question:
    return replace(question, is_required=True)


SUBSET: Final = Question(
    "subset", "Only patients for whom", Ask.CONDITIONS, kinds=(*NUMBERS, *CATEGORIES, ColumnKind.DATE)
)
_BY: Final = Question("by", "Groups", Ask.COLUMN, kinds=CATEGORIES)
_TIME: Final = _required(_number_column("time", "Follow-up time"))
_EVENT: Final = _required(_event("event", "Event"))
_COMPETING: Final = _required(
    _event("competing", "Competing event", "It rules the event out, as death does.")
)
_TIMES: Final = Question("times", "Times to report", Ask.NUMBERS, "In the unit of the follow-up time.")
_CASE_WEIGHTS: Final = _number_column("weights_col", "Case weights")
_BINARY_OUTCOME: Final = _required(_event("outcome", "Outcome"))
_PREDICTORS: Final = Question("predictors", "Predictors", Ask.TERMS)
_INTERACTIONS: Final = Question("interactions", "Interactions", Ask.INTERACTIONS, among="predictors")
_POOLED: Final = "None: also compare patients of different sites"
_SITE_EFFECTS: Final = Question(
    "site_effects",
    "Adjustment for site",
    Ask.OPTION,
    options={"": "An intercept for each site", RANDOM: "A random intercept", NO_EFFECTS: _POOLED},
)
_STANDARDISING: Final = replace(
    _SITE_EFFECTS, options={"": "Standardised where the groups' shares differ", NO_EFFECTS: _POOLED}
)
_STRATA: Final = Question("strata", "Strata", Ask.COLUMNS, "Each has its own baseline hazard.", CATEGORIES)
_PROPENSITY: Final = (
    replace(
        _event("treatment", "Treatment, for propensity weights", "For inverse probability weighting."),
        level_label="Level that is treated",
        requires="confounders",
    ),
    Question("confounders", "Predictors of the treatment", Ask.TERMS, requires="treatment"),
    Question("confounder_interactions", "Their interactions", Ask.INTERACTIONS, among="confounders"),
    Question(
        "estimand",
        "Estimand",
        Ask.OPTION,
        options={"": "Effect in all patients (ATE)", ATT: "Effect in the treated (ATT)"},
        requires="treatment",
    ),
)
_CONTRASTS: Final = Question(
    "contrasts",
    "Compare the groups of",
    Ask.COLUMN,
    "A predictor with levels.",
    CATEGORIES,
    among="predictors",
)
_CONTRASTS_BY: Final = Question(
    "by",
    "Compare them at each level of",
    Ask.COLUMN,
    kinds=CATEGORIES,
    among="predictors",
    requires="contrasts",
)
_OF_MODELS: Final = (
    _CONTRASTS,
    _CONTRASTS_BY,
    Question("heterogeneity", "Compare between sites", Ask.COLUMNS, among="predictors"),
    Question(
        "cov_type",
        "Standard errors",
        Ask.OPTION,
        options={
            "": "As suits the model",
            NONROBUST: "Model-based",
            HC0: "Robust (HC0)",
            HC1: "Robust (HC1)",
            CLUSTER: "Clustered by site",
        },
    ),
    _number_column("offset", "Offset", need=None),
    Question("offset_shape", "Transform of the offset", Ask.OPTION, options=TRANSFORMS, requires="offset"),
)
_OF_GLMS: Final = (
    _INTERACTIONS,
    SUBSET,
    *_OF_MODELS,
    _number_column("freq_weights", "Frequency weights", "For how many patients a row stands."),
    _number_column("var_weights", "Precision or sampling weights"),
    *_PROPENSITY,
)
_OF_CURVES: Final = (SUBSET, _TIMES, _STANDARDISING, _CASE_WEIGHTS, *_PROPENSITY)
_OF_COX: Final = (
    _number_column("entry", "Time of delayed entry"),
    Question(
        "baseline",
        "Baseline hazard",
        Ask.OPTION,
        options={"": "One for each site", COMMON: "One for all sites"},
    ),
    Question(
        "ph_test",
        "Test of proportional hazards",
        Ask.OPTION,
        options={"": "None", KM: "Against Kaplan-Meier times", IDENTITY: "Against time"},
    ),
)

METHODS: Final = {
    "describe": Method(
        title="Table 1",
        fixed={"kind": "describe"},
        usual=(Question("columns", "Columns to describe", Ask.COLUMNS, is_required=True), _BY),
        rare=(
            SUBSET,
            Question(
                "categorical", "Numbers to count by level", Ask.COLUMNS, kinds=CATEGORIES, among="columns"
            ),
        ),
    ),
    "kaplan_meier": Method(
        title="Kaplan-Meier curves",
        fixed={"kind": "kaplan_meier"},
        usual=(_TIME, _BY, _EVENT),
        rare=_OF_CURVES,
    ),
    "cumulative_incidence": Method(
        title="Cumulative incidence",
        fixed={"kind": "cumulative_incidence"},
        usual=(_TIME, _BY, _EVENT, _COMPETING),
        rare=_OF_CURVES,
    ),
    "logistic": Method(
        title="Logistic regression",
        fixed={"kind": "glm", "family": "binomial"},
        usual=(_BINARY_OUTCOME, _PREDICTORS, _SITE_EFFECTS),
        rare=_OF_GLMS,
    ),
    "linear": Method(
        title="Linear regression",
        fixed={"kind": "glm", "family": "gaussian"},
        usual=(Question("outcome", "Outcome", Ask.EVENT, is_required=True), _PREDICTORS, _SITE_EFFECTS),
        rare=(
            Question("outcome_shape", "Transform of the outcome", Ask.OPTION, options=TRANSFORMS),
            *_OF_GLMS,
        ),
    ),
    "mmrm": Method(
        title="Repeated measures (MMRM)",
        fixed={"kind": "mmrm"},
        usual=(
            Question("outcome", "Outcome", Ask.EVENT, kinds=NUMBERS, is_required=True),
            Question(
                "visit", "Visit", Ask.COLUMN, "A patient has one row for each.", CATEGORIES, is_required=True
            ),
            Question(
                "contrasts",
                "Groups",
                Ask.COLUMN,
                "They are compared at each visit. Both are in the model.",
                CATEGORIES,
            ),
            _PREDICTORS,
            _SITE_EFFECTS,
        ),
        rare=(
            Question("outcome_shape", "Transform of the outcome", Ask.OPTION, options=TRANSFORMS),
            _INTERACTIONS,
            SUBSET,
            Question(
                "covariance",
                "Covariance between visits",
                Ask.OPTION,
                options={
                    "": "Unstructured",
                    EXCHANGEABLE: "Exchangeable: a random intercept for each patient",
                },
            ),
            replace(_CONTRASTS_BY, label="Compare the groups by this predictor, and not by visit"),
        ),
    ),
    "poisson": Method(
        title="Poisson regression",
        fixed={"kind": "glm", "family": "poisson"},
        usual=(
            Question("outcome", "Outcome", Ask.EVENT, need=Need.FROM_ZERO, is_required=True),
            _number_column("exposure", "Exposure", "Such as the time at risk.", Need.POSITIVE),
            _PREDICTORS,
            _SITE_EFFECTS,
        ),
        rare=_OF_GLMS,
    ),
    "cox": Method(
        title="Cox model",
        fixed={"kind": "cox"},
        usual=(_TIME, _EVENT, _required(_PREDICTORS)),
        rare=(_INTERACTIONS, SUBSET, _STRATA, *_OF_COX, *_OF_MODELS, _CASE_WEIGHTS, *_PROPENSITY),
    ),
    "fine_gray": Method(
        title="Fine-Gray model",
        fixed={"kind": "cox"},
        usual=(_TIME, _EVENT, _COMPETING, _required(_PREDICTORS)),
        rare=(_INTERACTIONS, SUBSET, _STRATA, *_OF_MODELS, _CASE_WEIGHTS, *_PROPENSITY),
    ),
    "validate": Method(
        title="Validation of a risk",
        fixed={"kind": "validate"},
        usual=(
            _BINARY_OUTCOME,
            _required(_number_column("risk", "Predicted risk", "A probability.", Need.PROBABILITY)),
            _number_column("against", "Existing score", "Higher values mean more risk.", need=None),
            replace(_BY, label="Subgroups"),
        ),
        rare=(
            SUBSET,
            Question("thresholds", "Thresholds of the decision curve", Ask.NUMBERS, "Risks, such as 0.1."),
            replace(_event("trained", "Was in the model's training"), level_label="Level that says so"),
            replace(_TIME, is_required=False, requires="horizon"),
            Question("horizon", "Horizon", Ask.NUMBER, "The time that the risk refers to.", requires="time"),
            replace(_COMPETING, is_required=False, requires="time"),
            replace(_number_column("since_entry", "Time of the prediction, since entry"), requires="time"),
        ),
    ),
}
"""The kinds of analysis, by the `method` of the choices."""

JOINED, CLUSTERED, COUNTED = "joined", "clustered", "counted"
ROWS: Final = Question(
    "rows",
    "A patient's rows",
    Ask.OPTION,
    options={
        "": "Are joined, by the ids that each site finds",
        JOINED: "Are joined, by the patient's id",
        CLUSTERED: "Stay apart, with errors clustered by the patient's id",
        COUNTED: "Each count as a patient (nothing is then released)",
    },
)
ID_COLUMN: Final = Question("id_col", "Patient's id", Ask.COLUMN, kinds=(ColumnKind.ID,))
VISIT_COLUMN: Final = Question("visit_col", "Column of visits", Ask.COLUMN, kinds=CATEGORIES)
VISIT_LABEL: Final = "Visit whose values count"
KEEP, LEAVE = "keep", "leave"
KEEP_PATIENTS: Final = Question(
    "keep_patients",
    "If two analyses differ by one or two patients",
    Ask.OPTION,
    "Intention to treat needs all patients. If they are kept, members can work out their values.",
    options={LEAVE: "These leave the whole study", KEEP: "Keep all patients"},
)
CONTROLS: Final = (
    Question("min_cell", "Smallest count that is released", Ask.NUMBER, "Smaller counts are redacted."),
    Question("round_to", "Rounding of released counts", Ask.NUMBER, "They are multiples of this."),
    Question("rows_per_column", "Rows for each term of a model", Ask.NUMBER, "With fewer, it is not fitted."),
    Question("min_sites", "Fewest sites to compare", Ask.NUMBER, "For random intercepts and heterogeneity."),
)


def method_of(entry: Mapping[str, object]) -> str:
    """Return the method of an analysis that is written with its family."""
    if entry["kind"] == "cox":
        return "fine_gray" if "competing" in entry else "cox"
    return next(name for name, method in METHODS.items() if method.fixed.items() <= entry.items())
