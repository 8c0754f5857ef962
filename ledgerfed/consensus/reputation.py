"""How a member's reputation changes in a round: bounded, slow to gain, quick to lose.

A member's reputations as a trainer and as a validator (`protocol.reputation`) each have good evidence a and
bad evidence b. A flawless round adds 1 to a. All numbers are Q16 integers, in which ONE, 65536, stands for 1.

Rules, with one step for each certified round:
1. a' = a - a / 16 + good: good evidence fades over about 16 rounds.
2. b' = b - b / 32 + bad: bad evidence fades half as fast.
3. The reputation is R = (a + 1) / (a + b + 4), so a newcomer without evidence has 0.25.
4. An admitted update adds its quality, from 0 to 1, as good evidence and the rest as bad. A rejected one adds
   a penalty, unless its member was barred from the round. A proven fault also brings a *quarantine*, in which
   the member's updates are rejected.
5. A validator's evidence is the better, the nearer its scores lie to the medians. One that scores only some
   of the updates gains only that share of evidence.
6. Absence adds nothing, so R moves towards the newcomer's value. From version 10 of the protocol's rules on,
   `consensus.outages` overrides what absence and missed deadlines cost. A trainer that is not drawn for a
   round takes no step.
7. A trainer's *influence*, the factor on its update's weight, rises from 0 at R = 0.25 to 1 at R = 0.40, and
   is multiplied by a / GROWTH up to 1. So a newcomer whose updates are all good has full influence after five
   rounds. Version 1 of the protocol's rules lacks the second factor.

The fixpoints of the steps bound a below 2^21 and b below 2^26. docs/adr/0019 derives what an attacker can
gain by behaving well for a while.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ledgerfed.protocol.manifest import Conduct, Reason
from ledgerfed.protocol.reputation import Evidence, Reputation
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.versions import RULES_2, Rules

QUARANTINE_ROUNDS = 20
"""For so many rounds after a proven fault, gate V1 rejects the member's updates."""
GROWTH = 4
"""The good evidence that full influence needs, so that a majority of newcomers must be honest for a while."""

# The penalties, as bad evidence:
# - STATISTICAL for a finding that compares members, by distance or by scores, and may strike an honest one;
# - HARD for an update or a reveal that is withheld, malformed, implausible or copied;
# - FAULT for a breach of the protocol that the member's own signatures prove.
STATISTICAL, HARD, FAULT = 2 * ONE, 4 * ONE, 16 * ONE

_PENALTY: Mapping[Reason, int] = dict.fromkeys(Reason, HARD) | {
    Reason.ABSENT: 0,
    Reason.QUARANTINED: 0,
    Reason.OFF_ROSTER: 0,  # its shares came too late for a secure sum
    Reason.EXCLUDED: 0,  # it is left out of a risk model's fit, after an earlier REVERSED
    Reason.FAULT: FAULT,
    Reason.FALSE_PROOF: FAULT,  # that its hidden update is bounded
    Reason.EQUIVOCATION: FAULT,
    Reason.OUTLIER: STATISTICAL,
    Reason.REVERSED: STATISTICAL,  # its update points against the others'
    Reason.UNSCORED: STATISTICAL,
    Reason.LOW_SCORE: STATISTICAL,
    Reason.CONTRADICTS: STATISTICAL,  # its update contradicts the other members' outcomes
}
"""A trainer's bad evidence for each reason of a rejection; HARD for those that are not listed."""

MISCONDUCT: Mapping[Conduct, int] = {
    Conduct.FAULT: FAULT,
    Conduct.UNREVEALED: HARD,
    Conduct.COLLUSION: HARD,
    Conduct.OUTLIER: STATISTICAL,
}
"""A validator's bad evidence for each kind of misconduct."""


def step(evidence: Evidence, positive: int, negative: int) -> Evidence:
    """Return the evidence after a round that adds these Q16 amounts of good and bad (rules 1 and 2)."""
    return Evidence(
        evidence.a - (evidence.a >> 4) + positive,
        evidence.b - (evidence.b >> 5) + negative,
    )


def train_step(reputation: Reputation, reason: Reason, quality: int, round_number: int) -> Reputation:
    """Return a member's reputation after the verdict `reason` on its update (rule 4).

    `quality`, from 0 to ONE, counts only for an admitted update. A quarantine runs from `round_number`.
    """
    if reason is Reason.NOT_DRAWN:
        return reputation
    if reason is Reason.ADMITTED:
        trainer = step(reputation.trainer, quality, ONE - quality)
    else:
        trainer = step(reputation.trainer, 0, _PENALTY[reason])
    quarantined_until = reputation.quarantined_until
    if reason in (Reason.FAULT, Reason.EQUIVOCATION, Reason.FALSE_PROOF):
        quarantined_until = round_number + QUARANTINE_ROUNDS
    return Reputation(trainer, reputation.validator, quarantined_until)


def validate_step(reputation: Reputation, deviation: int, scored: int = 1, due: int = 1) -> Reputation:
    """Return the reputation after a validator's scores deviated from the medians by `deviation` (rule 5).

    With d = `deviation` (Q16), the good part of the round's evidence is (1/2 - d) / (1/2 + d), as in
    BlockFLow, and the rest is bad. A validator that scored only `scored` of `due` updates gains that share of
    both, so leaving scores out earns nothing.
    """
    half = ONE // 2
    positive = max(0, (half - deviation) * ONE // (half + deviation))
    return _step_as_validator(reputation, positive * scored // due, (ONE - positive) * scored // due)


def misconduct_step(reputation: Reputation, conduct: Conduct) -> Reputation:
    """Return the reputation of a validator after this conduct; one that scored nothing only decays."""
    return _step_as_validator(reputation, 0, MISCONDUCT.get(conduct, 0))


def influence(reputation: Reputation, rules: Rules = RULES_2) -> int:
    """Return the Q16 factor that a trainer's reputation puts on its weight and on its vote (rule 7)."""
    ramp = (20 * reputation.trainer.value - 5 * ONE) // 3  # (R - 0.25) / 0.15, in integers
    by_reputation = max(0, min(ONE, ramp))
    if not rules.influence_grows:  # version 1
        return by_reputation
    by_experience = min(ONE, reputation.trainer.a // GROWTH)
    return by_reputation * by_experience >> 16


def deviation(scores: Sequence[int], medians: Sequence[int], allowed: Sequence[int]) -> int | None:
    """Return by how much a validator's scores exceed the allowed distance from the medians, on average.

    The three lists have one Q16 entry for each update that it scored; without any, the result is None. The
    maximum would punish hold-out rows for being different, and the median would miss a lie about few updates.
    """
    excesses = [
        max(0, abs(score - median) - tolerance)
        for score, median, tolerance in zip(scores, medians, allowed, strict=True)
    ]
    return sum(excesses) // len(excesses) if excesses else None


def _step_as_validator(reputation: Reputation, positive: int, negative: int) -> Reputation:
    """Return the reputation with these amounts of good and bad added to its evidence as a validator."""
    return Reputation(
        reputation.trainer,
        step(reputation.validator, positive, negative),
        reputation.quarantined_until,
    )
