"""Chooses the members of a sum from the holders' receipts. The rule is this project's own.

A holder can add only the shares that it has. So the roster is the most members whose shares *the same* 2f + 1
holders have: f + 1 of those are honest, and can open the sum. A missing share is never published to make up
for it, since with the parts of the sum it would let fewer than f + 1 holders read an update. Of two or three
holders, all must have the shares.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import combinations

from ledgerfed.protocol.privacy import sharing_threshold
from ledgerfed.protocol.quorum import honest_majority


def choose_roster(holders: int, receipts: Mapping[int, frozenset[int]]) -> tuple[int, ...]:
    """Return the roster, ascending, from the members that each seat has receipted; it may be empty.

    Among equally long rosters, that of the first set of seats in lexicographic order is taken.
    """
    seats = [seat for seat in range(holders) if seat in receipts]
    needed = max(honest_majority(range(holders)).needed, sharing_threshold(holders))
    groups = combinations(seats, needed)
    common = (frozenset.intersection(*(frozenset(receipts[seat]) for seat in group)) for group in groups)
    return max((tuple(sorted(members)) for members in common), key=len, default=())
