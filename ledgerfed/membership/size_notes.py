"""Says what a network's agreed sizes are and whose is a giant's."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from ledgerfed.display.notes import Note
from ledgerfed.display.shell import shell_words
from ledgerfed.protocol.network.sizes import GIANT
from ledgerfed.protocol.score import lower_median

BACKDOOR: Final = "so it could plant a backdoor, which no gate and no audit finds"
MOST_WEIGHT: Final = 1 / 3
"""Before rules 8, a size raises no share of three or more updates above this (`consensus.vector.weights`)."""
NO_SIZE: Final = "its claim counts up to twice the usual one"


@dataclass(frozen=True, slots=True)
class MemberSize:
    """A present member's `agreed` size, and the one that it has `stated` or last claimed; 0 is none.

    `claims_count`: under the federation's rules, a member without an agreed size has its first claim for one.
    `is_approved`: under these rules, every stated size is agreed, and a large one earns no trust.
    """

    name: str
    agreed: int
    stated: int = 0
    claims_count: bool = False
    is_approved: bool = False

    @property
    def known(self) -> int:
        """The best that is known of its number of examples."""
        return self.agreed or self.stated


def sizes_listed(members: Sequence[MemberSize]) -> str:
    """Return each member's agreed size; of one that has none, what it has stated."""

    def describe_size(member: MemberSize) -> str:
        if member.agreed:
            return f"{member.name} {member.agreed:,}"
        lacking = "its first claim" if member.claims_count else "none"
        claim = f" (says {member.stated:,})" if member.stated else ""
        return f"{member.name} {lacking}{claim}"

    return "; ".join(map(describe_size, members))


def approved_sizes_in_words(members: Sequence[MemberSize]) -> Iterator[str]:
    """Yield each size with its share of their sum, who has none, and a sentence on each giant."""
    sized = [member for member in members if member.agreed]
    total = sum(member.agreed for member in sized)
    if len(sized) == 1:
        yield sizes_listed(sized)
    elif sized:
        yield "; ".join(
            f"{member.name} {member.agreed:,} ({100 * member.agreed / total:.0f} %)" for member in sized
        )
    if unsized := [member.name for member in members if not member.agreed]:
        yield f"no size is agreed for {', '.join(unsized)} (--size), so the first claim stands for it"
    yield from giants_in_words(members)


def share_in_words(member: MemberSize, members: Sequence[MemberSize]) -> str:
    """Return how much of the weight a member's agreed size stands for, and the risk if it is a giant's."""
    usual = _usual(members)
    if usual is None and member.is_approved:
        return "an unknown share of the weight, as the others' first claims stand for their sizes"
    if usual is None:
        return f"perhaps nearly all of the weight, as no other size is known; {BACKDOOR}"
    sizes = [one.agreed or one.stated or usual for one in members]
    counted = [
        size if one.agreed or one.claims_count else min(size, GIANT * usual)
        for one, size in zip(members, sizes, strict=True)
    ]
    total = sum(counted)
    share = member.agreed / total
    if not is_giant(member, members):
        return f"about {100 * share:.0f} % of the weight"
    unagreed = GIANT * usual / (total - member.agreed + GIANT * usual)
    most = sum(sorted(counted)[:-2])
    limit = most / (most + total - member.agreed) if member.claims_count and most else MOST_WEIGHT
    weight = share if len(members) < 3 else min(share, max(limit, unagreed))
    return (
        f"about {100 * share:.0f} % of the examples, and up to {100 * weight:.0f} % of the weight with a "
        f"longer update; {BACKDOOR}"
    )


def is_giant(member: MemberSize, members: Sequence[MemberSize]) -> bool:
    """Return whether an agreed size is above twice the median of the known ones.

    The only known size counts as a giant's, unless every stated size `is_approved`.
    """
    usual = _usual(members)
    if usual is None:
        return member.agreed > 0 and not member.is_approved
    return member.agreed > GIANT * usual


def giants_in_words(members: Sequence[MemberSize]) -> Iterator[str]:
    """Yield a sentence on each giant whose size is agreed."""
    for member in members:
        if is_giant(member, members):
            sentences = [
                f"{member.name} has the agreed size {member.agreed:,}: {share_in_words(member, members)}"
            ]
            if member.is_approved:
                sentences.append("Its updates are checked like any other unless it is exempt")
            if member.claims_count:
                sentences.append("Members can cap it with a smaller size")
            yield Note(". ".join(sentences), "giant", about=f"{member.name}, {member.agreed}")


def vote_for(name: str, size: int) -> str:
    """Return the remedy on nodes for a claim that counts for less than it says."""
    return f"the members can agree to it: `ledgerfed config propose --size {shell_words(f'{name}={size}')}`"


def _usual(members: Sequence[MemberSize]) -> int | None:
    known = [one.known for one in members if one.known]
    return lower_median(known) if len(known) > 1 else None
