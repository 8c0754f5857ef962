"""Trains a federation on the given panels, in memory or on a chain.

Rules:
- a member has one series or several, and sends the sum of their updates, as a deployed node does;
- a series with too few rows for a model of its own, or whose fit fails, is left out; so is a member that has
  no other. As on real nodes, three members certify rounds beside a fourth that cannot train yet.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Executor
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property, partial
from pathlib import Path
from time import time
from typing import Final

import numpy as np

from ledgerfed.consensus import RoundInput
from ledgerfed.errors import ConfigurationError, InvalidValueError, RoundAbortedError
from ledgerfed.exchange import Basis, model_to_theta
from ledgerfed.exchange.random_effects import add_up
from ledgerfed.forecasting.cold_start import fewest_values
from ledgerfed.forecasting.forecaster import Forecaster, trained
from ledgerfed.forecasting.parallel import each, one_thread
from ledgerfed.membership.defaults import configuration
from ledgerfed.membership.settings import FEWEST_MEMBERS
from ledgerfed.protocol.configuration import SAMPLES_PER_COLUMN, FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.score import ScoreVector
from ledgerfed.series import Panel
from ledgerfed.simulation.dry_run import TaskRun
from ledgerfed.training.forecast_task import ForecastTask
from ledgerfed.training.local import LocalModel, PreparedSeries, own_family, prepare_and_fit, windows
from ledgerfed.training.task import RoundStart
from ledgerfed.training.update import UpdateMaker, honest_update

NAME: Final = "simulation"
_Decided = tuple[GlobalModel, tuple[Manifest, ...], tuple[str, ...]]
"""The last certified model, the manifests of the certified rounds, and why others were aborted."""
_Fit = tuple[PreparedSeries, LocalModel]


@dataclass(frozen=True, eq=False)
class Played:
    """The result of simulated rounds.

    `model` is the last certified model, on the columns of `basis`. `names` are the members that took part, by
    registry index, and `panels` the series that were trained on, without their last `ahead` rows. `decided`
    are the manifests of the certified rounds; `given_up` has the reason for each aborted round.
    """

    names: tuple[str, ...]
    panels: tuple[Panel, ...]
    ahead: int
    basis: Basis
    model: GlobalModel
    decided: tuple[Manifest, ...]
    given_up: tuple[str, ...]

    @property
    def together(self) -> bool:
        """Whether any round was played."""
        return bool(self.decided or self.given_up)

    @cached_property
    def members(self) -> tuple[Forecaster, ...]:
        """The models of each of the `panels`."""
        return tuple(trained(panel, self.basis, self.ahead, self.model) for panel in self.panels)


@dataclass(frozen=True, slots=True, eq=False)
class _Task(ForecastTask):
    """A member that leaves out a series whose update does not fit a payload, and says when it has sent."""

    on_sent: Callable[[], None] = lambda: None

    def update(self, start: RoundStart) -> Update:
        updates = []
        for context in self.contexts(start):
            with suppress(InvalidValueError, ArithmeticError, np.linalg.LinAlgError):
                updates.append(self.make_update(context))
        self.on_sent()
        return add_up(updates, model_to_theta(start.base) if self.make_update is honest_update else None)


class _Run(TaskRun):
    """Rounds in which a seat without a task stays silent, as a node without rows to train on does."""

    def __init__(self, config: FederationConfig, tasks: Sequence[_Task]) -> None:
        super().__init__(config, [*tasks, *[_Task([])] * (FEWEST_MEMBERS - len(tasks))])
        self._speaking = len(tasks)

    def reveals(self, given: RoundInput) -> tuple[ScoreVector, ...]:
        held = frozenset(opening.index for opening in given.evidence.openings)
        seats = (index for index in self.config.committee if index < self._speaking)
        return tuple(ScoreVector(self.round, i, self.scores(i, given, held), self.salt(i)) for i in seats)


def play(
    panels: Sequence[Panel],
    basis: Basis,
    ahead: int,
    attacks: Mapping[int, UpdateMaker],
    rounds: int,
    on_progress: Callable[[str], None],
    workspace: Path | None = None,
    *,
    owners: Sequence[str] | None = None,
    executor: Executor | None = None,
) -> Played:
    """Return the shared model after `rounds` rounds on all but the last `ahead` rows of the panels.

    With fewer than four members, or fewer than three that can train, there are no rounds and no shared model.
    Args:
        attacks: by the member's position, in the order in which `owners` first names them.
        on_progress: is called for each series that is fitted, each update, and each round: `steps_of` counts.
        workspace: a new directory. The rounds run on a chain in it, and it can be served and audited.
        owners: the member of each panel; by default each panel is one.
        executor: fits the series.
    Raises:
        InvalidValueError: no panel has enough rows for any forecast, or fewer than four members for a chain.
        ConfigurationError: the workspace is not empty.
    """
    if workspace is not None and workspace.exists() and any(workspace.iterdir()):
        raise ConfigurationError(f"{workspace} is not empty; choose another directory")
    fits = _who_trains(panels, basis, ahead, on_progress, executor)
    keys: Sequence[object] = range(len(panels)) if owners is None else owners
    places = {key: place for place, key in enumerate(dict.fromkeys(keys))}
    held: dict[int, list[int]] = {}
    for index in sorted(fits, key=lambda index: places[keys[index]]):
        held.setdefault(places[keys[index]], []).append(index)
    names = tuple(panels[own[0]].name if owners is None else owners[own[0]] for own in held.values())
    members = [*zip(names, held.values(), (attacks.get(place, honest_update) for place in held), strict=True)]
    config = configuration(NAME, basis, max(len(held), FEWEST_MEMBERS))
    with one_thread():
        if workspace is not None:
            nodes = [(name, [panels[index] for index in own], maker) for name, own, maker in members]
            decided = _on_ledger(workspace, config, nodes, basis, ahead, rounds, on_progress)
        else:
            tasks = [
                _Task([fits[index] for index in own], maker, partial(on_progress, f"{name} sends its update"))
                for name, own, maker in members
            ]
            possible = len(places) >= FEWEST_MEMBERS and len(held) >= config.min_updates
            decided = _in_memory(_Run(config, tasks), rounds * possible, on_progress)
    return Played(names, tuple(panels[index] for index in fits), ahead, basis, *decided)


def steps_of(series: int, members: int, rounds: int) -> int:
    """Return how often `play` reports progress at most."""
    return series + rounds * (members + 1)


def _in_memory(run: TaskRun, rounds: int, on_progress: Callable[[str], None]) -> _Decided:
    decided, given_up = list[Manifest](), list[str]()
    for number in range(1, rounds + 1):
        outcome = run.play()
        if isinstance(outcome, RoundAbortedError):
            given_up.append(str(outcome))
        else:
            decided.append(outcome.manifest())
        on_progress(f"round {number} is over")
    return run.models[-1], tuple(decided), tuple(given_up)


def _on_ledger(
    workspace: Path,
    config: FederationConfig,
    nodes: Sequence[tuple[str, Sequence[Panel], UpdateMaker]],
    basis: Basis,
    ahead: int,
    rounds: int,
    on_progress: Callable[[str], None],
) -> _Decided:
    from ledgerfed.ledger.keys import demo_key
    from ledgerfed.runtime.devnet import own_chain
    from ledgerfed.simulation.federation import Member, simulated_nodes

    if len(nodes) < FEWEST_MEMBERS:
        raise InvalidValueError(
            f"only {len(nodes)} members have enough rows for a model of their own; a federation on a ledger "
            f"needs {FEWEST_MEMBERS}"
        )
    family, split = own_family(basis).name, partial(windows, basis=basis, ahead=ahead)
    members = tuple(
        Member(own[0], family, demo_key(0, place), maker, more=tuple(own[1:]), name=name)
        for place, (name, own, maker) in enumerate(nodes)
    )
    with (
        own_chain(workspace, clock=lambda: int(time())) as url,
        simulated_nodes(workspace, url, config, members, basis, split) as federation,
    ):
        for number in range(1, rounds + 1):
            federation.run(number)
            on_progress(f"round {number} is over")
        first = federation.agents[0]
        model, decided = first.base_model(), first.manifests()
    certified = {manifest.round for manifest in decided}
    missing = (number for number in range(1, rounds + 1) if number not in certified)
    return model, decided, tuple(f"round {number} was not certified" for number in missing)


def _who_trains(
    panels: Sequence[Panel],
    basis: Basis,
    ahead: int,
    on_progress: Callable[[str], None],
    executor: Executor | None,
) -> dict[int, _Fit]:
    """Return the prepared rows and own model of each panel with enough rows, by its position.

    Raises:
        InvalidValueError: none has enough for any forecast.
    """
    able: dict[int, _Fit] = {}
    for index, fit in enumerate(each(partial(_fit, basis=basis, ahead=ahead), panels, executor)):
        if fit is not None:
            able[index] = fit
        on_progress(f"fitting {panels[index].name}")
    most = max(int((~np.isnan(panel.target[: max(0, len(panel) - ahead)])).sum()) for panel in panels)
    if not able and most < (fewest := fewest_values(panels[0].frequency)):
        raise InvalidValueError(
            f"a series needs {fewest} values to be forecast, and none has more than {most}"
        )
    return able


def _fit(panel: Panel, basis: Basis, ahead: int) -> _Fit | None:
    try:
        prepared, local = prepare_and_fit(panel, basis, ahead)
    except Exception:  # noqa: BLE001  the others train without it, and the note on its forecast has the reason
        return None
    least = SAMPLES_PER_COLUMN * prepared.train.basis.width  # gate V5 refuses an update of fewer rows
    return (prepared, local) if prepared.train.rows.sum() >= least else None
