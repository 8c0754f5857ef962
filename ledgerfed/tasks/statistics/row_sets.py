"""The sets of rows of which a result shows figures: all its rows, each group, and each described number.

Nobody has the pooled rows. So a set is known by the conditions that select it, and by its certified size.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Final

from ledgerfed.data.tables.conditions.expressions import columns_in, conditions_in
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Term
from ledgerfed.tasks.statistics.plans.derived_columns import with_sources

_PIECEWISE: Final = ("min", "max", "abs", "where", "cut", "missing")
"""The functions that can treat a few rows unlike all others, as a comparison can."""


@dataclass(frozen=True, slots=True)
class Definition:
    """A column or a filter, which is equal in two plans only if it means the same.

    Attributes:
        text: the column's name, or the filter.
        sources: the columns that it reads, and those from which they are derived.
        derivations: name and expression of each derived one among them.
    """

    text: str
    sources: frozenset[str]
    derivations: frozenset[tuple[str, str]]

    @property
    def is_piecewise(self) -> bool:
        """Whether it is derived so that it can treat a few rows unlike all others."""
        for _, expression in self.derivations:
            for node in ast.walk(_parse_expression(expression)):
                if isinstance(node, ast.Compare):
                    return True
                if isinstance(node, ast.Name) and node.id in _PIECEWISE:
                    return True
        return False


@dataclass(frozen=True, slots=True)
class Condition:
    """That the column `subject` has a `level`; without a level, that the filter `subject` is true."""

    subject: Definition
    level: str | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class RowSet:
    """Rows behind some figures of a result.

    Attributes:
        size: how many patients they are of.
        conditions: what selects them, the `groups` included.
        columns: those of which the figures tell, with their sources; of a model's group, the outcome.
        groups: their group; one for each factor of an interaction, and none if they are of all groups.
        mean_of: the number whose mean the figures give, if any.
        is_whole: they are all rows of the result.
    """

    size: int
    conditions: frozenset[Condition]
    columns: frozenset[str]
    groups: tuple[Condition, ...] = ()
    mean_of: Definition | None = None
    is_whole: bool = False

    @property
    def in_words(self) -> str:
        """Such as "36 patients with sex = male"."""
        having = [f"{group.subject.text} = {group.level}" for group in self.groups]
        if self.mean_of is not None and not self.is_whole:
            having.append(f"a value of {self.mean_of.text}")
        if not having:
            return f"{self.size:,} patients"
        return f"{self.size:,} patients with {' and '.join(having)}"

    def in_group(self, group: Condition, size: int) -> RowSet:
        """Return those of the rows that are in a group."""
        return self.in_cell((group,), size)

    def in_cell(self, groups: tuple[Condition, ...], size: int) -> RowSet:
        """Return those of the rows that are in all of these groups."""
        return replace(self, size=size, conditions=self.conditions | {*groups}, groups=groups, is_whole=False)


def conditions_of(subset: Sequence[str], weights: Term | None, plan: AnalysisPlan) -> frozenset[Condition]:
    """Return what selects an analysis's rows. A column of weights does, since a weight can be nearly 0."""
    conditions = {_read_condition(part, plan) for text in subset for part in conditions_in(text)}
    if weights is not None:
        conditions.add(Condition(define_column(weights.name, plan)))
    if plan.visit is not None:  # another study may take another row of the same patient
        conditions.add(Condition(_define(f"the visit {plan.visit}", (), plan)))
    return frozenset(conditions)


def list_groups(by: str | None, plan: AnalysisPlan) -> list[Condition]:
    """Return a condition for each level of a column; none without a column."""
    if by is None:
        return []
    column = define_column(by, plan)
    return [Condition(column, level) for level in plan.variable(by).levels]


def define_column(name: str, plan: AnalysisPlan) -> Definition:
    """Return what a column means in this plan."""
    return _define(name, [name], plan)


def sources_of(columns: Iterable[str | None], plan: AnalysisPlan) -> frozenset[str]:
    """Return the columns that are not None, with those from which they are derived."""
    return _define("", [name for name in columns if name is not None], plan).sources


def _read_condition(text: str, plan: AnalysisPlan) -> Condition:
    """Return a filter as a condition, whatever its spacing; `sex == "male"` equals that of the group."""
    tree = _parse_expression(text)
    match tree:
        case ast.Compare(ast.Name(name), [ast.Eq()], [ast.Constant(str() | int() as level)]):
            if name in plan.codebook and str(level) in plan.variable(name).levels:
                return Condition(define_column(name, plan), str(level))
    return Condition(_define(ast.unparse(tree), columns_in(text), plan))


def _define(text: str, columns: Iterable[str], plan: AnalysisPlan) -> Definition:
    expressions = {column.name: column.expression for column in plan.variables if column.expression}
    sources = with_sources(columns, expressions)
    derivations = ((name, expressions[name]) for name in sources if name in expressions)
    return Definition(text, frozenset(sources), frozenset(derivations))


def _parse_expression(expression: str) -> ast.expr:
    return ast.parse(expression.strip(), mode="eval").body
