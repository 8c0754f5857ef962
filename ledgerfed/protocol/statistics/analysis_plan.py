"""The basis of a statistics federation: the codebook, the terms of disclosure, and the analyses.

Rules:
- ranges and times are integers in millionths; a document writes them as decimal texts, since the range of a
  square or a product soon passes 2^53;
- every column that an analysis names is in the codebook; `by` has levels, and a time has a range;
- verifiers never parse a formula, a filter or an expression: they read a model's `terms` and `guards`;
- a plan with flags has none of the keys that a document leaves out by default.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from functools import lru_cache
from itertools import pairwise
from math import prod
from typing import Annotated, Any, ClassVar, Final

from ledgerfed.display.wording import compose, setting_key
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import rows
from ledgerfed.protocol.document import Document, Record, Sparse
from ledgerfed.protocol.statistics.certified_model import MODEL_RISK, PREDICTORS, RISK_KIND, CertifiedModel
from ledgerfed.protocol.statistics.fit_methods import (
    ATE,
    AUTO,
    CHOICES,
    COMMON,
    FIXED,
    NONROBUST,
    RANDOM,
    Category,
    Contrasts,
    Methods,
    Shape,
    Spline,
    Visits,
)
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.protocol.versions import RULES, RULES_9, Rules, plan_rules

MILLION: Final = 1_000_000
LARGEST: Final = 10**36
"""No end of a range, in millionths, is further from zero."""
MAX_ANALYSES, MAX_ANALYSES_8 = 64, 16
"""The most analyses of a plan, and those before rules 9."""
MAX_TERMS: Final = 100
MAX_GROUPS: Final = 8
LONGEST_LABEL: Final = 80
MAX_LEVELS: Final = 128
MAX_TERMS_7, MAX_LEVELS_7 = 40, 32
"""The limits of rules 7."""
TIME_BINS: Final = 64
MAX_TIMES: Final = 64
"""So many asked times can join the default edges of curves."""
MAX_FILTERS: Final = 16
MIN_SITES: Final = 4
HISTOGRAM_BINS: Final = 32
MAX_MIN_CELL: Final = 100
ROUND_TO: Final = 5
MAX_COUNT: Final = 10**9
"""The largest outcome of a Poisson regression."""
GAUSSIAN: Final = "gaussian"
BINOMIAL: Final = "binomial"
POISSON: Final = "poisson"
COX: Final = "cox"
FAMILIES: Final = (GAUSSIAN, BINOMIAL, POISSON, COX)
MMRM: Final = "mmrm"
INTERCEPT: Final = "Intercept"
_INTEGER: Final = re.compile("0|-?[1-9][0-9]{0,36}")
_SPAN_BITS: Final = 26
_PLAIN: Final = Methods()
_TIMES: Final = ("edges", "times")

Millionths = Annotated[int, -LARGEST, LARGEST]
_Rules = Annotated[int, RULES_9.version, RULES.version]


@dataclass(frozen=True, slots=True)
class Variable(Sparse):
    """A column of the codebook: numeric with a range from `low` to `high`, or categorical with `levels`.

    The histogram of a `skewed` column has narrow bins near `low`, where most of its values are. A column with
    an `expression` is derived from earlier ones. One that `is_date` holds days since 1970. Of a patient with
    several rows, the value at the `visit` counts. Pages call it by its `label`, and say what it is
    `measured_in`.
    """

    ALWAYS: ClassVar = ("low", "high", "levels", "skewed")
    name: str
    low: Millionths | None = None
    high: Millionths | None = None
    levels: tuple[str, ...] = ()
    skewed: bool = False
    expression: str | None = None
    is_date: bool = False
    visit: str | None = None
    label: str | None = None
    measured_in: str | None = None

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        for key, text in (("label", self.label), ("unit", self.measured_in)):
            if text is not None and not (0 < len(text) <= LONGEST_LABEL and text.isprintable()):
                raise InvalidValueError(
                    f"the {key} of {self.name!r} has 1 to {LONGEST_LABEL} characters, got {text!r:.80}"
                )
        if self.low is not None or self.high is not None:
            _require_range(self.name, self.low, self.high)
        elif not self.levels:
            raise InvalidValueError(f"the column {self.name!r} needs a range or levels")
        if len(self.levels) > MAX_LEVELS:
            raise InvalidValueError(
                f"the column {self.name!r} has {len(self.levels)} levels; merge them to at most {MAX_LEVELS}"
            )
        _require_distinct(f"the levels of {self.name!r}", self.levels)

    def document(self) -> Any:
        """Return the JSON object, with the range as texts."""
        return Sparse.document(self) | {"low": _text(self.low), "high": _text(self.high)}

    @classmethod
    def from_document(cls, document: object) -> Variable:
        """Read the JSON object; InvalidValueError: it is malformed."""
        return cls.completed(document, {"low": _integer, "high": _integer})

    @property
    def is_numeric(self) -> bool:
        """Whether the column has a range."""
        return self.low is not None

    @property
    def is_probability(self) -> bool:
        """Whether the column has a range within 0 and 1."""
        return self.low is not None and self.high is not None and self.low >= 0 and self.high <= MILLION

    @property
    def span(self) -> int:
        """The length of the range in millionths; 0 without one."""
        return (self.high or 0) - (self.low or 0)

    @property
    def edges(self) -> tuple[int, ...]:
        """The edges of the histogram's bins [a, b), in millionths; the last bin includes `high`."""
        power = 3 if self.skewed else 1
        shares = (edge**power for edge in range(HISTOGRAM_BINS + 1))
        return tuple((self.low or 0) + self.span * share // HISTOGRAM_BINS**power for share in shares)

    @property
    def unit(self) -> int:
        """The power of two by which Table 1 divides x - low; 1 unless the range is longer than 2^26."""
        return 1 << max(0, (self.span // MILLION).bit_length() - _SPAN_BITS)


@dataclass(frozen=True, slots=True)
class Term(Record):
    """A column of a design matrix, or an outcome. An indicator is 0 or 1, and is not scaled."""

    name: str
    low: Millionths
    high: Millionths
    is_indicator: bool

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if not self.is_indicator:
            _require_range(self.name, self.low, self.high)

    def document(self) -> Any:
        """Return the JSON object, with the range as texts."""
        return Record.document(self) | {"low": _text(self.low), "high": _text(self.high)}

    @classmethod
    def from_document(cls, document: object) -> Term:
        """Read the JSON object; InvalidValueError: it is malformed."""
        return cls.completed(document, {"low": _integer, "high": _integer})

    @property
    def ceiling(self) -> int:
        """The range's end rounded up to a whole number, at least 1: the Y of a Poisson outcome."""
        return max(1, -(-self.high // MILLION))


@dataclass(frozen=True, slots=True)
class Describe(Sparse):
    """A Table 1 of `columns`, for each level of `by` and for all, in the rows that pass the filters `subset`.

    A column with both a range and levels is described as a number, unless it is among the `categorical`.
    """

    ALWAYS: ClassVar = ("by",)
    name: str
    columns: tuple[str, ...]
    by: str | None = None
    categorical: tuple[str, ...] = ()
    subset: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if not self.columns:
            raise InvalidValueError(f"the analysis {self.name!r} describes no column; name at least one")
        _require_distinct(f"the columns of {self.name!r}", self.columns)

    @property
    def kind(self) -> str:
        """What plans and tables call this analysis."""
        return "describe"


@dataclass(frozen=True, slots=True)
class Curves(Sparse):
    """Kaplan-Meier curves for each level of `by`, on the bins (a, b] of `edges`; the first includes 0.

    The asked `times` are among the edges. With a `competing` event they are curves of cumulative incidence.
    Rows are weighted by `weights`, or by a `propensity` model for the `estimand`. With the `site_effects`
    AUTO, the curves are standardised by site if the groups' shares differ between sites; `standardised` gives
    the analysis that is then computed.
    """

    name: str
    time: str
    event: str
    by: str | None
    edges: tuple[Millionths, ...]
    times: tuple[Millionths, ...] = ()
    subset: tuple[str, ...] = ()
    competing: str | None = None
    weights: Term | None = None
    propensity: Regression | None = None
    estimand: str = ATE
    site_effects: str | None = None

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        _require_edges(self.name, self.edges)
        _require_weights(self)
        if self.estimand not in CHOICES["estimand"]:
            raise InvalidValueError(f'estimand is "ATE" or "ATT", got {self.estimand!r:.80}')
        if self.site_effects not in (None, AUTO, FIXED) or (self.site_effects and self.by is None):
            raise InvalidValueError(f"{self.name!r} has site effects that such curves cannot have")
        if not {*self.times} <= {*self.edges}:
            raise InvalidValueError(f"the asked times of {self.name!r} must be among its edges")

    def document(self) -> Any:
        """Return the JSON object, with the times as texts."""
        return _with_texts(Sparse.document(self))

    @classmethod
    def from_document(cls, document: object) -> Curves:
        """Read the JSON object; InvalidValueError: it is malformed."""
        return cls.completed(document, dict.fromkeys(_TIMES, _integers))

    @property
    def kind(self) -> str:
        """What plans and tables call this analysis."""
        return "kaplan_meier" if self.competing is None else "cumulative_incidence"

    @property
    def is_weighted(self) -> bool:
        """Whether its rows have weights: from a column, a propensity model, or their groups' shares."""
        return self.weights is not None or self.propensity is not None or self.is_standardised

    @property
    def is_standardised(self) -> bool:
        """Whether each site weights a row by the inverse of its group's share there."""
        return self.site_effects == FIXED

    @property
    def is_adjusted(self) -> bool:
        """Whether the life table alone does not give its estimate."""
        return self.is_weighted or self.competing is not None

    @property
    def has_tests(self) -> bool:
        """Whether log-rank tests, which count rows and one kind of event, compare its groups."""
        return self.weights is None and self.propensity is None and self.competing is None

    def standardised(self) -> Curves:
        """Return the analysis as it is computed once the groups' shares are known to differ."""
        return replace(self, site_effects=FIXED)


@dataclass(frozen=True, slots=True)
class Regression(Sparse):
    """A generalised linear model, whose first term is the intercept, or a Cox model of the time `outcome`.

    `guards` name the sets of rows that must not be empty, and `cross_table` the further cells that a model of
    categories alone gives away. None may be small in a model that is released. With a `propensity` model of a
    treatment, rows are weighted by it. `edges` are those of the life table that some Cox models need. From
    rules 9 on, it names its `categories` and `splines`, and from rules 10 on its `shapes` and whether it
    `narrows_ranges`. From rules 13 on, `interaction_cells` name the sets of rows that its interactions have
    if their numbers have two values; they are only screened. A linear model with `visits` is one for repeated
    measures, and any model may name the `contrasts` that its result shows.
    """

    name: str
    family: str
    formula: str
    outcome: Term
    event: str | None
    terms: tuple[Term, ...]
    guards: tuple[str, ...]
    cross_table: tuple[str, ...] = ()
    subset: tuple[str, ...] = ()
    methods: Methods = _PLAIN
    offset: Term | None = None
    weights: Term | None = None
    propensity: Regression | None = None
    edges: tuple[Millionths, ...] = ()
    categories: tuple[Category, ...] = ()
    splines: tuple[Spline, ...] = ()
    shapes: tuple[Shape, ...] = ()
    narrows_ranges: bool = False
    interaction_cells: tuple[str, ...] = ()
    visits: Visits | None = None
    contrasts: Contrasts | None = None

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if self.family not in FAMILIES:
            raise InvalidValueError(f"family is one of {', '.join(FAMILIES)}, got {self.family!r:.80}")
        if not 1 <= len(self.terms) <= MAX_TERMS:
            raise InvalidValueError(
                f"{self.name!r} has {len(self.terms)} terms; a model has 1 to {MAX_TERMS}"
            )
        _require_distinct(f"the terms of {self.name!r}", [term.name for term in self.terms])
        if self.has_intercept and not (self.terms[0].name == INTERCEPT and self.terms[0].is_indicator):
            raise InvalidValueError(f"the first term of {self.name!r} must be the indicator {INTERCEPT}")
        if (self.family == COX) == (self.event is None):
            raise InvalidValueError(f"a Cox model has an event column, and no other has; see {self.name!r}")
        if self.family == POISSON and self.outcome.ceiling > MAX_COUNT:
            raise InvalidValueError(
                f"the range of {self.outcome.name!r} ends at {self.outcome.ceiling}; "
                f"a Poisson outcome must end at {MAX_COUNT} or below"
            )
        self._require_methods()
        self._require_positions()

    def _require_positions(self) -> None:
        slopes, guards = {*range(self.has_intercept, len(self.terms))}, {*range(len(self.guards))}
        named = [own for one in self.categories for own in one.terms] + [one.terms for one in self.splines]
        are_whole = all(len(one.levels) == len(one.guards) == len(one.terms) + 1 for one in self.categories)
        are_known = all({*one.guards} <= guards for one in self.categories)
        named += [shape.terms for shape in self.shapes]
        are_known = are_known and {shape.guard for shape in self.shapes} <= guards
        if not (are_whole and are_known and all(own and {*own} <= slopes for own in named)):
            raise InvalidValueError(f"a category or a spline of {self.name!r} names a term that it lacks")

    def _require_methods(self) -> None:
        methods = self.methods
        if methods.needs_life_table or self.edges:
            _require_edges(self.name, self.edges)
        is_of_cox = methods.needs_life_table or methods.ph_test or methods.strata or methods.entry
        is_of_cox = is_of_cox or methods.competing
        if methods.competing and (methods.needs_life_table or methods.ph_test or methods.entry):
            raise InvalidValueError(
                "a model with a competing event is stratified by member, and has neither entry nor ph_test; "
                "leave these and baseline out"
            )
        if (self.family == COX and methods.site_effects) or (self.family != COX and is_of_cox):
            raise InvalidValueError(f"{self.name!r} has a method that no {self.family} model has")
        if methods.site_effects == RANDOM and (self.is_weighted or methods.cov_type != NONROBUST):
            raise InvalidValueError(
                'a random intercept takes neither weights nor robust errors; use site_effects="fixed"'
            )
        if self.visits is not None:
            has_plain_methods = methods == Methods(site_effects=methods.site_effects, by_patient=True)
            if self.family != GAUSSIAN or not has_plain_methods or self.is_weighted or self.offset:
                raise InvalidValueError(f"{self.name!r} has a method that no model for repeated measures has")
        _require_weights(self)
        _require_distinct(f"the compared terms of {self.name!r}", map(str, methods.heterogeneity))
        if not {*methods.heterogeneity} <= {*range(self.has_intercept, len(self.terms))}:
            raise InvalidValueError(f"{self.name!r} asks for the heterogeneity of a term that it lacks")

    def document(self) -> Any:
        """Return the JSON object, with the times as texts."""
        return _with_texts(Sparse.document(self))

    @classmethod
    def from_document(cls, document: object) -> Regression:
        """Read the JSON object; InvalidValueError: it is malformed."""
        return cls.completed(document, dict.fromkeys(_TIMES, _integers))

    @property
    def kind(self) -> str:
        """What plans and tables call this analysis."""
        if self.visits is not None:
            return MMRM
        return COX if self.family == COX else "glm"

    @property
    def has_grid(self) -> bool:
        """Whether it asks for the sums of adjusted means."""
        return self.visits is not None or self.contrasts is not None

    @property
    def has_intercept(self) -> bool:
        """Whether its first term is an intercept that all members share."""
        return self.family != COX and self.methods.site_effects != FIXED

    @property
    def is_weighted(self) -> bool:
        """Whether its rows have weights, from a column or from a propensity model."""
        return self.weights is not None or self.propensity is not None

    @property
    def outcome_guards(self) -> int:
        """How many of the first guards are those of the outcome."""
        is_count = self.family == POISSON and (self.outcome.low, self.outcome.high) != (0, MILLION)
        return 1 if is_count or self.family == COX else 2

    @property
    def spline_terms(self) -> set[int]:
        """The positions of the splines' pieces and of their interactions; none means anything by itself."""
        pieces = [f":{self.terms[at].name}:" for spline in self.splines for at in spline.terms]
        return {at for at, term in enumerate(self.terms) if any(name in f":{term.name}:" for name in pieces)}

    @property
    def slopes(self) -> tuple[Term, ...]:
        """The terms without the intercept."""
        return self.terms[1:] if self.has_intercept else self.terms


Analysis = Describe | Curves | Regression | Validation


@dataclass(frozen=True, slots=True, kw_only=True)
class Kind:
    """What a plan says of a kind of analysis. Consensus, results and the task each have a table `kinds`, too.

    Attributes:
        field: the plan's field that lists such analyses.
        subject: what a sentence calls them.
        sums: what they take from a site's rows; its people read that before they approve a plan.
    """

    field: str
    subject: str
    sums: str


KINDS: Final[Mapping[type, Kind]] = {
    Describe: Kind(
        field="describe",
        subject="Table 1",
        sums="counts by group, level and bin, and each column's sum and sum of squares",
    ),
    Curves: Kind(
        field="curves",
        subject="curves",
        sums="the events and the censored by group and time bin",
    ),
    Regression: Kind(
        field="regressions",
        subject="a model",
        sums="sums of products of its terms and outcome, gradients and matrices",
    ),
    Validation: Kind(
        field="validations",
        subject="a validation",
        sums="sums of outcomes, risks, errors and ranks in each group of patients",
    ),
}
"""`Ask.analysis` counts a plan's analyses in this order, so a new kind comes last."""


@dataclass(frozen=True, slots=True)
class AnalysisPlan(Sparse, Document):
    """What the members compute, bound by the genesis transcript before anybody sees a result.

    What is released has no count below `min_cell`, and counts that are multiples of `round_to`. A model needs
    `rows_per_column` complete rows for each term, and moments of sites' figures need `min_sites` members.
    `id_col`, `visit_col` and `visit` say how a patient's rows become one; an empty `id_col` keeps them all. A
    plan of rules 7 lacks `round_to`, and `has_flags`. From rules 9 on, a plan names its `rules`, and may
    have a `cluster_col`: the ids of patients whose rows stay apart. With a `risk_model`, a site brings the
    files of a risk study, and that model gives some of the columns. From rules 13 on, the one or two patients
    by whom two analyses differ leave the study, unless the plan says `keep_patients`.
    """

    CONSTANTS: ClassVar = {"plan": "statistics"}
    ALWAYS: ClassVar = ("min_cell", "rows_per_column", "describe", "curves", "regressions")
    variables: tuple[Variable, ...]
    min_cell: Annotated[int, 0, MAX_MIN_CELL] = 5
    rows_per_column: Annotated[int, 0, 1 << 20] = 10
    describe: tuple[Describe, ...] = ()
    curves: tuple[Curves, ...] = ()
    regressions: tuple[Regression, ...] = ()
    round_to: Annotated[int, 1, MAX_MIN_CELL] | None = None
    min_sites: Annotated[int, 2, MAX_MIN_CELL] = MIN_SITES
    id_col: str | None = None
    visit_col: str | None = None
    visit: str | None = None
    rules: _Rules | None = None
    cluster_col: str | None = None
    validations: tuple[Validation, ...] = ()
    risk_model: CertifiedModel | None = None
    keep_patients: bool = False

    def __post_init__(self) -> None:
        Document.__post_init__(self)
        most = MAX_ANALYSES if self.rule_set.takes_turns else MAX_ANALYSES_8
        if not 1 <= len(self.analyses) <= most:
            raise InvalidValueError(f"a plan has 1 to {most} analyses, got {len(self.analyses)}")
        if self.cluster_col is not None and (
            self.id_col or self.visit_col or self.visit or not self.cluster_col
        ):
            raise InvalidValueError(
                "cluster_col names the patients' ids and keeps their rows apart, so it goes with none of "
                "id_col, visit_col and visit; leave those out"
            )
        if self._uses_extended_methods() and not self.rule_set.has_extended_methods:
            raise InvalidValueError("a plan of an earlier release has none of the methods of rules 9")
        if any(fit.shapes for fit in self.models) and not self.rule_set.guards_shapes:
            raise InvalidValueError("a plan whose models have shapes names rules 10 or later")
        if any(fit.narrows_ranges for fit in self.models) and not self.rule_set.narrows_ranges:
            raise InvalidValueError("a plan whose models narrow their ranges names rules 10 or later")
        needs_screening = self.keep_patients or any(fit.interaction_cells for fit in self.models)
        if needs_screening and not self.rule_set.screens_cells:
            raise InvalidValueError("a plan with keep_patients or interaction_cells names rules 13 or later")
        if any(curves.site_effects for curves in self.curves) and not self.rule_set.compares_within_sites:
            raise InvalidValueError("a plan whose curves have site effects names rules 13 or later")
        if any(fit.has_grid for fit in self.regressions) and not self.rule_set.has_repeated_measures:
            raise InvalidValueError("a plan with repeated measures or contrasts names rules 13 or later")
        _require_distinct("the codebook's columns", [variable.name for variable in self.variables])
        _require_distinct("the analyses", [analysis.name for analysis in self.analyses])
        for table in self.describe:
            self._require_groups(table.by)
            self.described(table)
        for curves in self.curves:
            self._require_groups(curves.by)
            self.variable(curves.event)
            self.variable(curves.competing or curves.event)
            if not self.variable(curves.time).is_numeric:
                raise InvalidValueError(f"the time {curves.time!r} has levels; give it a range")
        if self.risk_model is not None and not any(map(self.validates_model, self.validations)):
            raise InvalidValueError(
                f"no analysis validates the risk_model; add one with risk = {MODEL_RISK!r}"
            )
        for validation in self.validations:
            if not self.rule_set.validates_risks:
                raise InvalidValueError("a plan that validates risks names rules 10 or later")
            self._require_groups(validation.by)
            for name in validation.columns:
                self.variable(name)
        for analysis in self.analyses:
            if len(analysis.subset) > MAX_FILTERS:
                raise InvalidValueError(
                    f"{analysis.name!r} has {len(analysis.subset)} filters; use at most {MAX_FILTERS}"
                )
        for fit in self.regressions:
            if not 1 <= self.baselines(fit) <= MAX_GROUPS:
                raise InvalidValueError(
                    f"{fit.name!r} has {self.baselines(fit)} strata, and with a common baseline at most "
                    f"{MAX_GROUPS} fit; merge some, or leave the baseline to each member"
                )
        if self.has_flags and not self._is_of_rules_7():
            raise InvalidValueError("a plan with flags has none of the methods of rules 8; set round_to")

    def _uses_extended_methods(self) -> bool:
        of_fits = (
            one.categories or one.splines or one.methods.competing or one.methods.by_patient
            for one in self.models
        )
        of_curves = (one.is_adjusted or one.estimand != ATE for one in self.curves)
        return any((self.cluster_col, *of_fits, *of_curves))

    def _is_of_rules_7(self) -> bool:
        records = (self, *self.variables, *self.analyses)
        is_fine = any(len(one.edges) > TIME_BINS + 1 for one in self.curves)
        is_fine |= not all(fit.slopes for fit in self.regressions)
        return not (is_fine or any(one.chosen() for one in records))

    @property
    def rule_set(self) -> Rules:
        """How the plan is read, computed and released, as far as releases differ."""
        return plan_rules(self.rules, has_flags=self.has_flags)

    @property
    def has_flags(self) -> bool:
        """Whether it is a plan of rules 7, whose noisy flags test cells; `rule_set` says what follows."""
        return self.round_to is None

    @property
    def analyses(self) -> tuple[Analysis, ...]:
        """All analyses, in the order that `Ask.analysis` counts."""
        return tuple(analysis for kind in KINDS.values() for analysis in getattr(self, kind.field))

    @property
    def kinds(self) -> tuple[Kind, ...]:
        """The kinds of which it has an analysis."""
        return tuple(kind for kind in KINDS.values() if getattr(self, kind.field))

    @property
    def models(self) -> tuple[Regression, ...]:
        """The regressions, and the propensity models of these and of curves."""
        weighted: tuple[Curves | Regression, ...] = (*self.curves, *self.regressions)
        return (*self.regressions, *filter(None, (analysis.propensity for analysis in weighted)))

    @property
    def codebook(self) -> dict[str, Variable]:
        """The columns by name."""
        return {variable.name: variable for variable in self.variables}

    def variable(self, name: str) -> Variable:
        """Return a column of the codebook; InvalidValueError: it has none of that name."""
        for variable in self.variables:
            if variable.name == name:
                return variable
        raise InvalidValueError(f"the codebook has no column {name!r:.80}; add its range or levels")

    def validates_model(self, analysis: Analysis | None) -> bool:
        """Return whether an analysis measures the risks of the plan's certified model."""
        return (
            self.risk_model is not None and isinstance(analysis, Validation) and analysis.risk == MODEL_RISK
        )

    def inputs_of(self, analysis: Analysis) -> Describe | None:
        """Return the Table 1 that counts the kinds of risks and the missing predictors in an analysis."""
        for table in self.describe:
            has_its_rows = table.by is None and {*table.subset} <= {*analysis.subset}
            if has_its_rows and table.columns == (RISK_KIND, PREDICTORS):
                return table
        return None

    def described(self, table: Describe) -> list[Variable]:
        """Return the columns of a Table 1; a categorical one has no range."""
        return [
            Variable(name, levels=self.variable(name).levels)
            if name in table.categorical
            else self.variable(name)
            for name in table.columns
        ]

    def checks_leverage(self, fit: Regression) -> bool:
        """Return whether a fit looks for patients whose outcome its terms give back together.

        In a logistic model such terms are separated, and cross counts guard indicators.
        """
        has_numbers = len(fit.slopes) > 1 and not all(term.is_indicator for term in fit.slopes)
        is_guarded = self.rule_set.guards_leverage and self.min_cell > 1
        return is_guarded and has_numbers and fit.family in (GAUSSIAN, POISSON)

    def baselines(self, fit: Regression) -> int:
        """Return the groups of a Cox model's life table: its strata if the baseline is common, and else 1."""
        return prod(map(self.groups, fit.methods.strata)) if fit.methods.baseline == COMMON else 1

    def groups(self, by: str | None) -> int:
        """Return the number of groups of an analysis: the levels of `by`, or 1 without."""
        return 1 if by is None else len(self.variable(by).levels)

    def group_name(self, by: str | None, group: int) -> str:
        """Return a group as "arm = treated"; empty without `by`."""
        return "" if by is None else f"{by} = {self.variable(by).levels[group]}"

    def _require_groups(self, by: str | None) -> None:
        if not 1 <= self.groups(by) <= MAX_GROUPS:
            raise InvalidValueError(
                f"by = {by!r} has {self.groups(by)} levels; group by a column with 1 to {MAX_GROUPS}"
            )


@lru_cache(maxsize=16)
def read_plan(basis: bytes) -> AnalysisPlan:
    """Return the plan of a statistics federation's configuration; InvalidValueError: it is none."""
    return AnalysisPlan.from_bytes(basis)


def _require_range(name: str, low: int | None, high: int | None) -> None:
    if low is None or high is None or low >= high:
        raise InvalidValueError(
            f"the range of {name!r} must end above its start; got {low}, {high} millionths"
        )


def _require_weights(analysis: Curves | Regression) -> None:
    weights, treatment = analysis.weights, analysis.propensity
    if weights is not None and (treatment is not None or weights.low < 0):
        raise InvalidValueError("weights are never negative, and come from one column or a propensity")
    if treatment is not None:
        plain = replace(treatment, subset=(), methods=_PLAIN, offset=None, weights=None, propensity=None)
        if treatment.family != BINOMIAL or treatment != plain or treatment.has_grid:
            raise InvalidValueError(f"the propensity of {analysis.name!r} must be a plain logistic model")


def _require_edges(name: str, edges: tuple[int, ...]) -> None:
    if not 2 <= len(edges) <= TIME_BINS + MAX_TIMES + 1:
        raise InvalidValueError(f"{name!r} has {len(edges[1:])} time bins; give 1 to {MAX_TIMES} times")
    if edges[0] != 0 or any(start >= end for start, end in pairwise(edges)):
        raise InvalidValueError(f"the times of {name!r} must start at 0 and ascend")


def _require_distinct(what: str, names: Iterable[str]) -> None:
    for name, times in Counter(names).items():
        if times > 1:
            raise InvalidValueError(f"{name!r:.80} stands {times} times among {what}; keep one")


def _text(number: int | None) -> str | None:
    return None if number is None else str(number)


def _with_texts(document: dict[str, Any]) -> dict[str, Any]:
    return document | {key: [*map(str, document[key])] for key in _TIMES if key in document}


def _integers(texts: object) -> tuple[int | None, ...]:
    return tuple(map(_integer, rows("times", texts)))


def _integer(text: object) -> int | None:
    if text is None:
        return None
    if not isinstance(text, str) or not _INTEGER.fullmatch(text):
        raise InvalidValueError(f'millionths are written as a text such as "-2500000", got {text!r:.80}')
    return int(text)


def release_in_words(plan: AnalysisPlan) -> str:
    """Return a plan's rule for what is released."""
    redacted = f"counts below {plan.min_cell} are redacted" if plan.min_cell > 1 else "no count is redacted"
    step = plan.round_to or ROUND_TO
    rounded = f"counts are rounded to {step}" if step > 1 else "none is rounded"
    template = "in what is released, {}{}, and {}{}"
    return compose(template, redacted, setting_key("min_cell"), rounded, setting_key("round_to"))
