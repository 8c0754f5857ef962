"""A certified risk model as one member has it."""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.newton import Fit


@dataclass(frozen=True, slots=True, eq=False)
class Certified:
    """A certified model; `weight` is that of the member's own update in it, from 0 to 1."""

    round: int
    model: GlobalModel
    fit: Fit
    weight: float
