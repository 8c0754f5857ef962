"""The released drivers of single tasks' simulations, over today's one loop.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from pathlib import Path
from typing import TYPE_CHECKING

from ledgerfed.errors import RoundAbortedError
from ledgerfed.node.simulation.loop import Until, Watch, play_task
from ledgerfed.node.simulation.record import PlayedRound, PlayedRounds
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.sum_task import SumTask
from ledgerfed.node.training.task import Task
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Outcome
from ledgerfed.tasks.network.simulation.rounds import NetworkRun

if TYPE_CHECKING:
    from ledgerfed.node.rounds.reporting import Progress
    from ledgerfed.node.simulation.federation import SimulatedFederation
    from ledgerfed.tasks.network.clients.learner import Learner

NetworkRound = PlayedRound
NetworkRounds = PlayedRounds


def play_in_memory(run: NetworkRun, rounds: int, watch: Watch) -> PlayedRounds:
    """Return the result of so many rounds without a chain."""
    return play_task(run, Until(rounds=rounds), watch)


def play_on_ledger(
    workspace: Path,
    config: FederationConfig,
    learners: Mapping[str, Learner],
    genesis: Sequence[bytes],
    rounds: int,
    watch: Watch,
) -> PlayedRounds:
    """Return the result of so many rounds among nodes; ConfigurationError: the workspace is not empty."""
    run = NetworkRun(config, [*learners.values()], genesis)
    return play_task(run, Until(rounds=rounds), watch, workspace=workspace, names=[*learners])


def on_ledger(
    workspace: Path,
    config: FederationConfig,
    tasks: Mapping[str, Task | SumTask],
    told: Callable[[Progress], None] = lambda _: None,
) -> AbstractContextManager[SimulatedFederation]:
    """Return `members_on_ledger` for tasks by their members' names."""
    from ledgerfed.ledger.keys import demo_key
    from ledgerfed.node.simulation.chain_run import members_on_ledger
    from ledgerfed.node.simulation.federation import TaskMember

    members = [TaskMember(name, task, demo_key(0, place)) for place, (name, task) in enumerate(tasks.items())]
    return members_on_ledger(workspace, config, members, told)


def all_sums(run: SumRun) -> Iterator[Outcome]:
    """Yield the outcome of each sum, of which today's record keeps only the manifest."""
    while not run.round or run.is_due():
        outcome = run.play()
        if isinstance(outcome, RoundAbortedError):
            return
        yield outcome
