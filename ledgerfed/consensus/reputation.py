"""How reputation changes: bounded, slow to gain, quick to lose, in integers.

Each node has one pair (a, b) as trainer and one as validator. Rules, one step per certified round:
- a' = a - (a >> 4) + pos: good evidence fades over about 16 rounds;
- b' = b - (b >> 5) + neg: bad evidence fades half as fast;
- R = (a + 1) / (a + b + 4), so a newcomer without evidence has 0.25;
- absence adds nothing, so R moves towards the newcomer's value. A validator that scores only some of the
  updates gains only that share of evidence;
- a trainer that is not drawn for a round takes no step;
- from rules 10 on, `consensus.outages` decides what absence and missed deadlines cost;
- influence of a trainer: from 0 at R <= 0.25 to 1 at R >= 0.40, times a / GROWTH up to 1, so a newcomer whose
  updates are all good has full influence after five rounds, not after two as under rules 1.

The fixpoints bound a below 2^21 and b below 2^26 (`protocol.reputation`).
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ledgerfed.protocol.manifest import Conduct, Reason
from ledgerfed.protocol.reputation import Evidence, Reputation
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.versions import RULES_2, Rules

QUARANTINE_ROUNDS = 20
GROWTH = 4
"""Rounds of good evidence that are needed for full influence."""
STATISTICAL, HARD, FAULT = 2 * ONE, 4 * ONE, 16 * ONE

_PENALTY: Mapping[Reason, int] = dict.fromkeys(Reason, HARD) | {
    Reason.ABSENT: 0,
    Reason.QUARANTINED: 0,
    Reason.OFF_ROSTER: 0,
    Reason.EXCLUDED: 0,
    Reason.FAULT: FAULT,
    Reason.FALSE_PROOF: FAULT,
    Reason.EQUIVOCATION: FAULT,
    Reason.OUTLIER: STATISTICAL,
    Reason.REVERSED: STATISTICAL,
    Reason.UNSCORED: STATISTICAL,
    Reason.LOW_SCORE: STATISTICAL,
    Reason.CONTRADICTS: STATISTICAL,
}
"""The bad evidence for each refusal."""

MISCONDUCT: Mapping[Conduct, int] = {
    Conduct.FAULT: FAULT,
    Conduct.UNREVEALED: HARD,
    Conduct.COLLUSION: HARD,
    Conduct.OUTLIER: STATISTICAL,
}


def step(evidence: Evidence, positive: int, negative: int) -> Evidence:
    """Return the evidence after one round with these Q16 amounts of good and bad."""
    return Evidence(
        evidence.a - (evidence.a >> 4) + positive,
        evidence.b - (evidence.b >> 5) + negative,
    )


def train_step(reputation: Reputation, reason: Reason, quality: int, round_number: int) -> Reputation:
    """Return the reputation after the verdict `reason`; `quality` (Q16) counts for an admitted update."""
    if reason is Reason.NOT_DRAWN:
        return reputation
    if reason is Reason.ADMITTED:
        trainer = step(reputation.trainer, quality, ONE - quality)
    else:
        trainer = step(reputation.trainer, 0, _PENALTY[reason])
    until = reputation.quarantined_until
    if reason in (Reason.FAULT, Reason.EQUIVOCATION, Reason.FALSE_PROOF):
        until = round_number + QUARANTINE_ROUNDS
    return Reputation(trainer, reputation.validator, until)


def validate_step(reputation: Reputation, deviation: int, scored: int = 1, due: int = 1) -> Reputation:
    """Return the reputation after a validator's scores deviated from the medians by `deviation` (Q16).

    With d = `deviation`, the good part is (1/2 - d) / (1/2 + d) (BlockFLow). If the validator scored only
    `scored` of `due` updates, it gains that share of the evidence, so leaving scores out earns nothing.
    """
    half = ONE // 2
    positive = max(0, (half - deviation) * ONE // (half + deviation))
    return _with_validator(reputation, positive * scored // due, (ONE - positive) * scored // due)


def misconduct_step(reputation: Reputation, conduct: Conduct) -> Reputation:
    """Return the reputation of a validator after this conduct; one that scored nothing only decays."""
    return _with_validator(reputation, 0, MISCONDUCT.get(conduct, 0))


def influence(reputation: Reputation, rules: Rules = RULES_2) -> int:
    """Return the Q16 factor that a trainer's reputation puts on its weight and on its vote in medians."""
    good = max(0, min(ONE, (20 * reputation.trainer.value - 5 * ONE) // 3))
    if not rules.influence_grows:
        return good
    return good * min(ONE, reputation.trainer.a // GROWTH) >> 16


def deviation(scores: Sequence[int], medians: Sequence[int], allowed: Sequence[int]) -> int | None:
    """Return by how much a validator's scores exceed the allowed distance from the medians, on average.

    Floor of the mean, Q16; None when it scored nothing. docs/adr/0019 says why the mean of the excess.
    """
    excess = [max(0, abs(s - m) - a) for s, m, a in zip(scores, medians, allowed, strict=True)]
    return sum(excess) // len(excess) if excess else None


def _with_validator(reputation: Reputation, positive: int, negative: int) -> Reputation:
    return Reputation(
        reputation.trainer,
        step(reputation.validator, positive, negative),
        reputation.quarantined_until,
    )
