"""The forecast task of a member whose series do not change, as in a simulation."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from ledgerfed.consensus import RoundInput
from ledgerfed.exchange import model_to_theta
from ledgerfed.exchange.random_effects import add_up
from ledgerfed.protocol.payload import Update
from ledgerfed.training.local import LocalModel, PreparedSeries
from ledgerfed.training.scoring import give_verdicts
from ledgerfed.training.task import RoundStart
from ledgerfed.training.update import TrainingContext, UpdateMaker, honest_update, training_contexts


@dataclass(frozen=True, slots=True, eq=False)
class ForecastTask:
    """A member's series with their local models as a `training.task.Task`."""

    fits: Sequence[tuple[PreparedSeries, LocalModel]]
    make_update: UpdateMaker = honest_update

    def contexts(self, start: RoundStart) -> list[TrainingContext]:
        """Return what the update of each series is made from."""
        share, declared = start.config.gates.drift_share, start.last is not None and start.last.drift.declared
        known = start.base, start.round, start.index, start.history
        return training_contexts(self.fits, *known, drift_share=share, declared=declared)

    def update(self, start: RoundStart) -> Update:
        """Return the sum of the series' updates."""
        theta = model_to_theta(start.base) if self.make_update is honest_update else None
        return add_up([self.make_update(context) for context in self.contexts(start)], theta)

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        """Return how much each update improves the base model on the member's hold-out rows."""
        return give_verdicts([prepared for prepared, _ in self.fits], index, given, held)
