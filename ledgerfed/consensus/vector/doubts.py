"""Which updates of a network raise a doubt, before any score; from rules 8.

Rules:
- an update **climbs** if its author asks for more of a step after the model has taken it, while the usual
  member asks for less (`consensus.vector.course`). Descent on a loss gives the opposite, however
  unlike the data are;
- it is **doubtful** if it is reversed or longer than its limit (`consensus.vector.measures`). That of a
  major member (`consensus.vector.sizes`) counts as reversed only while it climbs;
- it is **large** if its examples count for more than `sample_cap` times the usual number.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from math import isqrt
from typing import Final

from ledgerfed.consensus.round_input import Candidate, RoundInput, last_measures
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.consensus.vector.measures import norm_limit
from ledgerfed.consensus.vector.survey import Survey
from ledgerfed.protocol.score import ONE, weighted_median

CLIMBED: Final = "climbed"
"""The measure with the rounds in a row that an update's author has climbed."""
PERSISTENT: Final = 4
"""So many climbs in a row are no chance."""
_CLEARLY: Final = 8
"""A climb exceeds the usual descent over this."""


@dataclass(frozen=True, slots=True)
class Doubt:
    """What speaks against an update; its author has `climbed` in so many rounds in a row up to this."""

    is_reversed: bool
    is_long: bool
    is_large: bool
    climbed: int

    @property
    def is_doubtful(self) -> bool:
        """Whether a bad score rejects it."""
        return self.is_reversed or self.is_long

    @property
    def is_no_descent(self) -> bool:
        """Whether it is rejected without a score."""
        return self.climbed >= PERSISTENT // (2 if self.is_reversed else 1)


def doubts(given: RoundInput, found: Survey) -> Mapping[int, Doubt]:
    """Return what speaks against each update, by index."""
    usual, bearings = found.usual, found.bearings
    response = weighted_median([bearings[i].response for i in usual.influence], [*usual.influence.values()])

    def of(c: Candidate) -> Doubt:
        own, direction = bearings[c.index], found.directions[c.index]
        climbs = own.is_new and not c.staleness and response < 0 and own.response > -response // _CLEARLY
        return Doubt(
            is_reversed=direction.is_reversed and (climbs or c.index not in found.major),
            is_long=isqrt(c.square) > norm_limit(given, c, usual, direction),
            is_large=vector_of(c).n_samples * ONE > given.config.gates.sample_cap * usual.samples,
            climbed=climbs * (last_measures(given, c.index).get(CLIMBED, 0) + 1),
        )

    return {c.index: of(c) for c in found.passed}
