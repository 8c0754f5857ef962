"""A risk federation's open rounds, which go on until the fit converges, and their result."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from ledgerfed.display.notes import decisive
from ledgerfed.errors import FitError
from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.node.simulation.loop import NAME, Until, announcing, play_task
from ledgerfed.node.simulation.record import PlayedRounds
from ledgerfed.node.training.task import SatOut, Task
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.model.task import MOST_ROUNDS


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
    cases: int | None = None,
) -> RiskRounds:
    """Return the result of the rounds among members by name; with a `workspace`, on a chain in it.

    An ordinary member is stated to have so many `cases`.

    Raises:
        FitError: no round is certified.
        ConfigurationError: the workspace is not empty.
    """
    config = risk_configuration(NAME, basis, len(tasks), cases)
    record = play_task(
        TaskRun(config, [*tasks.values()]),
        Until(rounds=MOST_ROUNDS, converged=True, aborted=True),
        announcing(on_progress),
        workspace=workspace,
        names=[*tasks],
    )
    notes = uncertified(record)
    fit = last_fit(record)
    if fit is None:
        raise FitError(notes[0])
    return RiskRounds(
        model=record.model,
        fit=fit,
        decided=record.decided,
        notes=notes,
        sat_out=record.sat_out,
        models=record.models,
        payload_sizes=record.payload_sizes,
    )


def last_fit(record: PlayedRounds) -> Fit | None:
    """Return the fit of the last certified round; None if there is none, or it fitted nothing."""
    decided = record.decided
    return decided[-1].fit if decided else None


def uncertified(record: PlayedRounds) -> tuple[str, ...]:
    """Return a note on each aborted round."""
    return tuple(
        decisive(f"round {number} was not certified: {why}", "aborted rounds")
        for number, why in record.aborted.items()
    )
