"""The sums that validate predicted risks."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ledgerfed.consensus.totals.statistics.kinds.kind import Cell, Kind, group_cells
from ledgerfed.consensus.totals.statistics.validation.analysis import validation_steps
from ledgerfed.consensus.totals.statistics.validation.questions import MOST_INTEGERS
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.protocol.totals import COUNT, Quantity


def _widest_asks(_plan: AnalysisPlan, _analysis: Validation) -> Iterator[Sequence[Quantity]]:
    yield [Quantity(COUNT, MOST_INTEGERS)]


def _cells(plan: AnalysisPlan, analysis: Validation) -> Iterator[Cell]:
    yield from (Cell("events"), Cell("rows without an event"))
    if analysis.trained is not None:
        yield from (Cell("rows outside the training"), Cell("rows in the training"))
    yield from group_cells(plan, analysis.by)


KIND: Final[Kind[Validation]] = Kind(steps=validation_steps, widest_asks=_widest_asks, cells=_cells)
