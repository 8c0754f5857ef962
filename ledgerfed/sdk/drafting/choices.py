"""What a researcher has chosen and typed in the form; it may be incomplete or wrong.

Numbers are the texts that were typed. An answer that the chosen kind of study or analysis does not ask for
is carried along and not used, so that a change of kind loses nothing.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from ledgerfed.sdk.codebook.entries import ColumnKind


@dataclass(frozen=True, slots=True, kw_only=True)
class Column:
    """A column that lists offer: a codebook's, or one that a plan has defined.

    Attributes:
        expression: how a plan derives it from others.
        fixed_range: a range that is not the researcher's to give, as the 0 to 1 of a condition.
    """

    name: str
    kind: ColumnKind
    label: str = ""
    unit: str = ""
    levels: tuple[str, ...] = ()
    expression: str = ""
    fixed_range: tuple[int | float, int | float] | None = None

    @property
    def title(self) -> str:
        """Its label, or else its name."""
        return self.label or self.name

    @property
    def caption(self) -> str:
        """Its title with its unit."""
        return f"{self.title} ({self.unit})" if self.unit else self.title

    @property
    def is_number(self) -> bool:
        """Whether it holds numbers, which may have levels too."""
        return self.kind is ColumnKind.NUMBER

    @property
    def needs_range(self) -> bool:
        """Whether the researcher gives its range."""
        return self.is_number and self.fixed_range is None


@dataclass(frozen=True, slots=True, kw_only=True)
class ColumnChoices:
    """A number's range from `low` to `high`, whether it is `skewed`, and the `visit` whose value counts."""

    low: str = ""
    high: str = ""
    skewed: bool = False
    visit: str = ""


@dataclass(frozen=True, slots=True)
class Event:
    """A `column`, and of a category the `level` that counts as the event."""

    column: str = ""
    level: str = ""


@dataclass(frozen=True, slots=True)
class Term:
    """A predictor: a number in one of `formulas.SHAPES`, or a category against its `reference` level."""

    column: str = ""
    shape: str = ""
    reference: str = ""
    knots: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Condition:
    """A filter on a `column`, or else an `expression` that the lists cannot give."""

    column: str = ""
    comparison: str = ""
    value: str = ""
    levels: tuple[str, ...] = ()
    expression: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class KeptAnalysis:
    """An analysis's `entry` in its plan, the `columns` that it uses, and its `facts` in words."""

    entry: Mapping[str, Any]
    columns: tuple[str, ...]
    facts: tuple[tuple[str, str], ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisChoices:
    """The answers to the questions of one of `questions.METHODS`, or an analysis that is `kept` as it is."""

    method: str = "describe"
    name: str = ""
    kept: KeptAnalysis | None = None
    subset: tuple[Condition, ...] = ()

    columns: tuple[str, ...] = ()
    categorical: tuple[str, ...] = ()
    by: str = ""

    time: str = ""
    event: Event = Event()
    competing: Event = Event()
    times: tuple[str, ...] = ()

    outcome: Event = Event()
    outcome_shape: str = ""
    predictors: tuple[Term, ...] = ()
    interactions: tuple[tuple[str, ...], ...] = ()
    site_effects: str = ""
    heterogeneity: tuple[str, ...] = ()
    cov_type: str = ""
    offset: str = ""
    offset_shape: str = ""
    exposure: str = ""
    strata: tuple[str, ...] = ()
    entry: str = ""
    baseline: str = ""
    ph_test: str = ""
    visit: str = ""
    covariance: str = ""
    contrasts: str = ""

    freq_weights: str = ""
    var_weights: str = ""
    weights_col: str = ""
    treatment: Event = Event()
    confounders: tuple[Term, ...] = ()
    confounder_interactions: tuple[tuple[str, ...], ...] = ()
    estimand: str = ""

    risk: str = ""
    against: str = ""
    trained: Event = Event()
    horizon: str = ""
    since_entry: str = ""
    thresholds: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Derivation:
    """A column yet to be added: the days from `start` to `end`, or a `number` in groups at its `cuts`."""

    start: str = ""
    end: str = ""
    number: str = ""
    cuts: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanChoices:
    """A statistics plan.

    Attributes:
        columns: by name, what is chosen for a column.
        defined: derived columns, and those that an uploaded or earlier plan has otherwise than the codebook.
        subset: the conditions of all analyses.
        rows: one of `questions.ROWS`; `id_col` has the patients' ids for it.
        controls: the numbers of disclosure control and `keep_patients`, by their names in a plan.
        risk_model: the certified model of a validation, as TOML.
    """

    analyses: tuple[AnalysisChoices, ...] = ()
    columns: Mapping[str, ColumnChoices] = field(default_factory=dict)
    defined: tuple[Column, ...] = ()
    derivation: Derivation = Derivation()
    subset: tuple[Condition, ...] = ()
    rows: str = ""
    id_col: str = ""
    visit_col: str = ""
    visit: str = ""
    controls: Mapping[str, str] = field(default_factory=dict)
    risk_model: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskChoices:
    """A risk or forecast study. `categories` are numbers that stand for levels; `settings` are the rarer.

    `left_out` are variables of further tables, each as TABLE.NAME.
    """

    target: Event = Event()
    predictors: tuple[str, ...] = ()
    left_out: tuple[str, ...] = ()
    categories: tuple[str, ...] = ()
    series: str = ""
    time: str = ""
    horizon: str = ""
    horizon_unit: str = ""
    settings: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class DraftChoices:
    """The whole form. It is `editing` the draft of that name and `digest`, if any."""

    name: str = ""
    purpose: str = ""
    data: str = ""
    task: Literal["statistics", "risk", "forecast"] = "statistics"
    predecessor: str = ""
    invite: tuple[str, ...] = ()
    least: str = ""
    privacy: Literal["", "secure-sum", "open"] = ""
    days: str = ""
    plan: PlanChoices = field(default_factory=PlanChoices)
    risk: TaskChoices = field(default_factory=TaskChoices)
    forecast: TaskChoices = field(default_factory=TaskChoices)
    editing: str = ""
    digest: str = ""
