"""The test of hidden directions: how far each member agrees with the sum of the others.

Rules:
- a member's *level* is the inner product of its direction with the sum of the others, over the length of
  the whole sum and the root of the curvature. That is about a score statistic: for a site whose outcomes
  have nothing to do with the features, it has a mean of 0 and a standard deviation below 1. The sum counts
  as no shorter than chance usually makes it, or directions that cancel would all seem far apart;
- a member proves that its level is at least what it declares (`secagg.nearness`), and LOWEST claims nothing;
- it fails if its level is below AGAINST, and the others agree so well that a reversed site explains that
  better than chance. So few fail where there is little to learn, and nobody for having few events. The
  others' level is the median: a minority that agrees with itself would raise a higher quantile;
- those that fail by at least half as much as the worst are rejected together. The rest may only seem to
  fail because the sum has the worst in it.
"""

from __future__ import annotations

from collections.abc import Mapping
from math import isqrt
from typing import Final

from ledgerfed.protocol.hashing import require_range
from ledgerfed.protocol.risk.descent import LEVELS_A_UNIT, Descent
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.versions import CohortRules

RADIUS: Final = 1 << 18
LENGTH: Final = 5 * ONE // 4
"""A direction is sent within RADIUS, which stands for a root mean square of so many standard errors, Q16."""
LOWEST: Final = -8 * LEVELS_A_UNIT
HIGHEST: Final = 4 * LEVELS_A_UNIT
AGAINST: Final = -LEVELS_A_UNIT // 2
EVIDENCE: Final = 5 * LEVELS_A_UNIT**2 // 2
"""The least product of a failing level's size and the others' level. It is half a log likelihood ratio.
Whatever the strength of the signal, chance gives so much in about two of a hundred honest federations
at worst."""
EARLIER_EVIDENCE: Final = LEVELS_A_UNIT**2
"""The same before rules 13. Chance gives so much in up to one of four."""
FEWEST_DIMENSIONS: Final = 9
"""A direction may be as long as one of so many features. With less room, clipping would leave a clearly
reversed site no more evidence against it than an honest one gets by chance."""
MANY: Final = 8
"""Among so many members, chance has more tries, and a quarter more evidence is needed."""
CHANCE: Final = 12 * RADIUS**2 // 25
"""Three quarters of the square of a direction whose numbers are one standard error each."""


def dimensions(features: int, rules: CohortRules) -> int:
    """Return over how many numbers the root mean square of a direction is taken."""
    return max(features, FEWEST_DIMENSIONS) if rules.spares_honest_sites else features


def radius_at(descent: Descent, level: int, rules: CohortRules) -> int:
    """Return the bound on |2x - S| that proves a level; InvalidValueError: there is no such level."""
    require_range("a level of agreement", level, LOWEST, HIGHEST)
    square = sum(value * value for value in descent.directions)
    if level == LOWEST:
        return isqrt(square) + 1 + 2 * RADIUS
    length = max(square, len(descent.members) * CHANCE)
    numbers = dimensions(len(descent.directions), rules)
    unit = isqrt(length * descent.curvature * RADIUS**2 * ONE // (numbers * LENGTH**2))
    return isqrt(max(0, square - 4 * level * unit // LEVELS_A_UNIT))


def failing(levels: Mapping[int, int], rules: CohortRules) -> tuple[int, ...]:
    """Return the members to reject, the worst first, from the levels of all that were in the sum."""
    others, usual = len(levels) - 1, sorted(levels.values())[len(levels) // 2]
    evidence = EVIDENCE if rules.spares_honest_sites else EARLIER_EVIDENCE
    if len(levels) >= MANY:
        evidence = 5 * evidence // 4

    def fails(level: int) -> bool:
        # a member lowers each other's level by its own part in it, which is given back
        return level < AGAINST and level * (usual * others - level) <= -evidence * others

    failed = sorted((level, index) for index, level in levels.items() if fails(level))
    return tuple(index for level, index in failed if 2 * level <= failed[0][0])
