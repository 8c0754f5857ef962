"""The `bench` of a `TrainingContext`, and forecasts from its rows.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Any

from ledgerfed.compat.notes import warn
from ledgerfed.compat.python.calls import amends, besides
from ledgerfed.data.regression import Design
from ledgerfed.data.series.arrays import Floats
from ledgerfed.tasks.forecast.model.training.local import PreparedSeries
from ledgerfed.tasks.forecast.model.training.update import TrainingContext

Workbench = PreparedSeries
"""What `ledgerfed.node.rounds.walk` called a prepared series."""


def forecast(design_rows: Design, theta: Floats) -> Floats:
    """Return one-step forecasts of the rows that count, float64 [n], in the node's standardised units."""
    return design_rows.X[design_rows.rows] @ theta


@amends(TrainingContext)
class _Context:
    @besides(TrainingContext.__init__, "TrainingContext(bench=)", "prepared=", lambda *_, **n: "bench" in n)
    def __init__(self: Any, bench: PreparedSeries, **others: Any) -> None:
        TrainingContext.__init__(self, **{**others, "prepared": bench})  # `replace` gives both

    @property
    def bench(self: Any) -> Any:
        """The released name of `prepared`."""
        warn("TrainingContext.bench", "prepared")
        return self.prepared
