"""Decides whether a simulation hides its members' updates, and says so in words.

A simulation measures what its study would get, so it hides them by default. It never asks for a mode: where a
study would have to state one, it runs open unless told otherwise, and says why.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import Final

from ledgerfed.membership.secure_settings import require_mode
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM

FEWEST_HIDDEN: Final = 3
"""Of two members, each gets the other's update by taking its own from the sum."""


class WhyOpen(Enum):
    """What makes updates open though nobody asked for that; a value follows the word "since"."""

    FEW_MEMBERS = "a sum hides nothing among fewer than three members"
    NETWORK = "secure aggregation cannot hide those of a neural network"
    FORECAST_ATTACK = "only an open update of a forecast can be rejected for its values"
    OPEN_LIMITS = "min_events and min_units concern open updates"
    FEW_SUBJECTS = (
        "the members have too few subjects for a secure sum; a hidden study would get no model, and an open "
        "one needs --min-units 2, which suits only machines"
    )


@dataclass(frozen=True, slots=True)
class Mode:
    """The `privacy` that a simulation runs with, and why it is open if nobody asked for that."""

    privacy: str
    why_open: WhyOpen | None = None

    @property
    def is_hidden(self) -> bool:
        """Whether only sums of the updates are opened."""
        return self.privacy == SECURE_SUM

    @property
    def heading(self) -> str:
        """The sentence that names the mode above a result."""
        if self.is_hidden:
            return f"Updates are hidden ({SECURE_SUM}): only their sums are opened."
        if self.why_open is None:
            return "Updates are open: the members read each other's."
        return f"Updates are open, since {self.why_open.value}."


def choose_mode(asked: str | None, members: int, obstacle: WhyOpen | None = None) -> Mode:
    """Return the mode that was `asked` for, or else the default among so many members.

    Args:
        obstacle: what else in the request speaks against hiding.
    Raises:
        InvalidValueError: there is no such mode.
    """
    if asked is not None:
        return Mode(require_mode(asked))
    if obstacle is not None:
        return Mode(OPEN, obstacle)
    if members < FEWEST_HIDDEN:
        return Mode(OPEN, WhyOpen.FEW_MEMBERS)
    return Mode(SECURE_SUM)


OF_NETWORKS: Final = Mode(OPEN, WhyOpen.NETWORK)
"""The only mode of the simulations that take no `privacy`."""
