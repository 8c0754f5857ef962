"""Lets `Simulation` take the Transformer's `schedule`, as it did when it chose that task itself.

Internal: it may change in any release.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

from ledgerfed.compat.python.calls import amends, besides
from ledgerfed.tasks.forecast.simulation.trained_federation import Simulation

if TYPE_CHECKING:
    from ledgerfed.neural.schedule import Schedule

_today = Simulation.__init__


@amends(Simulation)
class _Simulation:
    @besides(
        _today,
        "Simulation(schedule=...)",
        'simulate(..., client="transformer")',
        lambda *_, **named: "schedule" in named,
    )
    def __init__(
        self: Any,
        rows: Any,
        frames: Any,
        table: Any,
        h: int,
        attacks: Any,
        rounds: int,
        workspace: Any,
        *,
        schedule: Schedule | None = None,
        **others: Any,
    ) -> None:
        from ledgerfed.tasks.transformer.simulation.forecast import play_transformer

        if schedule is not None:
            others["play_client"] = partial(play_transformer, schedule=schedule)
        _today(self, rows, frames, table, h=h, attacks=attacks, rounds=rounds, workspace=workspace, **others)


vars(Simulation.__init__)["__wrapped__"] = _today  # either call ends there, and it sets the attributes
