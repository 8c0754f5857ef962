"""The analyses of a plan as generators, and whether their sums keep the scheme's limits."""

from __future__ import annotations

from typing import Final

from ledgerfed.consensus.totals.statistics.curves import curve_steps
from ledgerfed.consensus.totals.statistics.describe import describe_steps
from ledgerfed.consensus.totals.statistics.figures import RUNNING, Table
from ledgerfed.consensus.totals.statistics.fits import fit_steps
from ledgerfed.consensus.totals.steps import Reply, Steps, salt_ask
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.analysis_plan import Analysis, AnalysisPlan, Curves, Describe
from ledgerfed.protocol.totals import MAX_BLOCKS, MAX_NUMBERS, Ask, Quantity

_PLENTY: Final = 1 << 40


def steps_of(plan: AnalysisPlan) -> list[Steps]:
    """Return a new generator for each analysis, in the plan's order."""
    return [_steps(plan, analysis, index) for index, analysis in enumerate(plan.analyses)]


def running_tables(plan: AnalysisPlan) -> list[Table]:
    """Return the table that each analysis has until it ends."""
    return [{"name": analysis.name, "kind": analysis.kind, "status": RUNNING} for analysis in plan.analyses]


def most_numbers(plan: AnalysisPlan) -> int:
    """Return the most integers that a member can have to send for one sum."""
    return max(sum(one.integers for one in quantities) for quantities in _widest_sums(plan))


def require_within_limits(plan: AnalysisPlan) -> None:
    """Raise InvalidValueError if a sum of the plan can be larger than the scheme allows."""
    blocks = max(sum(one.blocks for one in quantities) for quantities in _widest_sums(plan))
    for what, needed, limit in (("numbers", most_numbers(plan), MAX_NUMBERS), ("bounds", blocks, MAX_BLOCKS)):
        if needed > limit:
            raise InvalidValueError(
                f"the plan needs {needed:,} {what} in one sum, and at most {limit:,} fit; "
                "use fewer analyses, columns or groups"
            )


def _steps(plan: AnalysisPlan, analysis: Analysis, index: int) -> Steps:
    if isinstance(analysis, Describe):
        return describe_steps(plan, analysis, index)
    if isinstance(analysis, Curves):
        return curve_steps(plan, analysis, index)
    return fit_steps(plan, analysis, index)


def _widest_sums(plan: AnalysisPlan) -> list[list[Quantity]]:
    """Return the sums with the most numbers: the first, or with flags the first two if no cell is merged."""
    analyses = steps_of(plan)
    first = [*map(next, analyses)]
    if not plan.has_flags:
        return [[quantity for ask in (*first, salt_ask(len(first))) for quantity in ask.quantities]]
    second = [steps.send(_plenty(ask)) for steps, ask in zip(analyses, first, strict=True)]
    return [[quantity for ask in asks for quantity in ask.quantities] for asks in (first, second)]


def _plenty(ask: Ask) -> Reply:
    return Reply(tuple((_PLENTY,) * quantity.size for quantity in ask.quantities))
