"""The result of a forecast federation's simulated rounds."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

from ledgerfed.data.regression import Basis
from ledgerfed.data.series import Panel
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.task import SatOut
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.tasks.forecast.model.forecaster import Forecaster, trained
from ledgerfed.tasks.forecast.model.network import Shared
from ledgerfed.tasks.forecast.model.selection import AUTO
from ledgerfed.tasks.forecast.model.training.update import UpdateMaker

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, eq=False)
class Played:
    """The result of simulated rounds.

    `model` is the last certified model, on the columns of `basis`. `names` are the members that took part, by
    registry index, and `panels` the series that were trained on, without their last `ahead` rows. `decided`
    are the manifests of the certified rounds; `given_up` has the reason for each aborted round. `families`
    has the name of each series' family, and `notes` say which series were not trained on as asked, and why.
    `sat_out` are the members that sent no update in a round. Rounds in memory also leave the `models` of all
    certified rounds, and the `payload_sizes` of each round's updates in bytes, by index.
    """

    names: tuple[str, ...]
    panels: tuple[Panel, ...]
    ahead: int
    basis: Basis
    model: GlobalModel
    decided: tuple[Manifest, ...]
    given_up: tuple[str, ...]
    families: Mapping[str, str] = field(default_factory=dict)
    notes: tuple[str, ...] = ()
    sat_out: tuple[SatOut, ...] = ()
    models: tuple[GlobalModel, ...] = ()
    payload_sizes: tuple[Mapping[int, int], ...] = ()

    def family_of(self, series: str) -> str:
        """Return the name of a series' family; AUTO if it has none."""
        return self.families.get(series, AUTO)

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
            trained(panel, self.basis, self.ahead, self.shared, self.family_of(panel.name))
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


class PlayClient(Protocol):
    """Trains a model in place of the linear one, in memory; the arguments are those of `rounds.play`."""

    def __call__(
        self,
        panels: Sequence[Panel],
        basis: Basis,
        ahead: int,
        attacks: Mapping[int, UpdateMaker],
        rounds: int,
        on_progress: Callable[[str], None],
        *,
        steps: int,
        owners: Sequence[str],
        families: Mapping[str, str],
    ) -> Played: ...
