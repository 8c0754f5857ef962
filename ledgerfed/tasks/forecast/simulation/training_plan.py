"""How the members of a simulated federation train, whichever model they share."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from ledgerfed.data.series import Panel
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.tasks.forecast.model.selection import AUTO
from ledgerfed.tasks.forecast.model.training.update import UpdateMaker


@dataclass(frozen=True, slots=True, kw_only=True)
class TrainingPlan:
    """The rounds to play, and what each member does in them.

    Attributes:
        rounds: how many; with secure sums, the most batches that a history is cut into.
        horizon: how many rows ahead the members' models are to forecast.
        privacy: whether updates are open, or hidden in secure sums.
        member_of: the member of each series, by its name; a series that it lacks is a member itself.
        families: the family that makes a series' update, by its name; a series that it lacks has AUTO.
        attacks: by the member's position, in the order in which the series first name the members.
    """

    rounds: int
    horizon: int = 1
    privacy: str = OPEN
    member_of: Mapping[str, str] = field(default_factory=dict)
    families: Mapping[str, str] = field(default_factory=dict)
    attacks: Mapping[int, UpdateMaker] = field(default_factory=dict)

    def family_of(self, series: str) -> str:
        """Return the name of a series' family."""
        return self.families.get(series, AUTO)

    def by_member(self, panels: Sequence[Panel]) -> dict[str, list[int]]:
        """Return the positions of each member's panels."""
        positions: dict[str, list[int]] = {}
        for index, panel in enumerate(panels):
            positions.setdefault(self.member_of.get(panel.name, panel.name), []).append(index)
        return positions
