"""A forecasting member's two duties in a round with open updates: to make its update, and to score others'.

This is the task of a member whose series do not change, as in a simulation, so its local models are fitted
once, beforehand. An update holds the sufficient statistics of a linear regression. Those add up, and so the
member makes one for each series and sends their sum.
"""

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
    """A member's private series, as the `Task` that a round calls.

    Attributes:
        fits: each series as regression rows, with the member's own model of it.
        make_update: makes the update of one series; a simulated attack puts its own function here.
        left_out: grows by a note for each series that the update of a round lacks.
    """

    fits: Sequence[tuple[PreparedSeries, LocalModel]]
    make_update: UpdateMaker = honest_update
    left_out: list[LeftOut] = field(default_factory=list, init=False)

    @property
    def is_honest(self) -> bool:
        """Whether the member makes its updates as a deployed node does."""
        return self.make_update is honest_update

    def contexts(self, start: RoundStart) -> list[TrainingContext]:
        """Return what the update of each series is made from, given what is known at the round's `start`."""
        # `last` is the outcome of the last certified round; it declares a drift if enough members report one.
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
        """Return the sum of the series' updates, without those that fail or would get the sum rejected."""

        def leave_out(prepared: PreparedSeries, reason: Exception) -> None:
            self.left_out.append(LeftOut(start.round, start.index, prepared.name, str(reason)))

        chosen = series_updates(start, self.contexts(start), self.make_update, leave_out)
        # Given the base model's coefficients, `add_up` keeps the sum from looking like a copy of that model.
        base_theta = model_to_theta(start.base) if self.is_honest else None
        return add_up([update for _, update in chosen], base_theta)

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        """Return how much each update improves the base model on the member's hold-out rows, by member.

        `index` is this member's place in the registry, `given` has the round's base model and updates, and
        `held` are the members whose updates have arrived.
        """
        return give_verdicts([prepared for prepared, _ in self.fits], index, given, held)
