"""Trains the Transformer on the given panels, in memory, by the functions that nodes use.

A member whose rows are too few is left out with a note, and still forecasts with the network.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Final

import numpy as np

from ledgerfed.data.regression import Basis
from ledgerfed.data.series import Panel
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.membership.course_notes import draw_notes, finish_notes
from ledgerfed.node.simulation.absences import absences
from ledgerfed.node.simulation.loop import Until, announcing, play_task, seats_among
from ledgerfed.node.simulation.record import KeptModel, required_best
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.protocol.network.vector import ReadShard
from ledgerfed.protocol.small_federation import caveats
from ledgerfed.results.network.harm import simulation_notes
from ledgerfed.store.round_metrics import RoundMetrics, standing
from ledgerfed.tasks.forecast.model.network import Shared, linear_part
from ledgerfed.tasks.forecast.model.training.update import UpdateMaker
from ledgerfed.tasks.forecast.simulation.attacks import SignFlip
from ledgerfed.tasks.forecast.simulation.played import Played
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan
from ledgerfed.tasks.network.clients.clients import ClientLearner, found
from ledgerfed.tasks.network.clients.export import write_safetensors
from ledgerfed.tasks.network.clients.learner import Evaluated, Learner, Trained, Vector
from ledgerfed.tasks.network.clients.schedule import Schedule
from ledgerfed.tasks.network.clients.vectors import read_model
from ledgerfed.tasks.network.history import history_table
from ledgerfed.tasks.network.simulation.attacks import SignFlipping
from ledgerfed.tasks.network.simulation.round_options import RoundOptions
from ledgerfed.tasks.network.simulation.rounds import NetworkRun
from ledgerfed.tasks.network.simulation.sizes import with_agreed_sizes
from ledgerfed.tasks.transformer.model.forecast_model import ForecastTransformer
from ledgerfed.tasks.transformer.model.forecast_plan import ForecastPlan, plan_for
from ledgerfed.tasks.transformer.model.forecast_windows import Windows, trainable

if TYPE_CHECKING:
    import pandas as pd

ROUNDS: Final = 20


@dataclass(frozen=True, eq=False, kw_only=True)
class PlayedNetwork(Played):
    """Rounds whose `model` names the shards of a Transformer; `basis` has the inputs of its `plan`."""

    plan: ForecastPlan
    network: NetworkBasis
    read: ReadShard
    metrics: Sequence[RoundMetrics] = ()
    best: KeptModel | None = None

    @property
    def shared(self) -> Shared:
        """The last certified Transformer; without a certified round, a model that nobody trained."""
        if not self.decided:
            return linear_part(None, self.basis)
        return ForecastTransformer(self.plan, read_model(self.network, self.model, self.read))

    def history(self, *, mean: bool = False) -> pd.DataFrame:
        """Return the losses of the members that trained, by round."""
        return history_table(self.metrics, self.names, mean=mean)

    def save(self, path: Path, *, best: bool = False) -> None:
        """Write the last or the `best` weights as safetensors; InvalidValueError: there are none."""
        if not self.decided:
            raise InvalidValueError("no round was certified, so there are no weights to save; see the notes")
        if best:
            kept = required_best(self.best)
            write_safetensors(path, self.network, kept.model, kept.shards.get, round_number=kept.round)
        else:
            write_safetensors(path, self.network, self.model, self.read, round_number=self.decided[-1].round)


def play_transformer(
    panels: Sequence[Panel],
    basis: Basis,
    ahead: int,
    training: TrainingPlan,
    on_progress: Callable[[str], None],
    *,
    schedule: Schedule,
    round_options: RoundOptions,
) -> PlayedNetwork:
    """Return the Transformer after the rounds of `training`; the first five arguments are those of `play`.

    `schedule` says how a member trains in a round, and `round_options` what becomes of its update.
    Raises:
        ConfigurationError: PyTorch is not installed.
        InvalidValueError: the network would be too large.
    """
    from ledgerfed.tasks.transformer.model.forecast_client import ForecastClient

    members = training.by_member(panels)
    seen: dict[str, list[Panel]] = {}
    for member, series in members.items():
        own = (panels[index] for index in series)
        seen[member] = [panel.head(len(panel) - ahead) for panel in own if len(panel) > ahead]
    counts = [int((~np.isnan(panel.target)).sum()) for held in seen.values() for panel in held]
    plan = plan_for(basis, training.horizon, int(np.median(counts or [0])))
    able, notes = _who_trains(plan, seen)

    def client(member: str, seed: int) -> ForecastClient:
        return ForecastClient(plan, lambda _: able[member], schedule, seed)

    network, shards = found(client("", 0), builtin=plan.text())
    learner_of = {
        member: _attacking(ClientLearner(client(member, place), network), training.attacks.get(place))
        for place, member in enumerate(seen)
        if member in able
    }
    seats = seats_among(len(seen), len(able))
    planned = round_options.configuration(network, seats, [*learner_of])
    config, learners = with_agreed_sizes(round_options.sizes, planned, learner_of, shards)
    learners += [_Absent()] * (seats - len(able))
    run = NetworkRun(config, learners, shards, round_options.links)
    is_possible = len(able) >= run.config.min_updates
    record = play_task(run, Until(rounds=training.rounds if is_possible else 0), announcing(on_progress))
    names = tuple(able)
    sat_out = tuple(one for one in record.sat_out if one.index < len(able))  # the others are empty seats
    notes += absences(names, sat_out, ())
    warnings, doubts = simulation_notes(record.decided, names)
    notes += (*warnings, *doubts)
    certified = {one.round: one.model for one in record.decided}
    if is_possible:
        notes += (*draw_notes(run.config, len(learners)), *finish_notes(record.finish), *caveats(run.config))
    trained_on = sorted(index for member in able for index in members[member])
    return PlayedNetwork(
        training=training,
        names=names,
        panels=tuple(panels[index] for index in trained_on),
        ahead=ahead,
        basis=basis,
        model=record.model,
        decided=record.decided,
        given_up=tuple(record.aborted.values()),
        notes=tuple(notes) if training.rounds else (),
        sat_out=sat_out,
        plan=plan,
        network=network,
        read=record.shards.get,
        best=record.best,
        metrics=standing(run.metrics.entries(), run.models[0].hash(), certified),
    )


def _who_trains(
    plan: ForecastPlan, members: Mapping[str, Sequence[Panel]]
) -> tuple[dict[str, Windows], list[str]]:
    able = {}
    notes = []
    for member, panels in members.items():
        try:
            able[member] = trainable(plan, panels)
        except InvalidValueError as error:
            notes.append(f"{member!r} is left out of training: {error}")
    return able, notes


def _attacking(learner: Learner, attack: UpdateMaker | None) -> Learner:
    return SignFlipping(learner, attack.factor) if isinstance(attack, SignFlip) else learner


class _Absent:
    """The seat of a member without rows to train on."""

    def train(self, _vector: Vector, _round_number: int, /) -> Trained:
        raise FitError("it has too few rows")

    def evaluate(self, _vector: Vector, _round_number: int, /) -> Evaluated:
        raise FitError("it has too few rows")
