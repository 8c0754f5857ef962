"""The forecast task of a member whose series do not change, as in a simulation."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from ledgerfed.consensus import RoundInput
from ledgerfed.data.regression import model_to_theta
from ledgerfed.data.regression.random_effects import add_up
from ledgerfed.node.training.task import LeftOut, RoundStart
from ledgerfed.protocol.payload import Update
from ledgerfed.tasks.forecast.model.training.local import LocalModel, PreparedSeries
from ledgerfed.tasks.forecast.model.training.scoring import give_verdicts
from ledgerfed.tasks.forecast.model.training.series_sum import series_updates
from ledgerfed.tasks.forecast.model.training.update import (
    TrainingContext,
    UpdateMaker,
    honest_update,
    training_contexts,
)


@dataclass(frozen=True, slots=True, eq=False)
class ForecastTask:
    """A member's series with their local models as a `training.task.Task`.

    `left_out` grows by a note for each series that the update of a round lacks.
    """

    fits: Sequence[tuple[PreparedSeries, LocalModel]]
    make_update: UpdateMaker = honest_update
    left_out: list[LeftOut] = field(default_factory=list, init=False)

    @property
    def is_honest(self) -> bool:
        """Whether the member makes its updates as a deployed node does."""
        return self.make_update is honest_update

    def contexts(self, start: RoundStart) -> list[TrainingContext]:
        """Return what the update of each series is made from."""
        return training_contexts(
            self.fits,
            start.base,
            round_number=start.round,
            index=start.index,
            history=start.history,
            drift_share=start.config.gates.drift_share,
            declared=start.last is not None and start.last.drift.declared,
        )

    def update(self, start: RoundStart) -> Update:
        """Return the sum of the series' updates, without those that fail or spoil it (`series_sum`)."""

        def leave_out(prepared: PreparedSeries, reason: Exception) -> None:
            self.left_out.append(LeftOut(start.round, start.index, prepared.name, str(reason)))

        made = series_updates(start, self.contexts(start), self.make_update, leave_out)
        return add_up([update for _, update in made], model_to_theta(start.base) if self.is_honest else None)

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        """Return how much each update improves the base model on the member's hold-out rows."""
        return give_verdicts([prepared for prepared, _ in self.fits], index, given, held)
