"""A node that is given rows or a `bench` in place of a task, and a program's own ports and tasks.

Every node imports this module, so forecasting is imported only when a released call needs it.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import wraps
from typing import TYPE_CHECKING, Any

from ledgerfed.compat.notes import warn
from ledgerfed.compat.python.calls import amends, besides
from ledgerfed.compat.python.node_context import keep_context
from ledgerfed.consensus import RoundInput
from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.federation_file import FederationFile, Validators
from ledgerfed.node.rounds.agent import NodeAgent
from ledgerfed.node.rounds.archive import Archive
from ledgerfed.node.rounds.context import NodeContext, Ports
from ledgerfed.node.rounds.reporting import Progress
from ledgerfed.node.rounds.task import NodeTask, TaskMaker
from ledgerfed.node.training.task import RoundStart
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.replay import FederationState
from ledgerfed.released import keep_released

if TYPE_CHECKING:
    from ledgerfed.data.series.arrays import Floats
    from ledgerfed.tasks.forecast.families import Family
    from ledgerfed.tasks.forecast.model.training.local import LocalModel, PreparedSeries, Reading
    from ledgerfed.tasks.forecast.model.training.update import UpdateMaker


class _Port:
    """A program's own port, with what nodes have come to ask of a port since the release."""

    def __init__(self, port: object) -> None:
        self._port = port

    def __getattr__(self, name: str) -> Any:
        return getattr(self._port, name)


class _Broadcasting(_Port):
    has_released_member = True


class _Transport(_Broadcasting):
    has_twin = False

    def __init__(self, port: object, members: Callable[[], int]) -> None:
        super().__init__(port)
        self._members = members

    def has_unread(self, _sender: int, _receiver: int) -> bool:
        return False

    def send(self, topic: str, sender: int, _receiver: int, data: bytes) -> None:
        self.publish(topic, sender, data)

    def request_all(self, protocol: str, data: bytes, sender: int) -> Iterator[tuple[int, bytes]]:
        for peer in (peer for peer in range(self._members()) if peer != sender):
            with suppress(LedgerFedError):  # a peer that does not answer is left out, as in every transport
                if answer := self.request(peer, protocol, data, sender):
                    yield peer, answer


class _Journal(_Port):
    def restored(self, _round_number: int) -> None:
        """Return None: only the store's journal is restored from backups."""


def _completed(ports: Ports, members: Callable[[], int]) -> Ports:
    added: dict[str, Any] = {}
    if not hasattr(ports.transport, "request_all"):
        added["transport"] = _Transport(ports.transport, members)
    elif not hasattr(ports.transport, "has_released_member"):
        added["transport"] = _Broadcasting(ports.transport)
    if not hasattr(ports.journal, "restored"):
        added["journal"] = _Journal(ports.journal)
    return replace(ports, **added)


class _ReleasedTask(NodeTask):
    """A program's own task, which has the methods of the released protocol and no base class."""

    def __init__(self, task: Any) -> None:
        self._task = task

    def update(self, start: RoundStart) -> Any:
        return self._task.update(start)

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> Any:
        return self._task.scores(index, given, held)

    def news(self) -> Any:
        return self._task.news()

    def without_news(self) -> Any:
        return self._task.without_news()

    def renew(self) -> None:
        self._task.renew()

    def may_send(self) -> Any:
        return self._task.may_send()

    def may_score(self) -> Any:
        return self._task.may_score()

    def is_finished(self) -> Any:
        return self._task.is_finished()

    def close(self) -> None:
        if hasattr(self._task, "close"):
            self._task.close()


def _taking_released_tasks(today: Callable[..., None]) -> Callable[..., None]:
    """Return the agent's constructor, for a task of any class."""

    @wraps(today)
    def init(
        self: NodeAgent,
        config: FederationConfig,
        index: int,
        ports: Ports,
        task: Any,
        *args: Any,
        **named: Any,
    ) -> None:
        def make(node: NodeContext) -> NodeTask:
            made = task(node)
            return made if isinstance(made, NodeTask) else _ReleasedTask(made)

        today(self, config, index, ports, make, *args, **named)

    return init


_init = _taking_released_tasks(NodeAgent.__init__)


def _forecast_task(rows: Callable[[], Reading], make_update: UpdateMaker | None, **options: Any) -> TaskMaker:
    from ledgerfed.tasks.forecast.learner import forecast_task
    from ledgerfed.tasks.forecast.model.training.update import honest_update

    return forecast_task(rows, make_update=make_update or honest_update, **options)


def _has_rows(*args: Any, **named: Any) -> bool:
    """Return whether a call has a family where today's has the block of the deployment."""
    return "family" in named or (len(args) > 5 and not hasattr(args[5], "__index__"))


def _has_bench(*args: Any, **named: Any) -> bool:
    return "bench" in named or (len(args) > 4 and not callable(args[4]))


@besides(_init, "NodeAgent(rows, family)", "task=tasks.forecast.learner.forecast_task(rows)", _has_rows)
def _init_with_rows(
    self: NodeAgent,
    config: FederationConfig,
    index: int,
    ports: Ports,
    rows: Callable[[], Reading],
    family: Family | None,
    deployed_in: int,
    make_update: UpdateMaker | None = None,
    on_progress: Callable[[Progress], None] = lambda _: None,
    news_rows: int = 1,
    named: Collection[Validators] = (),
    statement: Callable[[], bytes] = lambda: b"",
    horizon: int = 1,
) -> None:
    task = _forecast_task(rows, make_update, family=family, horizon=horizon, news_rows=news_rows)
    _init(self, config, index, ports, task, deployed_in, on_progress, named=named, statement=statement)


@amends(NodeAgent)
class _Agent:
    @besides(
        _init_with_rows,
        "NodeAgent(bench)",
        "task=tasks.forecast.learner.forecast_task(lambda: Reading((bench,)), news_rows=0)",
        _has_bench,
    )
    def __init__(
        self: Any,
        config: FederationConfig,
        index: int,
        ports: Ports,
        bench: PreparedSeries,
        family: Family,
        deployed_in: int,
        make_update: UpdateMaker | None = None,
        on_progress: Callable[[Progress], None] = lambda _: None,
    ) -> None:
        from ledgerfed.tasks.forecast.model.training.local import Reading

        reading = Reading((bench,))
        # A bench never gets new rows, and its node took part in every round.
        task = _forecast_task(lambda: reading, make_update, family=family, news_rows=0)
        ports = _completed(ports, lambda: len(self.view.members))
        _init(self, config, index, ports, task, deployed_in, on_progress)

    @classmethod
    def for_task(
        cls: Any,
        config: FederationConfig,
        index: int,
        ports: Ports,
        task: TaskMaker,
        deployed_in: int,
        on_progress: Callable[[Progress], None] = lambda _: None,
        named: Collection[Validators] = (),
        statement: Callable[[], bytes] = lambda: b"",
    ) -> Any:
        """The released name of the constructor; as then, that of a subclass is not run."""
        warn("NodeAgent.for_task", "NodeAgent with the same arguments")
        agent = cls.__new__(cls)
        _init(agent, config, index, ports, task, deployed_in, on_progress, named=named, statement=statement)
        return agent

    def local_model(self: Any) -> LocalModel:
        """Return the model that the node has fitted to its first series; FitError: there is none."""
        from ledgerfed.tasks.forecast.learner import first_fit

        return first_fit(self)[1]

    def personal_model(self: Any) -> Floats:
        """Return the coefficients of the node's first series with the global model as prior, float64 [d]."""
        from ledgerfed.tasks.forecast.learner import first_fit
        from ledgerfed.tasks.forecast.model.personalisation import personalise

        prepared, local = first_fit(self)
        return personalise(prepared, local, self.base_model())


@amends(Archive)
class _Archive:
    def drift_declared(self: Any, view: FederationState) -> bool:
        """Return whether the last certified round declared a drift of the federation."""
        return bool(view.certified and self.manifest(view.certified[-1].manifest).drift.declared)


@amends(FederationFile)
class _File:
    @property
    def genesis(self: Any) -> Any:
        """The released name of `genesis_transcript`."""
        warn("FederationFile.genesis", "genesis_transcript")
        return self.genesis_transcript


keep_context()
keep_released(__name__)
