"""The size that a member of a fit by descent states as it joins, and its note once it has more cases."""

from __future__ import annotations

from math import ceil
from typing import Final

from ledgerfed.membership.size_notes import vote_for

ROOM: Final = 1.5
"""A refit is due once the cases have grown by half (`tasks.risk.fits`), and that should need no vote."""


def size_for(cases: int) -> int:
    """Return the size that a member with so many cases states: a power of two, with room to grow."""
    return 1 << (ceil(ROOM * max(1, cases)) - 1).bit_length()


def outgrown_in_words(name: str, cases: int, most: int) -> str:
    """Return the note for a member that has more cases than the `most` that it may declare."""
    size = size_for(cases)
    return (
        f"{name} has {cases:,} cases, and its agreed size allows {most:,}: a fit uses all of them, with the "
        f"weight of {most:,}. The size {size:,} would hold them; {vote_for(name, size)}"
    )
