"""The sums of survival curves and of cumulative incidence."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ledgerfed.consensus.totals.statistics.adjusted_curves import MOST_ENTRIES, entry_quantities
from ledgerfed.consensus.totals.statistics.curves import curve_steps
from ledgerfed.consensus.totals.statistics.kinds.kind import Cell, Kind, group_cells
from ledgerfed.consensus.totals.statistics.kinds.regression import propensity_cells, widest_asks_of_model
from ledgerfed.consensus.totals.statistics.life_tables import MOST_PARTS, Counting, first_spans
from ledgerfed.consensus.totals.statistics.survival import survival_steps
from ledgerfed.consensus.totals.steps import Consent, Steps
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, Curves
from ledgerfed.protocol.totals import Quantity


def _steps(plan: AnalysisPlan, analysis: Curves, index: int, _consent: Consent) -> Steps:
    if plan.rule_set.has_fine_time_bins:
        return survival_steps(plan, analysis, index)
    return curve_steps(plan, analysis, index)


def _widest_asks(plan: AnalysisPlan, analysis: Curves) -> Iterator[Sequence[Quantity]]:
    counting = Counting(0, plan.groups(analysis.by))
    yield counting.ask("split", [(0, 1)] * MOST_PARTS).quantities
    if analysis.site_effects:
        analysis = analysis.standardised()
    if analysis.is_adjusted:
        yield entry_quantities(analysis, MOST_ENTRIES)
        yield counting.ask("life", first_spans(analysis.edges)).quantities
    if analysis.propensity is not None:
        yield from widest_asks_of_model(plan, analysis.propensity, nuisance=0)


def _cells(plan: AnalysisPlan, analysis: Curves) -> Iterator[Cell]:
    yield from group_cells(plan, analysis.by)
    yield from propensity_cells(analysis.propensity)


KIND: Final[Kind[Curves]] = Kind(steps=_steps, widest_asks=_widest_asks, cells=_cells)
