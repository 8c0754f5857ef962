"""Takes a flag that next to nobody has out of a descent: its coefficient would be the gradients' noise.

A flag whose centre is written "0" may be rare: few of the founder's cases have it, or none. Rules:
- in the last sum, a member sends for each such flag how many of its patients have it, up to MOST_PATIENTS and
  with noise. No outcome is in that number;
- each number has a block of its own, so a liar takes at most SLACK patients from a total;
- a flag with a total under FEWEST_PATIENTS gets the coefficient 0.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ledgerfed.consensus.newton.gradient_steps import BITS
from ledgerfed.protocol.entry import Block
from ledgerfed.protocol.risk.basis import RiskBasis, Shape

FEWEST_PATIENTS: Final = 5
MOST_PATIENTS: Final = 20
"""A single member with so many patients keeps a flag against four liars and a noise of 7 in the total."""
SLACK: Final = 2
"""Noise can carry a member's number so far beyond its ends."""
MIDDLE: Final = MOST_PATIENTS // 2
"""It is subtracted from a member's number, since a block is centred on 0."""
BLOCK: Final = Block(1, MIDDLE + SLACK << BITS)


def counted_flags(basis: RiskBasis) -> list[int]:
    """Return the positions of the flags whose patients the last sum counts."""
    return [
        position
        for position, column in enumerate(basis.columns)
        if column.flag and column.shape is Shape.LINEAR and column.centre == "0"
    ]


def without_rare_flags(
    basis: RiskBasis, totals: Sequence[int], members: int, theta: Sequence[int]
) -> tuple[int, ...]:
    """Return the coefficients with 0 for each counted flag that too few of the members' patients have."""
    coefficients = list(theta)
    for position, total in zip(counted_flags(basis), totals, strict=True):
        patients = members * MIDDLE + (total >> BITS)
        if patients < FEWEST_PATIENTS:
            coefficients[position] = 0
    return tuple(coefficients)
