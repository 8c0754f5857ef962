"""Finds updates that are copies of another member's, or of its data (gate V6); the first author's stays.

Rules:
- `consensus.similarity` decides which updates show the same data;
- of updates in one round whose coefficients agree to within `ring_distance`, whatever data they claim, one
  counts. With rows of their own members never agree so closely, but projected models do; 0 turns this rule
  off. With a `misfit_limit` it is the one that has shown its data longest, so nobody has a member refused by
  sending the coefficients that it expects of it;
- the author of data is the member that showed it in the earliest remembered round. If two did so in the same
  earlier round, both are authors: one may have copied it from an aborted round, of which no evidence remains;
- of members that show the same data for the first time in this round one counts: first, one that continues
  its own data; then one without other data in the remembered rounds; then in the order of `rank`;
- a copy of earlier data is remembered as its author's (`consensus.history`), so a copier that repeats it
  never becomes its author, however long it goes on.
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
    """The update of member `index` in `round`, expanded to integers."""

    round: int
    index: int
    information: Contribution


@dataclass(frozen=True, slots=True)
class Copied:
    """The author whose data an update copies, and whether that data was shown in an earlier round."""

    author: int
    earlier: bool


def find_copies(
    before: Sequence[Shown], now: Sequence[Shown], alike: Alike, rank: Callable[[int], Any]
) -> Mapping[int, Copied]:
    """Return the members that copy in this round, by index, with the authors.

    `before` are updates of earlier rounds, `now` this round's. Of members that show the same data at once,
    the one with the smallest `rank` is the author.
    """
    known = {ours.index: past for ours, past in _pairs(now, before, alike)}
    familiar = {past.index for past in before}
    found = {}
    for index, past in known.items():
        authors = _first_authors(past)
        if authors and index not in authors:
            found[index] = Copied(min(authors, key=rank), earlier=True)
    for ours, same in _pairs([n for n in now if not known[n.index]], now, alike):
        chosen = min(
            {ours.index, *(n.index for n in same)},
            key=lambda index: (not known[index], index in familiar, rank(index)),
        )
        if chosen != ours.index:
            found[ours.index] = Copied(chosen, earlier=False)
    return found


def find_rings(now: Sequence[Shown], alike: Alike, rank: Callable[[int], Any]) -> Mapping[int, Copied]:
    """Return the members whose coefficients equal those of a member with a better rank, by index.

    Earlier rounds do not count, else a group that once sent equal coefficients would be their author for
    ever.
    """
    agree = {ours.index: {ours.index} for ours in now}
    for ours, same in _pairs(now, now, alike):
        for theirs in same:
            agree[ours.index].add(theirs.index)
            agree[theirs.index].add(ours.index)
    chosen = {index: min(others, key=rank) for index, others in agree.items() if len(others) > 1}
    return {index: Copied(first, earlier=False) for index, first in chosen.items() if first != index}


def by_seniority(
    before: Sequence[Shown], now: Sequence[Shown], alike: Alike, rank: Callable[[int], Any]
) -> Callable[[int], Any]:
    """Return a sort key: the first remembered round in which a member showed its present data, then rank."""
    present = {shown.index: shown for shown in now}

    @cache
    def key(index: int) -> tuple[int, Any]:
        ((ours, same),) = _pairs([present[index]], [past for past in before if past.index == index], alike)
        return min(shown.round for shown in (ours, *same)), rank(index)

    return key


def _pairs(
    ours: Sequence[Shown], theirs: Sequence[Shown], alike: Alike
) -> Iterator[tuple[Shown, Sequence[Shown]]]:
    """Yield each of `ours` with those of `theirs` that `alike` finds for it."""
    found = alike([item.information for item in ours], [item.information for item in theirs])
    for item, places in zip(ours, found, strict=True):
        yield item, [theirs[place] for place in places]


def _first_authors(shown: Sequence[Shown]) -> frozenset[int]:
    first = min((past.round for past in shown), default=0)
    return frozenset(past.index for past in shown if past.round == first)
