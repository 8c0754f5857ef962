"""Measures how much worse an update forecasts than the round's median update, and what that costs it.

An update counts here with the median of the validators' scores (`protocol.score`), so 1 - score is the share
of their hold-out error that is left. Gate V8 and the weights use the regret of `protocol.round_limits`. All
numbers are Q16 integers, in which ONE, 65536, stands for 1.

Rules:
1. The regret is the share by which an update's hold-out error exceeds the usual one:
   (1 - score) / (1 - usual) - 1, where `usual` is the median score over updates, weighted by their authors'
   influence (0 to 1, from reputation). So it means the same in the first round, when any update helps, and in
   the tenth.
2. Gate V8 rejects an update with a regret above `regret_limit`, which honest members do not reach.
3. An update keeps the share (scale^2 / (scale^2 + regret^2))^2 of its weight, where scale is `regret_scale`.
   So a group of attackers that stays below every limit still loses most of its weight.
4. Its *quality*, by which its author's reputation grows, is the same fraction with PATIENCE times the scale,
   not squared: a member with unusual data has a little regret in every round, and keeps its influence.
"""

from __future__ import annotations

from collections.abc import Sequence

from ledgerfed.protocol.score import ONE, weighted_median

PATIENCE = 2
"""Reputation forgives so many times the regret that the weight does (rule 4)."""


def usual_score(scores: Sequence[int], influences: Sequence[int]) -> int:
    """Return the median of the scores, weighted by influence, Q16; -ONE if nobody has influence."""
    return weighted_median(scores, influences) if any(influences) else -ONE


def regret(score: int, usual: int) -> int:
    """Return the Q16 regret of a score; 0 if it is not worse than usual (rule 1)."""
    error, usual_error = ONE - score, max(1, ONE - usual)
    return max(0, (error << 16) // usual_error - ONE)


def share(regretted: int, scale: int) -> int:
    """Return the Q16 share of its weight that an update with the regret `regretted` keeps (rule 3).

    It is 1 without regret, and 1/4 with a regret of `scale`.
    """
    factor = _fade(regretted, scale)
    return factor * factor >> 16


def quality(regretted: int, scale: int) -> int:
    """Return the Q16 quality of an update with the regret `regretted` (rule 4).

    It is 1 without regret, and 1/2 with a regret of PATIENCE times `scale`.
    """
    return _fade(regretted, PATIENCE * scale)


def _fade(its_regret: int, scale: int) -> int:
    """Return scale^2 / (scale^2 + regret^2) in Q16."""
    return (scale * scale << 16) // (scale * scale + its_regret * its_regret)
