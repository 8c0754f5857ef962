"""Chooses the roster of a secure sum from the holders' receipts, which are their score vectors."""

from __future__ import annotations

from collections.abc import Iterable

from ledgerfed.consensus.secagg import choose_roster
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.quorum import at_least, one_honest
from ledgerfed.protocol.score import ONE, ScoreVector


def roster_of(config: FederationConfig, reveals: Iterable[ScoreVector]) -> tuple[int, ...]:
    """Return the most members whose shares the same 2f + 1 holders have; none if they are too few.

    They must be more than half of those that an honest holder has receipted. Otherwise a faulty relayer could
    choose a few members by its own receipts. A fixed roster is returned whole, or not at all.
    """
    receipts = {
        config.committee.index(reveal.index): frozenset(i for i, s in enumerate(reveal.scores) if s == ONE)
        for reveal in reveals
    }
    roster = choose_roster(len(config.committee), receipts)
    if config.roster:
        return roster if roster == config.summands else ()
    held = ((seat, member) for seat, members in receipts.items() for member in members)
    offered = one_honest(range(len(config.committee))).agreed(held)
    enough = at_least(max(config.min_updates, len(offered) // 2 + 1), offered)
    return roster if enough.is_met(roster) else ()
