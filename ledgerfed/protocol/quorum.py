"""Counts members towards a threshold. Every count of votes, receipts, signatures or reports is made here.

The *committee* is the members that validate rounds, and a *seat* is a place on it. A `Threshold` says how
many of which members are needed; `quorum`, `one_honest` and `honest_majority` return the common ones.

Rules:
- what is counted are members, never messages: a member counts once, however often it has spoken or signed.
  One key can make any number of valid ECDSA signatures of one digest;
- only those count who are entitled to, such as the present committee;
- of a committee of C, f = floor((C - 1) / 3) may be faulty. So f + 1 include an honest one, the honest are
  the majority of 2f + 1, and two quorums of floor(2C / 3) + 1 have an honest one in common;
- a committee of two or three has f = 0, and its quorum is everybody. Where one member's word could harm
  another of three, two are asked for all the same. One of a pair has nobody else to ask;
- a threshold follows from the number of seats, and stays when members lose their right to count.

A member is a registry index, a seat or an address. The caller checks that it has said what it is counted for.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterable
from dataclasses import dataclass
from typing import Final, TypeVar

Statement = TypeVar("Statement", bound=Hashable)
PAIR: Final = 2
"""The size of a committee or a round in which each member has only one other to compare with."""
FEWEST_TOLERANT: Final = 4
"""The smallest committee that tolerates a faulty member."""


def faults_among(seats: int) -> int:
    """Return f: how many of so many validators may be faulty."""
    return (seats - 1) // 3


def quorum_among(seats: int) -> int:
    """Return how many of so many validators make a quorum: more than two thirds."""
    return 2 * seats // 3 + 1


@dataclass(frozen=True, slots=True)
class Threshold[Member: Hashable]:
    """How many different members must have spoken.

    Attributes:
        entitled: the members that count.
        needed: how many of them are enough.
    """

    entitled: frozenset[Member]
    needed: int

    def without(self, members: Iterable[Member]) -> Threshold[Member]:
        """Return the same threshold, towards which these members do not count."""
        return Threshold(self.entitled.difference(members), self.needed)

    def counted(self, members: Iterable[Member]) -> frozenset[Member]:
        """Return those of the members that count."""
        return self.entitled.intersection(members)

    def count(self, members: Iterable[Member]) -> int:
        """Return how many of the members count."""
        return len(self.counted(members))

    def missing(self, members: Iterable[Member]) -> int:
        """Return how many are needed besides these members."""
        return max(0, self.needed - self.count(members))

    def spare(self, members: Iterable[Member]) -> int:
        """Return how many of these members can be done without."""
        return max(0, self.count(members) - self.needed)

    def is_met(self, members: Iterable[Member]) -> bool:
        """Return whether these members are enough."""
        return not self.missing(members)

    def agreed(self, statements: Iterable[tuple[Member, Statement]]) -> list[Statement]:
        """Return the statements that enough members have made, in the order in which each was first made.

        `statements` are pairs of a member and what it has said.
        """
        speakers: dict[Statement, list[Member]] = {}
        for member, statement in statements:
            speakers.setdefault(statement, []).append(member)
        return [statement for statement, members in speakers.items() if self.is_met(members)]


def at_least[Member: Hashable](needed: int, entitled: Iterable[Member]) -> Threshold[Member]:
    """Return the threshold of so many of the entitled members."""
    return Threshold(frozenset(entitled), needed)


def quorum[Member: Hashable](committee: Collection[Member]) -> Threshold[Member]:
    """Return the threshold of more than two thirds of a committee; two such groups share an honest member."""
    return at_least(quorum_among(len(committee)), committee)


def sealing_quorum[Member: Hashable](validators: Collection[Member]) -> Threshold[Member]:
    """Return the threshold of a QBFT chain's validators for a block: two thirds, rounded up."""
    return at_least((2 * len(validators) + 2) // 3, validators)


def handing_over[Member: Hashable](committee: Collection[Member]) -> Threshold[Member]:
    """Return the threshold of handovers to the next epoch: a quorum, but all except one of two or three.

    None of so few may be faulty, and one that is lost could otherwise never be replaced.
    """
    all_but_one = max(1, len(committee) - 1)
    return at_least(min(quorum_among(len(committee)), all_but_one), committee)


def one_honest[Member: Hashable](committee: Collection[Member]) -> Threshold[Member]:
    """Return the threshold of f + 1 of a committee, who include an honest member."""
    return at_least(faults_among(len(committee)) + 1, committee)


def corroborated[Member: Hashable](committee: Collection[Member]) -> Threshold[Member]:
    """Return the threshold of f + 1 of a committee, but of two in a committee of three.

    It is for claims that could harm a member. In a committee of two, the other one's word must do.
    """
    others = len(committee) - 1
    return at_least(max(faults_among(len(committee)) + 1, min(PAIR, others)), committee)


def honest_majority[Member: Hashable](committee: Collection[Member]) -> Threshold[Member]:
    """Return the threshold of 2f + 1 of a committee, of whom most are honest."""
    return at_least(2 * faults_among(len(committee)) + 1, committee)
