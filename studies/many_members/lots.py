"""How often would a committee drawn by lot have more faulty members than it can stand?

    python -m studies.many_members.lots

Prints the chance for committees of several sizes, by the share of all members that is faulty. Of many members
each seat falls to a faulty one as often as this share says, whatever the other seats.
"""

from __future__ import annotations

import sys
from math import comb
from typing import Final

from ledgerfed.membership.defaults import hostile_bound

SEATS: Final = (13, 31, 100, 200)
"""What founders get today, what the contract allows today, and more."""
SHARES: Final = (0.05, 0.1, 0.2)


def too_many(seats: int, share: float) -> float:
    """Return the chance that more than a committee can stand are faulty."""
    first = hostile_bound(seats) + 1
    return sum(comb(seats, k) * share**k * (1 - share) ** (seats - k) for k in range(first, seats + 1))


def main() -> None:
    """Print a line for each size of a committee."""
    for seats in SEATS:
        found = (f"{too_many(seats, share):.1e} with {share:.0%} faulty" for share in SHARES)
        sys.stdout.write(f"{seats} seats: {', '.join(found)}\n")


if __name__ == "__main__":
    main()
