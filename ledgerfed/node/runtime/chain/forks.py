"""Decides between the histories that members tell, on a chain that has the contracts of studies.

Any member can deploy a contract, and two can certify rounds in it at will. So a sum of certificates decides
nothing. A certificate of a study counts if two members of the consortium have signed it. A deployment counts
if two copies have it, or the host's own, or if a signed start names it. Of the histories, those remain:
1. with the most deployments and certificates of studies that f + 1 validators have in their copies;
2. with the most certified rounds on the consortium's own contract;
3. with the most other events that f + 1 validators have;
4. with the most certificates that f + 1 members have signed, since one of them is honest;
5. with the most deployments and certificates that the host's own copy has;
6. that have all of these which any other has.

If none passes the last step, two groups of at most f members each tell rounds that the other lacks. Nothing
shows which group lies, so people decide whose copies are left out.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto

from ledgerfed.errors import ConflictError
from ledgerfed.protocol.quorum import PAIR, at_least, corroborated, faults_among


class Kind(Enum):
    """What an event is for this decision; only a study's contract has the first two."""

    DEPLOYMENT = auto()
    CERTIFICATE = auto()
    OTHER = auto()


@dataclass(frozen=True, slots=True)
class Entry:
    """An event of a `contract` in a `block`. Two are the same event if they have the same `content`.

    `signers` are the addresses that have signed a certificate.
    """

    kind: Kind
    contract: bytes
    content: bytes
    block: int = field(compare=False)
    signers: frozenset[bytes] = field(default=frozenset(), compare=False)


@dataclass(frozen=True, slots=True)
class Told:
    """A history: its events, and how many `rounds` the consortium's own contract has certified.

    `reach` says how many of its blocks a member's copy has, by registry index; it lacks those on others.
    """

    entries: tuple[Entry, ...]
    rounds: int
    reach: Mapping[int, int]


@dataclass(frozen=True, slots=True)
class Verdict:
    """The histories that remain, by position, each with the number of blocks that must be `kept` of it.

    `dropped` are the certificates that only others have.
    """

    kept: Mapping[int, int]
    dropped: frozenset[Entry]


class RivalsError(ConflictError):
    """No history has all that the others have; `sides` are the members who tell each, by registry index."""

    def __init__(self, sides: Sequence[frozenset[int]]) -> None:
        super().__init__("the members' copies of the chain have different certified rounds of studies")
        self.sides = sides


def judge(
    histories: Sequence[Told],
    *,
    members: Collection[bytes],
    committee: Collection[int],
    host: int | None,
    started: Collection[tuple[bytes, int]],
) -> Verdict:
    """Return which histories may hold.

    `members` are the consortium's addresses, and `host` is the index of the member that decides. `started`
    has contract and block of each signed start.
    Raises:
        RivalsError: people must decide.
    """
    holders = _holders(histories)
    validators, two_copies = corroborated(committee), at_least(PAIR, {*range(len(members)), *committee})
    two_members, one_honest = at_least(PAIR, members), at_least(faults_among(len(committee)) + 1, members)

    def counts(entry: Entry) -> bool:
        if entry.kind is Kind.DEPLOYMENT:
            is_named = (entry.contract, entry.block) in started
            return is_named or host in holders[entry] or two_copies.is_met(holders[entry])
        return entry.kind is Kind.CERTIFICATE and two_members.is_met(entry.signers)

    counted = [frozenset(filter(counts, told.entries)) for told in histories]
    shared = {entry for entry, having in holders.items() if validators.is_met(having)}
    own_copy = {entry for entry, having in holders.items() if host in having}
    ranks = [
        (
            len(found & shared),
            told.rounds,
            len(shared.intersection(told.entries)),
            len({entry for entry in found if one_honest.is_met(entry.signers)}),
            len(found & own_copy),
        )
        for told, found in zip(histories, counted, strict=True)
    ]
    best = [number for number, rank in enumerate(ranks) if rank == max(ranks)]
    whole = frozenset[Entry]().union(*(counted[number] for number in best))
    kept = {n: max((one.block + 1 for one in counted[n]), default=0) for n in best if counted[n] == whole}
    if not kept:
        raise RivalsError(_sides([counted[number] for number in best], holders))
    lost = frozenset[Entry]().union(*counted) - whole
    return Verdict(kept, frozenset(entry for entry in lost if entry.kind is Kind.CERTIFICATE))


def _holders(histories: Sequence[Told]) -> dict[Entry, set[int]]:
    """Return the members whose copies have each event."""
    holders: dict[Entry, set[int]] = {}
    for told in histories:
        for entry in told.entries:
            having = (member for member, count in told.reach.items() if entry.block < count)
            holders.setdefault(entry, set()).update(having)
    return holders


def _sides(rivals: Sequence[frozenset[Entry]], holders: Mapping[Entry, set[int]]) -> list[frozenset[int]]:
    """Return for each of the richest histories who has something of it that another one lacks."""
    richest = [one for one in dict.fromkeys(rivals) if not any(one < other for other in rivals)]
    common = frozenset.intersection(*richest)
    return [frozenset(member for entry in one - common for member in holders[entry]) for one in richest]
