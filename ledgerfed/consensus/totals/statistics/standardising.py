"""Decides whether curves by group are standardised by site. It never looks at a time or an event.

Rules:
1. the groups' shares differ between members if Pearson's chi-square of members by groups exceeds its degrees
   of freedom by more than EXCESS;
2. a member that lacks a group compares nothing, and its rows get no weight. So the curves are standardised
   only if two or more members have all groups, and these have at least half of the rows.
"""

from __future__ import annotations

from collections.abc import Generator
from typing import Final

from ledgerfed.consensus.totals.statistics.figures import Table
from ledgerfed.consensus.totals.statistics.linear import ONE, Vector
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.protocol.totals import COUNT, Ask, Quantity

EXCESS: Final = 4
"""The bias of pooled curves, in standard errors, grows with the root of this excess, whatever the number of
members. Among a few it is close to the test at 5 %; among many small ones that test would miss much bias."""


def shares_differ(sizes: Vector, members: int, squares: Vector) -> bool:
    """Return whether rule 1 holds; `squares` add up each member's rows of a group, squared, over its rows."""
    filled = [(size, square) for size, square in zip(sizes, squares, strict=True) if size]
    freedom = (members - 1) * (len(filled) - 1)
    if freedom <= 0:
        return False
    rows = sum(sizes)
    chi_square = sum(rows * square // size for size, square in filled) - rows * ONE
    return chi_square > (freedom + EXCESS) * ONE


def overlap_steps(index: int, sizes: Vector) -> Generator[Ask, Reply, tuple[Table, tuple[str, ...]]]:
    """Return the keys of curves whose shares differ (rule 2), and the numbers that name the filled groups."""
    filled = tuple(str(int(size > 0)) for size in sizes)
    reply = yield Ask(index, "overlap", (Quantity(COUNT, 2, 2),), filled)
    members, rows = reply.values[0]
    if members < 2 or not rows <= sum(sizes) <= 2 * rows:
        return {"is_standardised": False}, ()
    return {"is_standardised": True, "without_weight": sum(sizes) - rows}, filled
