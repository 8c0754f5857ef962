"""What a Newton step says of each column, so that a result can name what it cannot estimate.

Rules:
- a mark is `16 * values + 4 * upper + lower`. No decision reads it, and nobody can check it;
- `upper` and `lower` are the outcomes on the column's two sides. For a flag these are the cases that have it,
  and those that lack it or have the category's reference level. Any other column has a single outcome on
  each side only if a threshold divides the events from the non-events;
- a mark tells of no fewer than `min_events` cases: fewer are marked as none.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated, Final

Mark = Annotated[int, 0, 63]
NON_EVENTS: Final = 1
EVENTS: Final = 2
BOTH: Final = NON_EVENTS | EVENTS


class Values(IntEnum):
    """How a column was sent.

    UNIFORM: as a constant, which it is, or because rare values are masked. CUT: with values at the limit.
    MOSTLY_CUT: most values that differ from the usual one are at the limit.
    """

    AS_THEY_ARE = 0
    UNIFORM = 1
    CUT = 2
    MOSTLY_CUT = 3


def mark_of(values: Values, upper: int, lower: int) -> int:
    """Return a column's mark."""
    return 16 * values + 4 * upper + lower


def read_mark(mark: int) -> tuple[Values, int, int]:
    """Return what `mark_of` was given."""
    return Values(mark // 16), mark // 4 % 4, mark % 4
