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

from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import numpy as np

from ledgerfed.data.regression import Basis
from ledgerfed.data.series import Panel
from ledgerfed.display.notes import decisive
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.simulation.absences import absences
from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.node.simulation.loop import NAME, Until, announcing, play_task, seats_among
from ledgerfed.node.simulation.record import PlayedRounds
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.simulation.workspace import require_empty
from ledgerfed.node.training.task import RoundStart
from ledgerfed.protocol.configuration import SAMPLES_PER_COLUMN, FederationConfig
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.protocol.small_federation import caveats
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.model.cold_start import fewest_values
from ledgerfed.tasks.forecast.model.named_fit import fit_or_select, selected_for_update, unselected
from ledgerfed.tasks.forecast.model.parallel import each, one_thread
from ledgerfed.tasks.forecast.model.selection import AUTO, cause_of, named_family
from ledgerfed.tasks.forecast.model.training.local import (
    LocalModel,
    PreparedSeries,
    own_family,
    prepare,
    windows,
)
from ledgerfed.tasks.forecast.model.training.task import ForecastTask
from ledgerfed.tasks.forecast.model.training.update import UpdateMaker, honest_update
from ledgerfed.tasks.forecast.simulation.played import Played
from ledgerfed.tasks.forecast.simulation.secure_rounds import ALL_BATCHES, secure_configuration, sum_tasks
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan

_Fit = tuple[PreparedSeries, LocalModel]


@dataclass(frozen=True, slots=True, eq=False)
class _ReportingTask(ForecastTask):
    """A member that says when it has sent."""

    on_sent: Callable[[], None] = lambda: None

    def update(self, start: RoundStart) -> Update:
        try:
            return ForecastTask.update(self, start)
        finally:
            self.on_sent()


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class _Trainer:
    """A member that can train: its `panels` as far as it sees them, their `fits`, and its `attack`."""

    name: str
    panels: Sequence[Panel]
    fits: Sequence[_Fit]
    attack: UpdateMaker | None

    def task(self, on_progress: Callable[[str], None]) -> _ReportingTask:
        on_sent = partial(on_progress, f"{self.name} sends its update")
        return _ReportingTask(self.fits, self.attack or honest_update, on_sent)


def play(
    panels: Sequence[Panel],
    basis: Basis,
    ahead: int,
    training: TrainingPlan,
    on_progress: Callable[[str], None] = lambda _: None,
    *,
    workspace: Path | None = None,
    executor: Executor | None = None,
) -> Played:
    """Return the shared model after the rounds of `training` on all but the last `ahead` rows of the panels.

    If fewer members can train than a round needs, there are no rounds and no shared model.
    Args:
        on_progress: is called for each series that is fitted, each update, and each round: `steps_of` counts.
        workspace: a new directory. The rounds run on a chain in it, and it can be served and audited.
        executor: fits the series.
    Raises:
        InvalidValueError: no panel has enough rows for any forecast, or too few members for a chain.
        ConfigurationError: the workspace is not empty.
    """
    if workspace is not None:
        require_empty(workspace)
    is_secure = training.privacy != OPEN and training.rounds > 0

    # 1. Fit the model that makes each series' update. Only open updates need more than exact statistics.
    exact = set(range(len(panels)))
    on_exact: tuple[str, ...] = ()
    if training.rounds and not is_secure:
        exact, on_exact = _exact(panels, ahead, training)
    named = [
        (panel, own_family(basis).name if index in exact else training.family_of(panel.name))
        for index, panel in enumerate(panels)
    ]
    fits, on_fits = _who_trains(named, basis, ahead, training.horizon, on_progress, executor)

    # 2. Seat the members, first those with a series that can train.
    trainers: list[_Trainer] = []
    others: list[str] = []
    members = training.by_member(panels)
    for place, (member, series) in enumerate(members.items()):
        if fitted := [index for index in series if index in fits]:
            trainer = _Trainer(
                name=member,
                panels=[panels[index].head(len(panels[index]) - ahead) for index in fitted],
                fits=[fits[index] for index in fitted],
                attack=training.attacks.get(place),
            )
            trainers.append(trainer)
        else:
            others.append(member)
    names = tuple(trainer.name for trainer in trainers)
    seats = seats_among(len(members), len(trainers))
    config = configuration(NAME, basis, seats)
    seated = [*names, *others][:seats]
    is_possible = len(trainers) >= config.min_updates
    if workspace is not None and not is_possible:
        raise InvalidValueError(
            f"only {len(trainers)} of {len(members)} members have enough rows for a model of their own; a "
            f"federation on a ledger needs {config.min_updates}"
        )

    # 3. Play the rounds.
    tasks = [trainer.task(on_progress) for trainer in trainers]
    run: TaskRun | SumRun
    with one_thread():
        if is_secure and is_possible:
            run = _sum_run(config, basis, trainers, batches=training.rounds, seats=seats)
            until = ALL_BATCHES
        else:
            run = _open_run(config, tasks, seats)
            until = Until(rounds=training.rounds if is_possible else 0)
        check = partial(_require_a_sum, run.config, seated)
        record = play_task(
            run, until, announcing(on_progress), workspace=workspace, names=seated, check_rehearsal=check
        )

    # 4. Note who was left out or skipped a round.
    sat_out = tuple(one for one in record.sat_out if one.index < len(names))  # the others are silent seats
    left_out = (one for task in tasks for one in task.left_out)
    notes = (*on_fits, *on_exact, *absences(names, sat_out, left_out))
    notes += caveats(run.config) if is_possible else ()
    return Played(
        training=training,
        names=names,
        panels=tuple(panels[index] for index in fits),
        ahead=ahead,
        basis=basis,
        model=record.model,
        decided=record.decided,
        given_up=_given_up(record, on_chain=workspace is not None, is_secure=is_secure),
        notes=notes if training.rounds else (),
        sat_out=sat_out,
        models=record.models,
        payload_sizes=record.payload_sizes,
    )


def _open_run(config: FederationConfig, tasks: Sequence[_ReportingTask], seats: int) -> TaskRun:
    """Return the run of these members; the seats that they do not fill stay silent."""
    silent = range(len(tasks), seats)
    return TaskRun(config, [*tasks, *(_ReportingTask([]) for _ in silent)], silent=silent)


def _sum_run(
    config: FederationConfig, basis: Basis, trainers: Sequence[_Trainer], *, batches: int, seats: int
) -> SumRun:
    """Return the run of these members with secure sums; the seats that they do not fill have no batch."""
    panels = [trainer.panels for trainer in trainers]
    secure = secure_configuration(config, basis, [panel for held in panels for panel in held], batches)
    attacks = {index: one.attack for index, one in enumerate(trainers) if one.attack is not None}
    panels += [()] * (seats - len(trainers))
    return SumRun(secure, sum_tasks(panels, attacks))


def _require_a_sum(config: FederationConfig, names: Sequence[str], rehearsal: PlayedRounds) -> None:
    """Refuse a workspace that would hold no round, and so nothing to serve or audit."""
    if not rehearsal.decided:
        first = rehearsal.sat_out[0]
        raise InvalidValueError(
            f"secure aggregation needs {config.min_updates} members with a batch, and {names[first.index]!r} "
            f'has none: {first.why}. Leave out the workspace for local forecasts, or give privacy="open"'
        )


def _given_up(record: PlayedRounds, *, on_chain: bool, is_secure: bool) -> tuple[str, ...]:
    if on_chain:
        return tuple(f"round {number} was not certified" for number in record.aborted)
    if is_secure:  # a sum for which too few have a batch is no round: nodes would not have opened it
        return ()
    return tuple(record.aborted.values())


def _exact(panels: Sequence[Panel], ahead: int, training: TrainingPlan) -> tuple[set[int], tuple[str, ...]]:
    """Return the series that send exact statistics as their member has too many, and a note."""
    exact: set[int] = set()
    notes: list[str] = []
    for member, series in training.by_member(panels).items():
        selecting = [index for index in series if training.family_of(panels[index].name) == AUTO]
        selected = selected_for_update([len(panels[index]) - ahead for index in selecting])
        if selected < len(selecting):
            exact.update(selecting[selected:])
            notes.append(f"{member}: {unselected(selected, len(selecting))}")
    if len(notes) > 1:
        return exact, (f"{notes[0]}; likewise other members",)
    return exact, tuple(notes)


def steps_of(series: int, members: int, rounds: int) -> int:
    """Return how often `play` reports progress at most."""
    return series + rounds * (members + 1)


def _who_trains(
    named: Sequence[tuple[Panel, str]],
    basis: Basis,
    ahead: int,
    horizon: int,
    on_progress: Callable[[str], None],
    executor: Executor | None,
) -> tuple[dict[int, _Fit], tuple[str, ...]]:
    """Return the prepared rows and own model of each panel with enough rows, by its position, and the notes.

    Raises:
        InvalidValueError: none has enough for any forecast.
    """
    able: dict[int, _Fit] = {}
    notes: list[str] = []
    panels = [panel for panel, _ in named]
    work = partial(_fit, basis=basis, ahead=ahead, horizon=horizon)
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


def _fit(named: tuple[Panel, str], basis: Basis, ahead: int, horizon: int) -> tuple[_Fit | None, str]:
    """Return a series' rows and the model that makes its update, if it has one, and a note or nothing."""
    panel, family = named
    least = SAMPLES_PER_COLUMN * basis.width
    try:
        prepared = prepare(panel, windows(panel, basis, ahead), basis)
        if (rows := int(prepared.train.rows.sum())) >= least:  # gate V5 refuses an update of fewer rows
            local, note = fit_or_select(prepared, named_family(family), horizon)
            return (prepared, local), note
        cause = f"it has {rows} rows to train on, and an update needs {least}"
    except Exception as error:  # noqa: BLE001  the others train without it, and the note has the cause
        values = _known_values(panel, ahead)
        young = f"it has {values} values, and an update needs more than {basis.reach + least}"
        cause = young if values < basis.reach + least else cause_of(error)
    return None, decisive(f"{panel.name!r} is left out of training: {cause}", "left out of training")
