"""What a risk simulation is asked for, as one value."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ledgerfed.errors import InvalidValueError
from ledgerfed.node.simulation.mode import Mode, WhyOpen, choose_mode
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.options import OF_OPEN_UPDATES, RiskPlan
from ledgerfed.tasks.risk.simulation.federation import Attack
from ledgerfed.tasks.risk.simulation.sums import Hidden


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class RiskRequest:
    """The tables and the choices of a simulation. `simulate_risk` documents the fields under the same names.

    Attributes:
        data: the tables as they were given.
        options: the model that the founder asks for.
        privacy: the mode that was asked for, by name or by a setting of secure sums; None for the default.
        hidden: the secure sums, if updates are hidden; None if they are known to be open.
    """

    data: RiskData
    columns: Mapping[str, Any] | None
    event: str | float | Sequence[str | float] | None
    keep: Mapping[str, Any] | None
    where: str | None
    time_format: str | None
    member_col: str
    n_members: int | None
    byzantine: Mapping[Any, str | Attack] | None
    options: RiskOptions
    privacy: str | None
    hidden: Hidden | None
    publish_units: bool | None
    workspace: Path | None

    def __post_init__(self) -> None:
        if not isinstance(self.publish_units, bool | None):
            raise InvalidValueError(f"publish_units is true or false, got {self.publish_units!r}")
        if self.has_random_members and self.member_col != "member":
            raise InvalidValueError("give member_col (--member-col) or n_members (--members), not both")

    def mode_among(self, members: int) -> Mode:
        """Return whether so many members hide their updates."""
        usual = RiskPlan()
        has_open_limits = any(getattr(self.options, name) != getattr(usual, name) for name in OF_OPEN_UPDATES)
        return choose_mode(self.privacy, members, WhyOpen.OPEN_LIMITS if has_open_limits else None)

    @property
    def has_random_members(self) -> bool:
        """Whether the subjects are assigned to members at random, and no column names them."""
        return self.n_members is not None
