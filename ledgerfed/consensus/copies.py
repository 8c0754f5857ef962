"""Finds the updates that copy another member's data or coefficients (gate V6), and who the author is.

A free rider that repeats another's update would earn reputation, and the same data would count twice. So of
updates that are alike, only the author's passes. The caller says which are alike, by a function `alike`
(`consensus.similarity`), and orders the members by a `rank`: the best reputation first. The *remembered*
rounds are the certified ones among the last `copy_memory`.

Rules:
1. The author of data is the member that showed it in the earliest remembered round. If two did so in the same
   round, both are authors: one may have copied it from an aborted round, of which no evidence remains.
2. Of members that show the same data in this round, one counts: first, one whose data is already known; then
   one without other data in the remembered rounds; then the first by rank.
3. A *ring* is a group of updates in one round whose coefficients agree to within `ring_distance`, whatever
   data they claim. Honest updates differ by more, since each has the error of its own rows. One update of a
   ring counts; a `ring_distance` of 0 turns this rule off.
4. That is the first by rank. A caller may rank `by_seniority`: by how long a member has shown its data. Then
   nobody gets a member rejected by sending the coefficients that it expects of it.

A copy of earlier data is remembered as its author's (`consensus.history`), so a copier that repeats it never
becomes the author, however long it goes on.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any

from ledgerfed.consensus.aggregation.space import Contribution
from ledgerfed.consensus.similarity import Alike


@dataclass(frozen=True, slots=True, eq=False)
class Shown:
    """An update that a member has revealed, in this round or a remembered one.

    Attributes:
        round: the round in which it was revealed.
        index: the member.
        information: the update as exact integers.
    """

    round: int
    index: int
    information: Contribution


@dataclass(frozen=True, slots=True)
class Copied:
    """The finding that an update is a copy.

    Attributes:
        author: the index of the member whose update counts as the original.
        earlier: whether the original is from an earlier round, and not from this one.
    """

    author: int
    earlier: bool


def find_copies(
    before: Sequence[Shown], now: Sequence[Shown], alike: Alike, rank: Callable[[int], Any]
) -> Mapping[int, Copied]:
    """Return the members that show another's data in this round, by index, with the authors.

    Args:
        before: the updates of the remembered rounds.
        now: this round's updates.
        alike: finds the updates that show the same data.
        rank: returns the sort key of a member's index; the smallest wins a tie.
    """
    copies = {}

    # Rule 1: data that an earlier round has seen.
    earlier_matches = {update.index: matches for update, matches in _match_updates(now, before, alike)}
    for index, matches in earlier_matches.items():
        if not matches:
            continue
        first_round = min(match.round for match in matches)
        authors = {match.index for match in matches if match.round == first_round}
        if index not in authors:
            copies[index] = Copied(min(authors, key=rank), earlier=True)

    # Rule 2: data that is new in this round.
    earlier_senders = {update.index for update in before}

    def precedence(index: int) -> tuple[bool, bool, Any]:
        has_new_data = not earlier_matches[index]
        return has_new_data, index in earlier_senders, rank(index)  # False sorts first

    new_updates = [update for update in now if not earlier_matches[update.index]]
    for update, matches in _match_updates(new_updates, now, alike):
        author = min({update.index, *(match.index for match in matches)}, key=precedence)
        if author != update.index:
            copies[update.index] = Copied(author, earlier=False)
    return copies


def find_rings(now: Sequence[Shown], alike: Alike, rank: Callable[[int], Any]) -> Mapping[int, Copied]:
    """Return the members whose coefficients agree with those of a member of a better rank, by index (rule 3).

    Earlier rounds do not count, else a group that once sent equal coefficients would be their author for
    ever.
    """
    # Each update measures distance in its own metric, so a match in either direction counts for both.
    rings = {update.index: {update.index} for update in now}
    for update, matches in _match_updates(now, now, alike):
        for match in matches:
            rings[update.index].add(match.index)
            rings[match.index].add(update.index)

    copies = {}
    for index, ring in rings.items():
        if len(ring) > 1:
            author = min(ring, key=rank)
            if author != index:
                copies[index] = Copied(author, earlier=False)
    return copies


def by_seniority(
    before: Sequence[Shown], now: Sequence[Shown], alike: Alike, rank: Callable[[int], Any]
) -> Callable[[int], Any]:
    """Return rule 4's sort key: the first round in which a member showed its present data, then `rank`."""
    current = {update.index: update for update in now}

    @cache
    def seniority(index: int) -> tuple[int, Any]:
        own_earlier = [update for update in before if update.index == index]
        ((update, matches),) = _match_updates([current[index]], own_earlier, alike)
        first_round = min(shown.round for shown in (update, *matches))
        return first_round, rank(index)

    return seniority


def _match_updates(
    updates: Sequence[Shown], others: Sequence[Shown], alike: Alike
) -> Iterator[tuple[Shown, Sequence[Shown]]]:
    """Yield each of the `updates` with those of the `others` that are like it."""
    positions = alike([update.information for update in updates], [other.information for other in others])
    for update, matching in zip(updates, positions, strict=True):
        yield update, [others[position] for position in matching]
