"""How much worse than usual an update forecasts on other members' hold-outs, and how that reduces its weight.

Rules:
- the regret of an update is the share by which its hold-out error exceeds the usual one: (1 - score) / (1 -
  usual) - 1, where score is the median of its scores and usual the median over updates, weighted by
  influence. So it means the same in the first round, when any update helps, and in the tenth;
- V8 refuses an update with a regret above `regret_limit`, which honest nodes do not reach;
- an update keeps the share (scale^2 / (scale^2 + regret^2))^2 of its weight, so a group of attackers that
  stays below every limit still loses most of its weight;
- its quality, from which reputation is computed, is the same fraction with PATIENCE times the scale, not
  squared: a node with unusual data has a little regret in every round and keeps its influence.
"""

from __future__ import annotations

from collections.abc import Sequence

from ledgerfed.protocol.score import ONE, weighted_median

PATIENCE = 2


def usual_score(scores: Sequence[int], influences: Sequence[int]) -> int:
    """Return the median of the scores, weighted by influence, Q16; -ONE if nobody has influence."""
    return weighted_median(scores, influences) if any(influences) else -ONE


def regret(score: int, usual: int) -> int:
    """Return the regret of a score in Q16; 0 if it is not worse than usual."""
    return max(0, ((ONE - score) << 16) // max(1, ONE - usual) - ONE)


def share(regretted: int, scale: int) -> int:
    """Return the share of its weight that an update keeps, Q16: ONE without regret, a quarter at `scale`."""
    kept = _fraction(regretted, scale)
    return kept * kept >> 16


def quality(regretted: int, scale: int) -> int:
    """Return an update's quality in Q16: ONE without regret, a half at PATIENCE times `scale`."""
    return _fraction(regretted, PATIENCE * scale)


def _fraction(regretted: int, scale: int) -> int:
    return (scale * scale << 16) // (scale * scale + regretted * regretted)
