"""What a forecast asks of a neural network, which stands in place of the global model or beside it."""

from __future__ import annotations

from typing import Final, Protocol, runtime_checkable

from ledgerfed.data.regression import Basis
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.model import GlobalModel, genesis_model

TRANSFORMER: Final = "transformer"


@runtime_checkable
class Network(Protocol):
    """A trained network; it must survive `pickle`."""

    @property
    def name(self) -> str:
        """Its name among the models of a forecast."""

    def paths(self, panel: Panel, seen: int, steps: int) -> Floats:
        """Return its forecasts of each row made 1 to `steps` rows before, float64 [steps, T].

        They are in the target's unit. They are NaN beyond its horizon, and where they begin at a row that a
        member with the first `seen` rows trains on. InvalidValueError: it does not forecast such a series.
        """


type Shared = GlobalModel | Network
"""What a federation has trained for its members' forecasts."""


def linear_part(model: Shared | None, basis: Basis) -> GlobalModel:
    """Return the global model; for a network or None, one on the basis to which nobody has contributed."""
    return model if isinstance(model, GlobalModel) else genesis_model(basis.basis_id, basis.width, 1, 0, 0)
