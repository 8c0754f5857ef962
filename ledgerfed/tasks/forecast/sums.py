"""Forecasting with secure sums in a node: batches are cut from the member's rows as last read."""

from __future__ import annotations

from ledgerfed.forecasting.training.sums import ForecastSums
from ledgerfed.node.context import NodeContext
from ledgerfed.node.secure.sums import NodeSums
from ledgerfed.series import Panel
from ledgerfed.tasks.forecast.local_data import OwnRows


def forecast_sums(node: NodeContext, rows: OwnRows) -> NodeSums:
    """Return the task of a node with these rows; no native model is fitted for it."""

    def panels() -> tuple[Panel, ...]:
        return tuple(prepared.panel for prepared in rows.series if prepared.panel is not None)

    return NodeSums(node, ForecastSums(panels), rows.renew)
