"""What the founder of a study decides, and how a plan is put into words."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any, ClassVar, Final, Self

from ledgerfed.display.wording import Wording, compose, plain_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.sum_plan import SumSettings
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.statistics.analysis_plan import (
    Analysis,
    AnalysisPlan,
    Variable,
    read_plan,
    release_in_words,
)
from ledgerfed.protocol.statistics.plan_words import (
    name_column,
    screening_in_words,
)
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.protocol.versions import RULES, RULES_8
from ledgerfed.tasks.statistics.kinds.table import kind_of
from ledgerfed.tasks.statistics.plans.variables import format_millionths

_RULES: Final = "rules"
_JOINING_KEYS: Final = ("id_col", "visit_col", "visit")
"""The controls that say how a patient's rows are joined."""
_OR: Final = re.compile(r"(?<![^\W\d])or\b|\|")
"""The sign |, or the word `or`. Python reads that word directly after a digit too, as in `x<1or y`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StatisticsSettings(SumSettings):
    """The `plan` is finished, so partners receive no floats; None only while `init` writes a template."""

    CONSTANTS: ClassVar = {"task": STATISTICS}
    plan: AnalysisPlan | None = None

    def require_plan(self) -> AnalysisPlan:
        """Return the plan; InvalidValueError: there is none."""
        if self.plan is None:
            raise InvalidValueError(f"{self.name!r} has no plan yet; its founder must write one")
        return self.plan

    def document(self) -> dict[str, Any]:
        """Return the JSON object; by its key `rules`, a release without them knows that it must upgrade."""
        document: dict[str, Any] = SumSettings.document(self)
        if self.plan is None or self.plan.has_flags:
            return document
        return document | {_RULES: self.plan.rule_set.version}

    @classmethod
    def unknown_keys(cls, document: object) -> list[str]:
        return super(StatisticsSettings, cls).unknown_keys(_drop_known_rules(document))

    @classmethod
    def from_document(cls, document: object) -> Self:
        return super(StatisticsSettings, cls).from_document(_drop_known_rules(document))

    def basis(self) -> bytes:
        return self.require_plan().to_bytes()

    def in_force(self, config: FederationConfig, members: int) -> Self:
        return replace(SumSettings.in_force(self, config, members), plan=read_plan(config.basis))


def analysis_in_words(analysis: Analysis) -> str:
    """Return an analysis with its name, in one line."""
    method = _describe_method(analysis)
    named = compose("{}: {}", analysis.name, method)
    repeats_name = plain_of(method).lower().startswith(f"{analysis.name.lower()} ")
    return Wording(named, method) if repeats_name else named


def _describe_method(analysis: Analysis) -> str:
    words = kind_of(analysis).in_words(analysis)
    if not analysis.subset:
        return words
    return compose("{}; only rows with {}", words, " and ".join(map(_bracket_alternatives, analysis.subset)))


def _bracket_alternatives(condition: str) -> str:
    """Return a filter that keeps its meaning when `and` joins it to others."""
    return f"({condition})" if _OR.search(condition) else condition


def variable_in_words(variable: Variable) -> str:
    """Return a column of the codebook with its range and its levels."""
    return f"{variable.name} ({'; '.join(_describe_values(variable))})"


def disclosure_in_words(plan: AnalysisPlan) -> Iterator[str]:
    """Yield what a plan's controls promise of the totals."""
    if plan.rule_set.opens_all_cells:
        yield "members and holders of an audit bundle see exact totals, however few rows stand behind them"
        yield release_in_words(plan)
        if plan.rule_set.screens_cells:
            yield screening_in_words(plan)
    elif plan.min_cell > 1:
        yield f"cells of fewer than {plan.min_cell} rows are merged before their counts are summed (min_cell)"
    else:
        yield f"cells are not merged, so a total can stand for a single row (min_cell is {plan.min_cell})"
    yield f"a model needs {plan.rows_per_column} complete rows for each of its terms (rows_per_column)"
    if (plan.regressions or plan.validations) and plan.rule_set.has_model_options:
        yield f"moments of the members' own figures need {plan.min_sites} members with rows (min_sites)"
    if plan.cluster_col is not None:
        yield f"a patient's rows stay apart, and errors are clustered by {plan.cluster_col} (cluster_col)"
    elif plan.id_col == "":
        yield "every row counts, also where ids repeat (id_col), so a min_cell above 1 releases nothing"
    else:
        joining = {key: getattr(plan, key) for key in _JOINING_KEYS}
        named = [f"{key} = {value}" for key, value in joining.items() if value is not None]
        if named:
            yield f"a patient's rows are joined, with {', '.join(named)}"


def plan_in_words(plan: AnalysisPlan) -> dict[str, str]:
    """Return a plan's analyses, columns and controls by subject."""
    words = {f"analysis {analysis.name}": _describe_method(analysis) for analysis in plan.analyses}
    words |= {
        f"times of {curves.name}": ", ".join(map(format_millionths, curves.times or curves.edges[1:]))
        for curves in plan.curves
    }
    if plan.risk_model is not None:
        words["model"] = str(plan.risk_model.label)  # a page keeps the hash among the settings
    for variable in plan.variables:
        traits = [*_describe_values(variable)]
        if variable.skewed:
            traits.append("skewed")
        words[compose("column {}", name_column(variable.name))] = "; ".join(traits)
    controls = {"min_cell": plan.min_cell, "round_to": plan.round_to, "rows_per_column": plan.rows_per_column}
    told_elsewhere = {"round_to", "risk_model", _RULES, *(kind.field for kind in plan.kinds)}
    controls |= {key: getattr(plan, key) for key in sorted(plan.chosen() - told_elsewhere)}
    return words | {key: str(value) for key, value in controls.items() if value is not None}


def _drop_known_rules(document: object) -> object:
    if isinstance(document, dict) and document.get(_RULES) in range(RULES_8.version, RULES.version + 1):
        return {key: value for key, value in document.items() if key != _RULES}
    return document


def _describe_values(variable: Variable) -> Iterator[str]:
    if variable.expression is not None:
        yield f"derived as {variable.expression}"
    if variable.visit is not None:
        yield f"at the visit {variable.visit}"
    if variable.is_date:
        yield "a date"
    elif variable.low is not None and variable.high is not None:
        low, high = format_millionths(variable.low), format_millionths(variable.high)
        yield f"{low} to {high} {variable.measured_in or ''}".rstrip()
    if variable.levels:
        yield ", ".join(variable.levels)
