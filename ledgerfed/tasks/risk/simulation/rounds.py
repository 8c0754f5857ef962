"""Runs a risk federation's rounds until the fit converges, in memory or on a chain."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from time import time
from typing import TYPE_CHECKING, Final

from ledgerfed.errors import ConfigurationError, FitError, RoundAbortedError
from ledgerfed.node.reporting import Progress
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.newton import Fit
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.risk.task import MOST_ROUNDS
from ledgerfed.simulation.dry_run import TaskRun
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.training.sum_task import SumTask
from ledgerfed.training.task import SatOut, Task

if TYPE_CHECKING:
    from ledgerfed.simulation.federation import SimulatedFederation, TaskMember
    from ledgerfed.tasks.network.simulation.nodes import NetworkMember

NAME: Final = "simulation"


@dataclass(frozen=True, slots=True)
class Given:
    """So many `cases` that a member gave to a secure sum, and their `weight` in cases; None with noise.

    The model has `kept` a share of that sum, unless it was `for_units`.
    """

    cases: int
    weight: float | None = None
    kept: float = 1.0
    for_units: bool = False


@dataclass(frozen=True, slots=True, eq=False)
class RiskRounds:
    """The last certified `model` with its `fit`, the certified manifests, and why a round was aborted.

    `sat_out` says who sent no step, and why. Rounds in memory also keep each certified round's model, and the
    bytes of each round's updates by index. `given` is what each member put into secure sums.
    """

    model: GlobalModel
    fit: Fit
    decided: tuple[Manifest, ...]
    notes: tuple[str, ...]
    sat_out: tuple[SatOut, ...] = ()
    models: tuple[GlobalModel, ...] = ()
    payload_sizes: tuple[Mapping[int, int], ...] = ()
    given: Mapping[int, Sequence[Given]] = field(default_factory=dict)


def play_risk(
    basis: RiskBasis,
    tasks: Mapping[str, Task],
    on_progress: Callable[[str], None],
    workspace: Path | None = None,
) -> RiskRounds:
    """Return the result of the rounds among members by name; with a `workspace`, on a chain in it.

    Raises:
        FitError: no round is certified.
        ConfigurationError: the workspace is not empty.
    """
    config = risk_configuration(NAME, basis, len(tasks))
    if workspace is not None:
        return _by_nodes(workspace, config, tasks, on_progress)
    run = TaskRun(config, [*tasks.values()])

    def play(_number: int) -> Manifest | str:
        outcome = run.play()
        return str(outcome) if isinstance(outcome, RoundAbortedError) else outcome.manifest()

    found = _until_converged(play, lambda: run.models[-1], on_progress)
    return replace(
        found,
        sat_out=tuple(run.sat_out),
        models=tuple(run.models[1:]),
        payload_sizes=tuple(run.payload_sizes),
    )


def _until_converged(
    play: Callable[[int], Manifest | str],
    model: Callable[[], GlobalModel],
    on_progress: Callable[[str], None],
) -> RiskRounds:
    """Play rounds; `play` returns a round's manifest, or why it was aborted."""
    decided, notes = list[Manifest](), list[str]()
    for number in range(1, MOST_ROUNDS + 1):
        found = play(number)
        on_progress(f"round {number} is over")
        if isinstance(found, str):  # the same members would send the same again
            notes = [f"round {number} was not certified: {found}"]
            break
        decided.append(found)
        if found.fit is not None and found.fit.converged:
            break
    if not decided or decided[-1].fit is None:
        raise FitError(notes[0])
    return RiskRounds(model(), decided[-1].fit, tuple(decided), tuple(notes))


def on_ledger(
    workspace: Path,
    config: FederationConfig,
    tasks: Mapping[str, Task | SumTask],
    told: Callable[[Progress], None] = lambda _: None,
) -> AbstractContextManager[SimulatedFederation]:
    """Return `members_on_ledger` for tasks by their members' names."""
    from ledgerfed.ledger.keys import demo_key
    from ledgerfed.simulation.federation import TaskMember

    members = [TaskMember(name, task, demo_key(0, place)) for place, (name, task) in enumerate(tasks.items())]
    return members_on_ledger(workspace, config, members, told)


@contextmanager
def members_on_ledger(
    workspace: Path,
    config: FederationConfig,
    members: Sequence[TaskMember | NetworkMember],
    told: Callable[[Progress], None],
) -> Iterator[SimulatedFederation]:
    """Yield the members' nodes, on a chain in a workspace; ConfigurationError: it is not empty."""
    from ledgerfed.runtime.chain.devnet import own_chain
    from ledgerfed.simulation.federation import simulated_tasks

    if workspace.exists() and any(workspace.iterdir()):
        raise ConfigurationError(f"{workspace} is not empty; choose another directory")
    with (
        own_chain(workspace, clock=lambda: int(time())) as url,
        simulated_tasks(workspace, url, config, members, told) as federation,
    ):
        yield federation


def _by_nodes(
    workspace: Path, config: FederationConfig, tasks: Mapping[str, Task], on_progress: Callable[[str], None]
) -> RiskRounds:
    sat_out: list[SatOut] = []

    def told(progress: Progress) -> None:
        if progress.step == "sit out":
            sat_out.append(SatOut(progress.round, progress.index, progress.detail))

    with on_ledger(workspace, config, tasks, told) as federation:

        def play(number: int) -> Manifest | str:
            federation.run(number)
            certified = {manifest.round: manifest for manifest in federation.agents[0].manifests()}
            return certified.get(number, "too few updates were admitted")

        found = _until_converged(play, federation.agents[0].base_model, on_progress)
    return replace(found, sat_out=tuple(sat_out))
