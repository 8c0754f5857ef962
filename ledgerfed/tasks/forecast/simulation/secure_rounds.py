"""The terms and the members of a simulated forecast federation with secure sums.

Rules:
- the terms are those that a founder gets by default, for the rows of the median series;
- sums are opened as long as enough members have a batch, so a short history makes fewer than were asked for;
- a Byzantine member sends what the bounds allow. Nobody is rejected or named for it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

import numpy as np

from ledgerfed.data.regression import Basis
from ledgerfed.data.series import Panel
from ledgerfed.display.notes import Note, Weight, decisive
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.disclosure import PRICE_OF_HIDING
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.node.simulation.loop import Until
from ledgerfed.node.training.spent import Span
from ledgerfed.node.training.sum_task import Summand, SumStart, SumTask
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.tasks.forecast.defaults import BATCHES, forecast_privacy
from ledgerfed.tasks.forecast.model.training.sums import ForecastSums
from ledgerfed.tasks.forecast.model.training.update import UpdateMaker
from ledgerfed.tasks.forecast.simulation.attacks import FreeRider, SignFlip
from ledgerfed.tasks.forecast.simulation.played import Played

ALL_BATCHES: Final = Until(spent=True, aborted=True)


@dataclass(frozen=True, slots=True, eq=False)
class Hostile:
    """A `SumTask` that sends what `falsify` makes of an honest member's numbers."""

    honest: SumTask
    falsify: Callable[[SumStart, tuple[int, ...]], tuple[int, ...]]

    def lacks(self, start: SumStart) -> str | None:
        return self.honest.lacks(start)

    def summand(self, start: SumStart) -> Summand:
        honest = self.honest.summand(start)
        return replace(honest, values=self.falsify(start, honest.values))

    def everything(self) -> tuple[Span, ...]:
        return self.honest.everything()


def secure_configuration(
    config: FederationConfig, basis: Basis, panels: Sequence[Panel], batches: int
) -> FederationConfig:
    """Return an open configuration with secure sums, for members that have these series."""
    rows = int(np.median([np.count_nonzero(~np.isnan(panel.target)) for panel in panels]))
    return SecureSettings().applied(config, replace(forecast_privacy(basis, rows), batches=batches))


def sum_tasks(members: Sequence[Sequence[Panel]], attacks: Mapping[int, UpdateMaker]) -> list[SumTask]:
    """Return the task of each member with its series; InvalidValueError: an attack needs open updates."""
    tasks: list[SumTask] = [ForecastSums(partial(tuple, panels)) for panels in members]
    for index, attack in attacks.items():
        if not isinstance(attack, SignFlip | FreeRider):
            raise InvalidValueError(
                f"{attack!r} makes open updates; under secure aggregation, use a sign flip"
            )
        tasks[index] = Hostile(tasks[index], attack.hidden)
    return tasks


def without_sums(played: Played) -> str:
    """Return a note on what a study gets if no sum can be opened."""
    return decisive(
        "too few members have a batch for secure aggregation: each series has only its local forecast, as "
        f"in a study until {played.names[played.sat_out[0].index]!r} and any others like it have more rows; "
        "`--privacy open` shows what open updates would give"
    )


def of_sums(played: Played) -> str:
    """Return a note on the sums that were opened."""
    sizes = sorted({len(manifest.sums.roster) for manifest in played.decided if manifest.sums})
    members = " to ".join(map(str, dict.fromkeys(sizes[:1] + sizes[-1:])))
    count = len(played.decided)
    noun = "sum" if count == 1 else "sums"
    note = f"updates are hidden; {count} {noun} of {members} members made the model"
    if count < BATCHES:
        note += f". {PRICE_OF_HIDING.capitalize()}: `--privacy open` shows how much here"
    if played.training.attacks:
        note += ". A Byzantine member is limited by the bounds, and is neither rejected nor named"
    return Note(note, "sums", Weight.DECISIVE if played.training.attacks else Weight.ORDINARY)
