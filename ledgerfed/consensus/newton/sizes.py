"""How much of the cases that the members of a risk round claim can count. Nobody can check such a claim.

Rules:
- a member's **usual** weight is its influence, times the factor that brings its cases down to `sample_cap`
  times the median. Steps are held against each other at these weights;
- before rules 7, that is all that a member can earn;
- from rules 7 on, its **full** weight brings its cases down to a common limit instead. This is the largest
  one under which all members together count at most GROWTH times as many cases as at their usual weights.
  The scores say how much of the difference a member keeps (`results.risk.step_scores`);
- from rules 9 on, the configuration states the size of an ordinary member, which all have approved. The limit
  is never below the `credible` size, however many members are tiny.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from ledgerfed.consensus.aggregation.information import ratio_cap
from ledgerfed.consensus.round_input import Candidate, RoundInput, information_of
from ledgerfed.consensus.weights import earned_by_samples, influences
from ledgerfed.protocol.score import ONE

GROWTH: Final = 4
"""Invented cases then narrow a confidence interval by about a half, and no further."""
TINY: Final = 4


@dataclass(frozen=True, slots=True)
class Size:
    """A member's `usual` and `full` weight, and the `cap` on its cases in the first; Q16."""

    cap: int
    usual: int
    full: int


def is_tiny(cases: int, stated: int) -> bool:
    """Return whether a member has under a quarter of the stated size."""
    return TINY * cases < stated


def credible(stated: int) -> int:
    """Return the largest size that a stated one stands for, since it is rounded to a power of two."""
    return 3 * stated // 2


def sizes(given: RoundInput, survivors: Sequence[Candidate]) -> Mapping[int, Size]:
    """Return the weights that the updates which passed the gates can earn, by index."""
    if not survivors:
        return {}
    influence = influences(given, survivors)
    usual = earned_by_samples(given, survivors)
    claimed = {c.index: information_of(c).update.n_samples for c in survivors}
    caps = {index: usual[index] * ONE // max(1, influence[index]) for index in claimed}
    # a step without a usual weight is held against no other, so it must not count at all
    heard = {index: n for index, n in claimed.items() if usual[index] and given.rules.counts_large_sites}
    most = GROWTH * sum(usual[index] * n for index, n in heard.items())
    limit = _limit([(influence[index], n) for index, n in heard.items()], most)
    limit = max(limit, credible(given.config.gates.stated_cases))
    full = {index: ratio_cap(n, ONE, limit) * influence[index] >> 16 for index, n in heard.items()}
    return {i: Size(caps[i], usual[i], max(usual[i], full.get(i, 0))) for i in claimed}


def _limit(members: Sequence[tuple[int, int]], most: int) -> int:
    """Return the largest number of cases under which members, as (influence, cases), weigh at most `most`."""
    low, high = 0, max((cases for _, cases in members), default=0)
    while low < high:
        middle = (low + high + 1) // 2
        fits = sum(influence * min(cases, middle) for influence, cases in members) <= most
        if fits:
            low = middle
        else:
            high = middle - 1
    return low
