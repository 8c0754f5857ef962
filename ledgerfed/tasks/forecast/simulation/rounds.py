"""Trains a federation on the given panels, in memory or on a chain.

Rules:
- a member has one series or several, and sends the sum of their updates, as a deployed node does;
- a series with too few rows for a model of its own, or whose fit fails, is left out with a note; so is a
  member that has no other. As on real nodes, three members certify rounds beside a fourth that cannot train
  yet;
- a series that its member's named family does not fit gets the selected one, with a note;
- with secure sums the same series take part, and send exact statistics
  (`tasks.forecast.simulation.secure_rounds`).
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from time import time
from typing import Final

import numpy as np

from ledgerfed.consensus import RoundInput
from ledgerfed.errors import ConfigurationError, InvalidValueError, RoundAbortedError
from ledgerfed.exchange import Basis
from ledgerfed.forecasting.cold_start import fewest_values
from ledgerfed.forecasting.named_fit import fit_or_select, selected_for_update, unselected
from ledgerfed.forecasting.parallel import each, one_thread
from ledgerfed.forecasting.selection import AUTO, cause_of, named_family
from ledgerfed.forecasting.training.local import LocalModel, PreparedSeries, own_family, prepare, windows
from ledgerfed.forecasting.training.task import ForecastTask
from ledgerfed.forecasting.training.update import UpdateMaker, honest_update
from ledgerfed.membership.settings import FEWEST_MEMBERS
from ledgerfed.protocol.configuration import SAMPLES_PER_COLUMN, FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.protocol.score import ScoreVector
from ledgerfed.series import Panel
from ledgerfed.simulation.absences import absences
from ledgerfed.simulation.dry_run import TaskRun
from ledgerfed.simulation.sum_run import SumRun
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.simulation.played import Played as Played
from ledgerfed.tasks.forecast.simulation.secure_rounds import all_sums, secure_configuration, sum_tasks
from ledgerfed.training.sum_task import SumTask
from ledgerfed.training.task import RoundStart, SatOut

NAME: Final = "simulation"
_Fit = tuple[PreparedSeries, LocalModel]


@dataclass(frozen=True, slots=True)
class _Decided:
    """What came of the rounds; the fields are those of `Played`."""

    model: GlobalModel
    decided: tuple[Manifest, ...]
    given_up: tuple[str, ...]
    sat_out: tuple[SatOut, ...]
    models: tuple[GlobalModel, ...] = ()
    payload_sizes: tuple[Mapping[int, int], ...] = ()


@dataclass(frozen=True, slots=True, eq=False)
class _Task(ForecastTask):
    """A member that says when it has sent."""

    on_sent: Callable[[], None] = lambda: None

    def update(self, start: RoundStart) -> Update:
        try:
            return ForecastTask.update(self, start)
        finally:
            self.on_sent()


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
    families: Mapping[str, str] | None = None,
    steps: int = 1,
    privacy: str = OPEN,
) -> Played:
    """Return the shared model after `rounds` rounds on all but the last `ahead` rows of the panels.

    With fewer than four members, or fewer than three that can train, there are no rounds and no shared model.
    Args:
        attacks: by the member's position, in the order in which `owners` first names them.
        on_progress: is called for each series that is fitted, each update, and each round: `steps_of` counts.
        workspace: a new directory. The rounds run on a chain in it, and it can be served and audited.
        owners: the member of each panel; by default each panel is one.
        executor: fits the series.
        families: the family that makes a series' update, by its name; by default AUTO.
        steps: the horizon for which AUTO selects.
        privacy: with secure sums, `rounds` is the most batches that a history is cut into.
    Raises:
        InvalidValueError: no panel has enough rows for any forecast, or too few members for a chain.
        ConfigurationError: the workspace is not empty.
    """
    if workspace is not None and workspace.exists() and any(workspace.iterdir()):
        raise ConfigurationError(f"{workspace} is not empty; choose another directory")
    families = families or {}
    keys: Sequence[object] = range(len(panels)) if owners is None else owners
    secure, everything = privacy != OPEN and rounds > 0, (set(range(len(panels))), ())
    exact, said = _exact(panels, keys, families, ahead) if rounds and not secure else everything
    named = [
        (panel, own_family(basis).name if index in exact else families.get(panel.name, AUTO))
        for index, panel in enumerate(panels)
    ]
    fits, notes = _who_trains(named, basis, ahead, steps, on_progress, executor)
    notes += said
    places = {key: place for place, key in enumerate(dict.fromkeys(keys))}
    held: dict[int, list[int]] = {}
    for index in sorted(fits, key=lambda index: places[keys[index]]):
        held.setdefault(places[keys[index]], []).append(index)
    everybody = [panel.name for panel in panels] if owners is None else [*dict.fromkeys(owners)]
    names = tuple(everybody[place] for place in held)
    tasks = [
        _Task(
            [fits[index] for index in own],
            attacks.get(place, honest_update),
            partial(on_progress, f"{everybody[place]} sends its update"),
        )
        for place, own in held.items()
    ]
    config = configuration(NAME, basis, max(len(held), FEWEST_MEMBERS))
    possible = len(places) >= FEWEST_MEMBERS and len(held) >= config.min_updates
    if workspace is not None and not possible:
        raise InvalidValueError(
            f"only {len(held)} of {len(places)} members have enough rows for a model of their own; a "
            f"federation on a ledger needs {config.min_updates} of at least {FEWEST_MEMBERS}"
        )
    seated = [*names, *(name for place, name in enumerate(everybody) if place not in held)]
    empty = FEWEST_MEMBERS - len(tasks)
    with one_thread():
        if secure and possible:
            seen = [[panels[i].head(len(panels[i]) - ahead) for i in own] for own in held.values()]
            config = secure_configuration(config, basis, [panel for own in seen for panel in own], rounds)
            hostile = {index: attacks[place] for index, place in enumerate(held) if place in attacks}
            members = sum_tasks([*seen, *[()] * empty], hostile)
            decided = _by_sums(workspace, config, seated, members, on_progress)
        elif workspace is None:
            decided = _in_memory(_Run(config, tasks), rounds * possible, on_progress)
        else:
            decided = _on_ledger(
                workspace, config, seated, [*tasks, *[_Task([])] * empty], rounds, on_progress
            )
    trained_on = tuple(panels[index] for index in fits)
    sat_out = tuple(one for one in decided.sat_out if one.index < len(names))  # the others are silent seats
    notes += tuple(absences(names, sat_out, (one for task in tasks for one in task.left_out)))
    return Played(
        *(names, trained_on, ahead, basis, decided.model, decided.decided, decided.given_up),
        *(families, notes if rounds else (), sat_out, decided.models, decided.payload_sizes),
    )


def _exact(
    panels: Sequence[Panel], keys: Sequence[object], families: Mapping[str, str], ahead: int
) -> tuple[set[int], tuple[str, ...]]:
    """Return the series that send exact statistics as their member has too many, and a note."""
    members: dict[object, list[int]] = {}
    for index, (key, panel) in enumerate(zip(keys, panels, strict=True)):
        if families.get(panel.name, AUTO) == AUTO:
            members.setdefault(key, []).append(index)
    exact, notes = set[int](), list[str]()
    for key, own in members.items():
        if (selected := selected_for_update([len(panels[index]) - ahead for index in own])) < len(own):
            exact.update(own[selected:])
            notes.append(f"{key}: {unselected(selected, len(own))}")
    return exact, tuple(note + "; likewise other members" * (len(notes) > 1) for note in notes[:1])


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
    made = tuple(run.models[1:]), tuple(run.payload_sizes)
    return _Decided(run.models[-1], tuple(decided), tuple(given_up), tuple(run.sat_out), *made)


def _by_sums(
    workspace: Path | None,
    config: FederationConfig,
    names: Sequence[str],
    tasks: Sequence[SumTask],
    on_progress: Callable[[str], None],
) -> _Decided:
    """Open all sums in memory, which tells how many there are, and then on a chain if there is one."""
    run, decided = SumRun(config, tasks), list[Manifest]()
    for outcome in all_sums(run):
        decided.append(outcome.manifest())
        on_progress(f"round {run.round} is over")
    if workspace is None:
        return _Decided(run.models[-1], tuple(decided), (), tuple(run.sat_out), tuple(run.models[1:]))
    if not decided:
        why = f"{names[run.sat_out[0].index]!r} has none: {run.sat_out[0].why}"
        raise InvalidValueError(f"a secure sum needs {config.min_updates} members with a batch, and {why}")
    found = _on_ledger(workspace, config, names, tasks, len(decided), on_progress)
    return replace(found, sat_out=tuple(run.sat_out))


def _on_ledger(
    workspace: Path,
    config: FederationConfig,
    names: Sequence[str],
    tasks: Sequence[_Task | SumTask],
    rounds: int,
    on_progress: Callable[[str], None],
) -> _Decided:
    """Run the rounds on a chain; members without series fill its seats, and stay silent."""
    from ledgerfed.ledger.keys import demo_key
    from ledgerfed.node import Progress
    from ledgerfed.runtime.chain.devnet import own_chain
    from ledgerfed.simulation.federation import TaskMember, simulated_tasks

    steps: list[Progress] = []
    members = [
        TaskMember(names[place], task, demo_key(0, place), silent=isinstance(task, _Task) and not task.fits)
        for place, task in enumerate(tasks)
    ]
    with (
        own_chain(workspace, clock=lambda: int(time())) as url,
        simulated_tasks(workspace, url, config, members, steps.append) as federation,
    ):
        for number in range(1, rounds + 1):
            federation.run(number)
            on_progress(f"round {number} is over")
        first = federation.agents[0]
        model, decided = first.base_model(), first.manifests()
    certified = {manifest.round for manifest in decided}
    missing = (number for number in range(1, rounds + 1) if number not in certified)
    sat_out = tuple(SatOut(one.round, one.index, one.detail) for one in steps if one.step == "sit out")
    return _Decided(model, decided, tuple(f"round {number} was not certified" for number in missing), sat_out)


def _who_trains(
    named: Sequence[tuple[Panel, str]],
    basis: Basis,
    ahead: int,
    steps: int,
    on_progress: Callable[[str], None],
    executor: Executor | None,
) -> tuple[dict[int, _Fit], tuple[str, ...]]:
    """Return the prepared rows and own model of each panel with enough rows, by its position, and the notes.

    Raises:
        InvalidValueError: none has enough for any forecast.
    """
    able, notes, panels = dict[int, _Fit](), list[str](), [panel for panel, _ in named]
    work = partial(_fit, basis=basis, ahead=ahead, steps=steps)
    for index, (fit, note) in enumerate(each(work, named, executor)):
        if fit is not None:
            able[index] = fit
        notes.append(note)
        on_progress(f"fitting {panels[index].name}")
    most = max(_known_values(panel, ahead) for panel in panels)
    if not able and most < (fewest := fewest_values(panels[0].frequency)):
        raise InvalidValueError(
            f"a series needs {fewest} values to be forecast, and none has more than {most}"
        )
    return able, tuple(filter(None, notes))


def _known_values(panel: Panel, ahead: int) -> int:
    return int((~np.isnan(panel.target[: max(0, len(panel) - ahead)])).sum())


def _fit(named: tuple[Panel, str], basis: Basis, ahead: int, steps: int) -> tuple[_Fit | None, str]:
    """Return a series' rows and the model that makes its update, if it has one, and a note or nothing."""
    (panel, family), least = named, SAMPLES_PER_COLUMN * basis.width
    try:
        prepared = prepare(panel, windows(panel, basis, ahead), basis)
        if (rows := int(prepared.train.rows.sum())) >= least:  # gate V5 refuses an update of fewer rows
            local, note = fit_or_select(prepared, named_family(family), steps)
            return (prepared, local), note
        cause = f"it has {rows} rows to train on, and an update needs {least}"
    except Exception as error:  # noqa: BLE001  the others train without it, and the note has the cause
        values = _known_values(panel, ahead)
        young = f"it has {values} values, and an update needs more than {basis.reach + least}"
        cause = young if values < basis.reach + least else cause_of(error)
    return None, f"{panel.name!r} is left out of training: {cause}"
