"""Forecast rounds in memory in which every update meets the gates, for studies of gates and attacks."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ledgerfed.consensus import PastUpdate
from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.tasks.forecast.model.training.local import LocalModel, PreparedSeries
from ledgerfed.tasks.forecast.model.training.task import ForecastTask
from ledgerfed.tasks.forecast.model.training.update import TrainingContext, UpdateMaker, honest_update


class DryRun(TaskRun):
    """A run of the forecast task with one series a member; `makers` make some updates, by index.

    It measures the gates, so no member sits out to avoid them. Studies of attacks override what hostile nodes
    do otherwise.
    """

    def __init__(
        self,
        config: FederationConfig,
        series: Sequence[PreparedSeries],
        locals_: Sequence[LocalModel],
        makers: Mapping[int, UpdateMaker],
    ) -> None:
        self.series = series
        self.locals_ = locals_
        self.makers = makers
        self._members = [ForecastTask([fit]) for fit in zip(series, locals_, strict=True)]
        super().__init__(config, self._members)

    def sent(self, history: tuple[PastUpdate, ...]) -> Mapping[int, Update]:
        """Return every member's update by index."""
        contexts = [self.context(index, history, self.models[-1]) for index in range(len(self.series))]
        return dict(enumerate(self.updates(contexts)))

    def checks_itself(self, index: int) -> bool:
        """Return False: every update meets the gates."""
        del index
        return False

    def context(self, index: int, history: tuple[PastUpdate, ...], base: GlobalModel) -> TrainingContext:
        """Return what a member makes its update from."""
        return self._members[index].contexts(self.start(index, history, base))[0]

    def updates(self, contexts: Sequence[TrainingContext]) -> list[Update]:
        """Return every member's update."""
        return [self.makers.get(context.index, honest_update)(context) for context in contexts]
