"""Turns a validator's losses, of any sign and scale, into scores that validators can compare.

From rules 8, a validator compares an update that needs a score with one ordinary update. Each validator takes
another, so the median of their scores compares it with the usual one. Before, the gain of an update is
 the base model's loss less the loss with that update added. Rules:
- an update is compared with the usual one, whose gain is the upper median. A validator whose data are unlike
  all the others' sees only losses, and still gives the usual update 0;
- the unit is the size of the base model's loss, plus that of the usual gain, plus the gains' median distance
  from it. The last two keep scores moderate where the loss passes through zero;
- an update that is x units better than usual scores x / (1 + |x|), and one without a finite loss -1.
"""

from __future__ import annotations

from collections.abc import Mapping
from fractions import Fraction
from math import isfinite
from statistics import median_high, median_low

from ledgerfed.consensus import RoundInput
from ledgerfed.protocol.score import ONE


def most_scored(given: RoundInput) -> int:
    """Return how many updates are scored in a round: so many that the members evaluate twice on average."""
    return max(1, 2 * len(given.reputations) // len(given.config.committee) - 1)


def score_against(usual: float, loss: float) -> int:
    """Return the Q16 score of a `loss` beside a finite `usual` one, whose size is the unit."""
    if not isfinite(loss):
        return -ONE
    lead = Fraction(usual) - Fraction(loss)
    return round(ONE * lead / (abs(lead) + abs(Fraction(usual)))) if lead else 0


def scores_of_losses(before: float, after: Mapping[int, float]) -> dict[int, int]:
    """Return the Q16 score of each update, from the finite loss of the base model and those with each."""
    base = Fraction(before)  # differences of huge floats would overflow
    gains = {index: base - Fraction(loss) for index, loss in after.items() if isfinite(loss)}
    scores = dict.fromkeys(after, -ONE)
    if gains:
        usual = median_high(gains.values())
        leads = {index: gain - usual for index, gain in gains.items()}
        unit = abs(base) + abs(usual) + median_low(map(abs, leads.values()))
        scores |= {index: round(ONE * x / (abs(x) + unit)) if unit else 0 for index, x in leads.items()}
    return scores
