"""What a member's agreed size allows its update of a network.

Rules:
- from rules 8, a member for which the configuration has no size has its first credible claim for one;
- a member with an agreed size has at most so many examples, whatever it claims;
- more examples mean more steps, and a longer update. So the limits on its norm grow with the square root of
  its examples over the usual number: its **room**. From rules 8 it grows only beyond `sample_cap` times that
  number, so only with a score. Before, a claim alone gives no room;
- they all count for its weight if its update is harmless. Otherwise they count up to `sample_cap`
  times the usual number, or times the mean of what the others count with. So a giant that harms the others
  does not outweigh them, and a large member with unlike data keeps its share;
- under rules 9, a member with more than a third of the round's examples is **major**. Rules that count
  members would take it for an outlier. From rules 10, only a member that is exempt by name is major;
- a claim beyond BEYOND_AGREED times the agreed size, or without one BEYOND_USUAL times the usual number, is
  not credible, and its update earns nothing;
- without `step_memory` no size is agreed, and every claim is credible.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from math import isqrt
from typing import Final

from ledgerfed.consensus.draw import FIRST_CLAIM
from ledgerfed.consensus.round_input import Candidate, RoundInput, last_measures
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.protocol.score import ONE, lower_median

BEYOND_AGREED: Final = 16
BEYOND_USUAL: Final = 10_000


def agreed_size(given: RoundInput, index: int) -> int:
    """Return a member's agreed size; 0 if it has none."""
    training = given.config.training
    if training is None or not given.config.gates.step_memory:
        return 0
    return training.size_of(index) or first_claim(given, index)


def first_claim(given: RoundInput, index: int) -> int:
    """Return a member's first credible claim, which may be this round's; 0 before it, or before rules 8."""
    if not given.rules.needs_harm:
        return 0
    if first := last_measures(given, index).get(FIRST_CLAIM):
        return first
    claims = {opening.index: opening.n_samples for opening in given.evidence.openings}
    is_credible = index in claims and claims[index] <= BEYOND_USUAL * lower_median([*claims.values()])
    return claims[index] if is_credible else 0


def within_size(given: RoundInput, candidate: Candidate) -> Candidate:
    """Return the candidate with no more examples than its member's agreed size."""
    update, size = vector_of(candidate), agreed_size(given, candidate.index)
    return (
        replace(candidate, update=replace(update, n_samples=size))
        if 0 < size < update.n_samples
        else candidate
    )


def exempt(given: RoundInput) -> frozenset[int]:
    """Return the members that the configuration exempts by name."""
    return frozenset(() if given.config.training is None else given.config.training.exempt)


def major(given: RoundInput, passed: Sequence[Candidate]) -> frozenset[int]:
    """Return the major members among updates that are `within_size`."""
    if not given.rules.spares_major_sites:
        return exempt(given) & {c.index for c in passed}
    examples = {c.index: vector_of(c).n_samples for c in passed}
    total = sum(examples.values())
    return frozenset(i for i, count in examples.items() if 3 * count > total and agreed_size(given, i))


def room(given: RoundInput, candidate: Candidate, usual_examples: int) -> int:
    """Return the Q16 factor on the limits of an update's norm in the gates."""
    if not agreed_size(given, candidate.index):
        return ONE
    return room_for(vector_of(candidate).n_samples, usual_examples * ordinary_size(given) >> 16)


def ordinary_size(given: RoundInput) -> int:
    """Return the Q16 multiple of the usual number of examples up to which a member has no more room."""
    return max(ONE, given.config.gates.sample_cap) if given.rules.needs_harm else ONE


def room_for(examples: int, usual_examples: int) -> int:
    """Return the Q16 room of so many examples."""
    return max(ONE, isqrt(examples * ONE * ONE // usual_examples))


def unlocked(
    given: RoundInput, voters: Sequence[Candidate], harmless: Collection[int], usual_examples: int
) -> Mapping[int, int]:
    """Return the examples that count, by index, for those of the `voters` that have an agreed size."""
    cap = given.config.gates.sample_cap
    claims = {c.index: vector_of(c).n_samples for c in voters}
    sized = [index for index in claims if agreed_size(given, index)]
    whole = {index: claims[index] for index in sized if index in harmless}
    counted = {index: min(claim, cap * usual_examples >> 16) for index, claim in claims.items()} | whole
    total, others = sum(counted.values()), max(1, len(counted) - 1)
    return {
        index: max(counted[index], min(claims[index], cap * (total - counted[index]) // others >> 16))
        for index in sized
    }


def overclaims(given: RoundInput, claim: int, index: int, usual_examples: int) -> bool:
    """Return whether a member claims so many examples that its update earns nothing."""
    size = agreed_size(given, index)
    credible = BEYOND_AGREED * size if size else BEYOND_USUAL * usual_examples
    return bool(given.config.gates.step_memory) and claim > credible
