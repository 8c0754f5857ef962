"""The sums of Table 1."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ledgerfed.consensus.totals.statistics import quartile_search
from ledgerfed.consensus.totals.statistics.describe import describe_steps
from ledgerfed.consensus.totals.statistics.kinds.kind import Cell, Kind, group_cells
from ledgerfed.consensus.totals.steps import Consent, Steps
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Describe
from ledgerfed.protocol.totals import COUNT, Quantity

_RANKS: Final = 6
"""Each of three quartiles can lie between two ranks."""


def _steps(plan: AnalysisPlan, analysis: Describe, index: int, _consent: Consent) -> Steps:
    return describe_steps(plan, analysis, index)


def _widest_asks(plan: AnalysisPlan, analysis: Describe) -> Iterator[Sequence[Quantity]]:
    if not plan.rule_set.searches_quartiles:
        return
    groups = plan.groups(analysis.by) + 1  # the last is that of all rows
    numeric_columns = sum(variable.is_numeric for variable in plan.described(analysis))
    cells = min(_RANKS * groups * numeric_columns, quartile_search.MOST_CELLS)
    yield [Quantity(COUNT, 1 + cells * quartile_search.MOST_PARTS)]


def _cells(plan: AnalysisPlan, analysis: Describe) -> Iterator[Cell]:
    """Yield the groups, and each number's values in each. The levels of a column are only counted."""
    groups = [*group_cells(plan, analysis.by)]
    yield from groups
    places = [f" among the {group.name}" for group in groups] or [""]
    for variable in plan.described(analysis):
        if variable.is_numeric:
            yield from (Cell(f"values of {variable.name}{place}") for place in places)


KIND: Final[Kind[Describe]] = Kind(steps=_steps, widest_asks=_widest_asks, cells=_cells)
