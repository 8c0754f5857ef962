"""What a round's updates of a network show before anybody has scored them.

A validator needs that twice: to choose what it scores, and to decide.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache

from ledgerfed.consensus.round_input import Candidate, RoundInput
from ledgerfed.consensus.vector.course import Bearing, Course
from ledgerfed.consensus.vector.direction import Direction
from ledgerfed.consensus.vector.measures import reversals
from ledgerfed.consensus.vector.running import Statistics
from ledgerfed.consensus.vector.sizes import major, within_size
from ledgerfed.consensus.vector.weights import Usual, for_a_pair, usual_of
from ledgerfed.consensus.weights import influences


@dataclass(frozen=True, slots=True, eq=False)
class Survey:
    """The updates that `passed` the gates V1-V6, within their sizes and without their running `statistics`.

    The mappings are by index. An update that is not new has no influence in `usual`. An update that goes
    backwards is not `major`, whatever its size.
    """

    passed: Sequence[Candidate]
    statistics: Statistics
    course: Course | None
    bearings: Mapping[int, Bearing]
    usual: Usual
    directions: Mapping[int, Direction]
    major: frozenset[int]


def survey(given: RoundInput, passed: Sequence[Candidate]) -> Survey:
    """Return the survey of one or more updates that passed the gates V1-V6."""
    unscored = replace(given.evidence, history=(), commitments=(), reveals=())
    return _surveyed(replace(given, evidence=unscored), tuple(passed))


@lru_cache(maxsize=1)
def _surveyed(given: RoundInput, candidates: tuple[Candidate, ...]) -> Survey:
    statistics = Statistics.of(given, candidates)
    passed = [statistics.left_out(within_size(given, c)) for c in candidates]
    earned = influences(given, passed)
    course = Course.of(given, passed)
    bearings = dict.fromkeys(earned, Bearing()) if course is None else course.bearings(earned)
    usual = usual_of(passed, {index: value * bearings[index].is_new for index, value in earned.items()})
    if given.is_pair(passed):
        usual = for_a_pair(given, usual)
    directions = reversals(given, passed, usual, bearings)
    undamped = frozenset(index for index in major(given, passed) if not directions[index].is_backwards)
    return Survey(passed, statistics, course, bearings, usual, directions, undamped)
