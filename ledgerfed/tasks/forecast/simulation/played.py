"""The result of a forecast federation's simulated rounds."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING

from ledgerfed.data.regression import Basis
from ledgerfed.data.series import Panel
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.task import SatOut
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.tasks.forecast.model.forecaster import Forecaster, trained
from ledgerfed.tasks.forecast.model.network import Shared
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, eq=False)
class Played:
    """The result of simulated rounds.

    Attributes:
        training: the plan that was played.
        names: the members that took part, by registry index.
        panels: the series that were trained on, without their last `ahead` rows.
        model: the last certified model, on the columns of `basis`.
        decided: the manifests of the certified rounds.
        given_up: the reason for each aborted round.
        notes: which series were not trained on as asked, and why.
        sat_out: the members that sent no update in a round.
        models: those of all certified rounds; only of rounds in memory.
        payload_sizes: the bytes of each round's updates, by index; only of rounds in memory.
    """

    training: TrainingPlan
    names: tuple[str, ...]
    panels: tuple[Panel, ...]
    ahead: int
    basis: Basis
    model: GlobalModel
    decided: tuple[Manifest, ...]
    given_up: tuple[str, ...]
    notes: tuple[str, ...] = ()
    sat_out: tuple[SatOut, ...] = ()
    models: tuple[GlobalModel, ...] = ()
    payload_sizes: tuple[Mapping[int, int], ...] = ()

    @property
    def together(self) -> bool:
        """Whether any round was played."""
        return bool(self.decided or self.given_up)

    @property
    def shared(self) -> Shared:
        """What the members forecast with."""
        return self.model

    @cached_property
    def members(self) -> tuple[Forecaster, ...]:
        """The models of each of the `panels`."""
        return tuple(
            trained(panel, self.basis, self.ahead, self.shared, self.training.family_of(panel.name))
            for panel in self.panels
        )

    def history(self, *, mean: bool = False) -> pd.DataFrame:
        """Return the members' losses by round; InvalidValueError: the model is linear."""
        del mean
        raise InvalidValueError('only a network has learning curves; give client="transformer" to simulate')

    def save(self, path: Path, *, best: bool = False) -> None:
        """Write the certified weights as safetensors; InvalidValueError: the model is linear."""
        del path, best
        raise InvalidValueError('only a network has weights to save; give client="transformer" to simulate')


PlayClient = Callable[[Sequence[Panel], Basis, int, TrainingPlan, Callable[[str], None]], Played]
"""Trains a model in place of the linear one, in memory; the arguments are the first five of `rounds.play`."""
