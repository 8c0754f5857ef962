"""A Flower app in a node: one worker trains, and one has the ServerApp and evaluates."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from concurrent.futures import Future
from dataclasses import dataclass
from pathlib import Path

from ledgerfed.errors import FitError
from ledgerfed.membership.settings import FEWEST_MEMBERS
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.tasks.network.app_plan import about_client, differences_from, proximal_in_force
from ledgerfed.tasks.network.clients.flower.hosting import AppMember, HostedApp, Survey
from ledgerfed.tasks.network.clients.flower.learner import NO_DISTILLATION, AppLearner
from ledgerfed.tasks.network.clients.flower.state import AppState
from ledgerfed.tasks.network.clients.round_config import MemberConfig, with_keys
from ledgerfed.tasks.network.clients.worker import WorkerClient
from ledgerfed.tasks.network.files import APP_STATE
from ledgerfed.tasks.network.gossip import Gossiping
from ledgerfed.tasks.network.learner import NodeNetwork
from ledgerfed.tasks.network.metrics import MetricsLog


@dataclass(frozen=True, slots=True, eq=False)
class OwnApp:
    """A member's app, whose model fits the federation's."""

    hosted: HostedApp
    survey: Survey
    learner: AppLearner

    @classmethod
    def checked(
        cls,
        server: WorkerClient,
        trainer: WorkerClient,
        home: Path,
        config: MemberConfig,
        basis: NetworkBasis,
    ) -> OwnApp:
        """Return the app with the state that `home` has; FitError: it is refused, or has another model."""
        if basis.public is not None:
            raise FitError(NO_DISTILLATION)
        member = AppMember(config=config, state=AppState(home / APP_STATE))
        hosted = HostedApp(server, trainer, [member], FEWEST_MEMBERS)
        survey = hosted.survey()
        learner = AppLearner(hosted, member, survey, basis)
        learner.check()
        return cls(hosted, survey, learner)

    def notes(self, in_force: NetworkPlan, members: int) -> Iterator[str]:
        """Yield what applies of the app, and where it differs from the plan of so many members."""
        yield from about_client(self.survey)
        yield from differences_from(self.survey, in_force, members)


class AppNetwork(NodeNetwork):
    """The `NodeTask` of a member with an app: it tells the app the plan in force, and the finish."""

    def __init__(self, node: NodeContext, app: OwnApp, metrics: MetricsLog, rest: Callable[[], None]) -> None:
        super().__init__(node, Gossiping(node, app.learner), app.learner, metrics, self._finish_app)
        self._app, self._end_workers = app, rest
        self._ending: tuple[bytes, Future[None]] | None = None
        self._said: set[str] = set()
        (member,) = app.hosted.members
        plan = NetworkPlan.of(node.chain.config)
        member.index = node.index
        member.config = with_keys(member.config, above=proximal_in_force(app.survey, plan))
        self._follow_plan()
        self._first_notes = [*app.notes(plan, app.hosted.nodes)]

    def follow(self) -> None:
        self._follow_plan()
        super().follow()
        for line in (*self._first_notes, *self._app.hosted.notes):
            if line not in self._said:
                self._said.add(line)
                self._node.reporter.report("note", line)

    def has_more_to_tell(self) -> bool:
        """Return whether the ServerApp is still ending, or anything is still to be reported."""
        is_ending = self._ending is not None and not self._ending[1].done()
        return is_ending or not self._said >= self._app.hosted.notes.keys() or super().has_more_to_tell()

    def _follow_plan(self) -> None:
        chain, hosted = self._node.chain, self._app.hosted
        hosted.rounds = 0 if chain.config.training is None else chain.config.training.rounds
        hosted.nodes = max(1, sum(member != VACANT for member in chain.view.members))

    def _finish_app(self) -> None:
        """Let the ServerApp run to its end, where it may save the model; then end the workers."""
        last = self._node.chain.view.model
        if self._ending is None or self._ending[0] != last:
            self._ending = last, self._node.work.start(self._end_server)
        elif self._ending[1].done():
            self._ending[1].result()
            self._end_workers()

    def _end_server(self) -> None:
        try:
            self._app.hosted.finish()
        except FitError as error:
            self.metrics.note(str(error))
