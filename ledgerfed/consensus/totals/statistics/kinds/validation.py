"""The sums that validate predicted risks."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ledgerfed.consensus.totals.statistics.kinds.kind import Kind
from ledgerfed.consensus.totals.statistics.validation.analysis import validation_steps
from ledgerfed.consensus.totals.statistics.validation.questions import MOST_INTEGERS
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.protocol.totals import COUNT, Quantity


def _widest_asks(_plan: AnalysisPlan, _analysis: Validation) -> Iterator[Sequence[Quantity]]:
    yield [Quantity(COUNT, MOST_INTEGERS)]


KIND: Final[Kind[Validation]] = Kind(steps=validation_steps, widest_asks=_widest_asks)
