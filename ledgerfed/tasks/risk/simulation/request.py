"""What a risk simulation is asked for, as one value."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.simulation.federation import Attack
from ledgerfed.tasks.risk.simulation.sums import Hidden


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class RiskRequest:
    """The tables and the choices of a simulation. `simulate_risk` documents the fields under the same names.

    Attributes:
        data: the tables as they were given.
        options: the model that the founder asks for.
        hidden: the secure sums; None for open updates.
    """

    data: RiskData
    columns: Mapping[str, Any] | None
    event: str | float | Sequence[str | float] | None
    keep: Mapping[str, Any] | None
    time_format: str | None
    member_col: str
    n_members: int | None
    byzantine: Mapping[Any, str | Attack] | None
    options: RiskOptions
    hidden: Hidden | None
    publish_units: bool | None
    workspace: Path | None

    def __post_init__(self) -> None:
        if not isinstance(self.publish_units, bool | None):
            raise InvalidValueError(f"publish_units is true or false, got {self.publish_units!r}")
        if self.has_random_members and self.member_col != "member":
            raise InvalidValueError("give member_col (--member-col) or n_members (--members), not both")

    @property
    def has_random_members(self) -> bool:
        """Whether the subjects are assigned to members at random, and no column names them."""
        return self.n_members is not None
