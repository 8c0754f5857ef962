"""The sets of rows of which a result shows figures: all its rows, each group, and each described number.

Nobody has the pooled rows. So a set is known by the conditions that select it, and by its certified size.

Internal: it may change in any release.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Final

from ledgerfed.audit.results.study import Shown
from ledgerfed.protocol.analysis_plan import (
    GAUSSIAN,
    MILLION,
    Analysis,
    AnalysisPlan,
    Curves,
    Describe,
    Regression,
)
from ledgerfed.tasks.statistics.derived_columns import with_sources
from ledgerfed.tasks.statistics.expressions import columns_in, conditions_in
from ledgerfed.tasks.statistics.formula import parse, parse_factor, spelled_column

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


@dataclass(frozen=True, slots=True, kw_only=True)
class RowSet:
    """Rows behind some figures of a result.

    Attributes:
        size: how many they are.
        conditions: what selects them, the `group` included.
        columns: those of which the figures tell, with their sources; of a model's group, the outcome.
        group: their group, unless they are of all groups.
        mean_of: the number whose mean the figures give, if any.
        is_whole: they are all rows of the result.
    """

    size: int
    conditions: frozenset[Condition]
    columns: frozenset[str]
    group: Condition | None = None
    mean_of: Definition | None = None
    is_whole: bool = False

    @property
    def in_words(self) -> str:
        """Such as "36 rows with sex = male"."""
        having = [] if self.group is None else [f"{self.group.subject.text} = {self.group.level}"]
        if self.mean_of is not None and not self.is_whole:
            having.append(f"a value of {self.mean_of.text}")
        return f"{self.size:,} rows with {' and '.join(having)}" if having else f"{self.size:,} rows"

    def in_group(self, group: Condition, size: int) -> RowSet:
        """Return those of the rows that are in a group."""
        return replace(self, size=size, conditions=self.conditions | {group}, group=group, is_whole=False)


def row_sets(result: Shown) -> Iterator[RowSet]:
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
    yield whole

    if isinstance(analysis, Describe):
        numbers = (column for column in table["columns"] if "mean" in column)  # counts are rounded
        for column in numbers:
            number, sizes = _column(column["name"], plan), [*map(sum, column["counts"])]
            known = replace(whole, size=sizes[-1], columns=number.sources, mean_of=number, is_whole=False)
            yield known
            yield from map(known.in_group, _groups(analysis.by, plan), sizes)
        return
    outcome = analysis.time if isinstance(analysis, Curves) else parse(analysis.formula).outcome.column
    of_outcome = replace(whole, columns=_define("", filter(None, [outcome, analysis.event]), plan).sources)
    if isinstance(analysis, Curves):
        sizes = [at_risk[0] for at_risk in table["at_risk"]]
        yield from map(of_outcome.in_group, _groups(analysis.by, plan), sizes)
    else:
        cells = dict(zip(analysis.guards, table.get("cells", ()), strict=False))
        for guard, level in _levels_by_guard(analysis, plan):
            if guard in cells:
                yield of_outcome.in_group(level, cells[guard])


def _levels_by_guard(fit: Regression, plan: AnalysisPlan) -> Iterator[tuple[str, Condition]]:
    """Yield the levels of a model's covariates, each behind the name of the guard that would count it."""
    for name in dict.fromkeys(factor.column for factor in parse(fit.formula).factors):
        yield from ((f"rows with {name} = {group.level}", group) for group in _groups(name, plan))
        variable, column = plan.variable(name), _column(name, plan)
        if (variable.low, variable.high) == (0, MILLION) and (variable.levels or column.is_piecewise):
            yield f"rows with {spelled_column(name)} below 1", Condition(column, "0")
            yield f"rows with {spelled_column(name)} above 0", Condition(column, "1")


def conditions_of(analysis: Analysis, plan: AnalysisPlan) -> frozenset[Condition]:
    """Return what selects an analysis's rows. A column of weights does, since a weight can be nearly 0."""
    conditions = {_condition(part, plan) for text in analysis.subset for part in conditions_in(text)}
    if not isinstance(analysis, Describe) and analysis.weights is not None:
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
    if isinstance(analysis, Describe):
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
