"""The sets of rows of which a result shows figures: all its rows, each group, and each described number.

Nobody has the pooled rows. So a set is known by the conditions that select it, and by its certified size.

Internal: it may change in any release.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import product
from typing import Any, Final

import numpy as np

from ledgerfed.consensus.totals.statistics.linear import symmetric
from ledgerfed.protocol.statistics.analysis_plan import (
    GAUSSIAN,
    MILLION,
    Analysis,
    AnalysisPlan,
    Curves,
    Describe,
    Regression,
)
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.analysis import AnalysisResult
from ledgerfed.results.statistics.words import Table
from ledgerfed.tasks.statistics.plans.derived_columns import with_sources
from ledgerfed.tasks.statistics.plans.expressions import columns_in, conditions_in
from ledgerfed.tasks.statistics.plans.formula import Factor, parse, parse_factor, spelled_column
from ledgerfed.tasks.statistics.plans.terms import is_category

_PIECEWISE: Final = ("min", "max", "abs", "where", "cut", "missing")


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
        nodes = (node for _, expression in self.derivations for node in ast.walk(_tree(expression)))
        return any(
            isinstance(node, ast.Compare) or (isinstance(node, ast.Name) and node.id in _PIECEWISE)
            for node in nodes
        )


@dataclass(frozen=True, slots=True)
class Condition:
    """That the column `subject` has a `level`; without a level, that the filter `subject` is true."""

    subject: Definition
    level: str | None = None


_Cell = tuple[tuple[Condition, ...], int]


@dataclass(frozen=True, slots=True, kw_only=True)
class RowSet:
    """Rows behind some figures of a result.

    Attributes:
        size: how many they are.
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
        """Such as "36 rows with sex = male"."""
        having = [f"{group.subject.text} = {group.level}" for group in self.groups]
        if self.mean_of is not None and not self.is_whole:
            having.append(f"a value of {self.mean_of.text}")
        return f"{self.size:,} rows with {' and '.join(having)}" if having else f"{self.size:,} rows"

    def in_group(self, group: Condition, size: int) -> RowSet:
        """Return those of the rows that are in a group."""
        return self.in_cell((group,), size)

    def in_cell(self, groups: tuple[Condition, ...], size: int) -> RowSet:
        """Return those of the rows that are in all of these groups."""
        return replace(self, size=size, conditions=self.conditions | {*groups}, groups=groups, is_whole=False)


def row_sets(result: AnalysisResult) -> Iterator[RowSet]:
    """Yield the sets of an exact result; one without figures has none."""
    analysis, plan, table = result.analysis, result.plan, result.table
    if analysis is None or plan is None or not result.rows:
        return
    columns = _define("", _columns_of(analysis), plan).sources
    whole = RowSet(
        size=table["rows"], conditions=conditions_of(analysis, plan), columns=columns, is_whole=True
    )
    if isinstance(analysis, Regression) and analysis.family == GAUSSIAN:
        whole = replace(whole, mean_of=_column(parse(analysis.formula).outcome.column, plan))
    elif isinstance(analysis, Validation):
        whole = replace(whole, mean_of=_column(analysis.risk, plan))
    yield whole

    if isinstance(analysis, Describe):
        numbers = (column for column in table["columns"] if "mean" in column)  # counts are rounded
        for column in numbers:
            number, sizes = _column(column["name"], plan), [*map(sum, column["counts"])]
            known = replace(whole, size=sizes[-1], columns=number.sources, mean_of=number, is_whole=False)
            yield known
            yield from map(known.in_group, _groups(analysis.by, plan), sizes)
        return
    if isinstance(analysis, Validation):
        groups = _groups(analysis.by, plan)
        if analysis.trained is not None:
            marks = [Condition(_column(analysis.trained, plan), level) for level in ("0", "1")]
            groups = [*(_groups(analysis.trained, plan) or marks), *groups]
        yield from map(
            replace(whole, mean_of=None).in_group,
            groups,
            (stratum["rows"] for stratum in table["strata"][1:]),
        )
        return
    outcome = analysis.time if isinstance(analysis, Curves) else parse(analysis.formula).outcome.column
    of_outcome = replace(whole, columns=_define("", filter(None, [outcome, analysis.event]), plan).sources)
    if isinstance(analysis, Curves):
        sizes = [at_risk[0] for at_risk in table["at_risk"]]
        yield from map(of_outcome.in_group, _groups(analysis.by, plan), sizes)
    else:
        cells = dict(_guarded_cells(analysis, table, plan)) | dict(_crossed_cells(analysis, table, plan))
        yield from map(of_outcome.in_cell, cells, cells.values())


def _guarded_cells(fit: Regression, table: Table, plan: AnalysisPlan) -> Iterator[_Cell]:
    """Yield the levels of a model's covariates, and the cells of their interactions, that guards count."""
    sizes = dict(zip(fit.guards, table.get("cells", ()), strict=False))
    for term in parse(fit.formula).terms:
        names = [factor.column for factor in term]
        cells = {}
        if all(is_category(factor, plan.codebook) for factor in term):
            for groups in product(*(_groups(name, plan) for name in names)):
                cells[" and ".join(f"{group.subject.text} = {group.level}" for group in groups)] = groups
        elif len(names) == 1 and _is_flag(names[0], fit, table, plan):
            for end, level in (("below 1", "0"), ("above 0", "1")):
                cells[f"{spelled_column(names[0])} {end}"] = (Condition(_column(names[0], plan), level),)
        for having, groups in cells.items():
            if (size := sizes.get(f"rows with {having}")) is not None:
                yield groups, size


def _crossed_cells(fit: Regression, table: Table, plan: AnalysisPlan) -> Iterator[_Cell]:
    """Yield the cells in which a number of 0 and 1 interacts with a second factor, from the cross counts."""
    if "cross" not in table or plan.cluster_col is not None:  # those of patients are only lower bounds
        return
    terms = [None, *(fit.slopes[at].name for at in table["cross"]["terms"])]
    counts = np.array(symmetric(table["cross"]["rows"], len(terms)))
    units = dict(zip(terms, np.eye(len(terms), dtype=int), strict=True))

    def indicators(factor: Factor) -> dict[Condition, Any]:
        """Return each level's indicator as a sum of the counted terms; the first of these is 1."""
        column = _column(factor.column, plan)
        if factor.name in units and _is_flag(factor.column, fit, table, plan):
            ones = units[factor.name]
            return {Condition(column, "0"): units[None] - ones, Condition(column, "1"): ones}
        category = next((known for known in fit.categories if known.column == factor.column), None)
        if category is None or not is_category(factor, plan.codebook):
            return {}
        others = [units[fit.terms[own[0]].name] for own in category.terms]
        levels = (Condition(column, level) for level in category.levels)
        return dict(zip(levels, [units[None] - sum(others), *others], strict=True))

    for term in parse(fit.formula).terms:
        if len(term) == 2:
            for (first, left), (second, right) in product(*(indicators(factor).items() for factor in term)):
                yield (first, second), int(left @ counts @ right)


def _is_flag(name: str, fit: Regression, table: Table, plan: AnalysisPlan) -> bool:
    """Return whether a covariate is a number of 0 and 1, by the codebook or by the cross counts."""
    variable = plan.variable(name)
    crossed = {fit.slopes[at].name for at in table.get("cross", {}).get("terms", ())}
    is_two_valued = (
        bool(variable.levels) or _column(name, plan).is_piecewise or spelled_column(name) in crossed
    )
    return is_two_valued and (variable.low, variable.high) == (0, MILLION)


def conditions_of(analysis: Analysis, plan: AnalysisPlan) -> frozenset[Condition]:
    """Return what selects an analysis's rows. A column of weights does, since a weight can be nearly 0."""
    conditions = {_condition(part, plan) for text in analysis.subset for part in conditions_in(text)}
    if isinstance(analysis, Curves | Regression) and analysis.weights is not None:
        conditions.add(Condition(_column(analysis.weights.name, plan)))
    if plan.visit is not None:
        conditions.add(Condition(_define(f"the visit {plan.visit}", (), plan)))
    return frozenset(conditions)


def _condition(text: str, plan: AnalysisPlan) -> Condition:
    match tree := _tree(text):
        case ast.Compare(ast.Name(name), [ast.Eq()], [ast.Constant(str() | int() as level)]):
            if name in plan.codebook and str(level) in plan.variable(name).levels:
                return Condition(_column(name, plan), str(level))
    return Condition(_define(ast.unparse(tree), columns_in(text), plan))


def _groups(by: str | None, plan: AnalysisPlan) -> list[Condition]:
    if by is None:
        return []
    column = _column(by, plan)
    return [Condition(column, level) for level in plan.variable(by).levels]


def _columns_of(analysis: Analysis) -> list[str]:
    if isinstance(analysis, Describe | Validation):
        return [*analysis.columns]
    if isinstance(analysis, Curves):
        names = [analysis.time, analysis.event, analysis.competing, analysis.by]
    else:
        methods, offset = analysis.methods, analysis.offset
        names = [*parse(analysis.formula).columns, analysis.event, methods.competing, methods.entry]
        names += [*methods.strata, None if offset is None else parse_factor(offset.name).column]
    if analysis.propensity is not None:
        names += _columns_of(analysis.propensity)
    return [name for name in names if name is not None]


def _column(name: str, plan: AnalysisPlan) -> Definition:
    return _define(name, [name], plan)


def _define(text: str, columns: Iterable[str], plan: AnalysisPlan) -> Definition:
    expressions = {column.name: column.expression for column in plan.variables if column.expression}
    sources = with_sources(columns, expressions)
    derivations = ((name, expressions[name]) for name in sources if name in expressions)
    return Definition(text, frozenset(sources), frozenset(derivations))


def _tree(expression: str) -> ast.expr:
    return ast.parse(expression.strip(), mode="eval").body
