"""A member's one bit for early stopping; `consensus.finish` counts the members' bits."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence


def has_stalled(losses: Mapping[int, float], certified: Sequence[int], patience: int) -> bool:
    """Return whether none of the last `patience` certified models has a lower loss than all before.

    `losses` are the member's own by round, and `certified` the numbers of the certified rounds. A member that
    has no loss for the newest model does not know, and says no.
    """
    known = {number: loss for number, loss in losses.items() if not math.isnan(loss)}
    if not patience or not certified or certified[-1] not in known:
        return False
    best = min(known, key=lambda number: (known[number], number))
    return sum(number > best for number in certified) >= patience
