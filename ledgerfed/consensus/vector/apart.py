"""Finds the one small member of a network that may be the sole holder of a class.

Such a member points against all others and raises their losses, and clipping would keep the model from
learning its class. Rules:
- an update **descends** if its response is negative, and its cosine with the model's progress is above
  HOSTILE (`consensus.vector.course`). Under `top_k` none does: error feedback makes any response negative;
- a small member's update **stands apart** if it descends, and is the only doubtful one
  (`consensus.vector.doubts`) or, where there is none, far longer than all others.
"""

from __future__ import annotations

from collections.abc import Mapping
from math import isqrt
from typing import Final

from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.consensus.vector.doubts import Doubt
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.consensus.vector.sizes import room
from ledgerfed.consensus.vector.survey import Survey
from ledgerfed.protocol.score import ONE

HOSTILE: Final = -ONE // 3
SHORT: Final = 3 * ONE // 4
"""Under rules 8, an update below this share of the usual norm for its size descends whatever its cosine."""
SMALL: Final = 5
"""Only a member with at most one over this of the examples stands apart, among at least so many."""
APART: Final = 3 * ONE // 2
"""How many times as long as any other an update is that stands apart."""


def descending(given: RoundInput, seen: Survey) -> frozenset[int]:
    """Return the updates that look like descent on a loss."""
    if given.config.training is None or given.config.training.top_k < ONE:
        return frozenset()
    indices = set()
    for index, length in _lengths(given, seen).items():
        bearing = seen.bearings[index]
        is_short = length * ONE < SHORT * seen.usual.norm and not given.rules.has_fewer_exceptions
        if bearing.response < 0 and (is_short or bearing.cosine > HOSTILE):
            indices.add(index)
    return frozenset(indices)


def standing_apart(given: RoundInput, seen: Survey, against: Mapping[int, Doubt]) -> int | None:
    """Return the update that stands apart, if one does."""
    lengths = {i: length for i, length in _lengths(given, seen).items() if seen.usual.influence[i]}
    doubtful = [index for index in lengths if against[index].is_doubtful]
    longest = max(doubtful or lengths, key=lambda index: (lengths[index], index))
    if doubtful:
        is_alone = doubtful == [longest]
    else:
        is_alone = all(lengths[longest] * ONE >= APART * lengths[i] for i in lengths if i != longest)
    examples = {c.index: vector_of(c).n_samples for c in seen.passed}
    is_small = len(lengths) >= SMALL and SMALL * examples[longest] <= sum(examples.values())
    return longest if is_alone and is_small and longest in descending(given, seen) else None


def _lengths(given: RoundInput, seen: Survey) -> dict[int, int]:
    """Return each update's norm over its room."""
    return {c.index: isqrt(c.square) * ONE // room(given, c, seen.usual.samples) for c in seen.passed}
