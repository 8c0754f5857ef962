"""Limits what absence and missed deadlines cost in reputation, from version 10 of the protocol's rules on.

This is the last step of a round's decision. By now each member has taken the *usual* step of reputation
(`consensus.reputation`): its good and bad evidence, as a trainer and as a validator, has faded a little, and
a missed deadline has added the full penalty. But nothing tells a broken line from withholding, so this file
takes that step back, and charges only repetition. A *trainer* sends an update, and a *validator* scores the
others' updates; each first commits to a hash, and must then reveal what it stands for in time.

Rules:
1. A trainer that is absent, or was not in time for a secure sum, keeps its evidence as it was, good and bad.
   So does a validator that is absent or scored nothing. An outage thus costs the same however long it lasts.
2. A trainer *misses* a round if too few validators got or scored the update that it committed to. A validator
   misses one if its committed scores were not revealed.
3. In each role, a miss adds PROBATION rounds of *probation*, up to LONGEST_PROBATION. Only a round with an
   admitted update, or with scores that are *heard* (revealed, and under no suspicion), takes one off.
4. A miss without probation counts as absence. Any other costs the share probation / LONGEST_PROBATION of its
   full penalty.
5. A member's verdict carries both probations to the next round, among its named numbers, unless they are 0.
6. Where scores follow from the updates alone, a validator that held other updates than the round's available
   ones must deviate. It counts as absent; an audit still computes its scores again.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from typing import Final

from ledgerfed.consensus.reputation import HARD, STATISTICAL, step
from ledgerfed.consensus.round_input import RoundInput, last_measures, measured
from ledgerfed.protocol.manifest import Conduct, Outcome, Reason, Scorer
from ledgerfed.protocol.reputation import Evidence
from ledgerfed.protocol.score import NOT_HELD

TRAINER_PROBATION: Final = "probation"
VALIDATOR_PROBATION: Final = "validator_probation"
"""The names under which a verdict carries the two probations (rule 5)."""
PROBATION: Final = 8
"""So at most one in nine of a member's commitments is missed for free."""
LONGEST_PROBATION: Final = 4 * PROBATION
"""The fifth miss in a row has the full penalty."""

_FULL_PENALTY: Final = {Reason.WITHHELD: HARD, Reason.UNSCORED: STATISTICAL}
"""The verdicts that are a trainer's miss (rule 2), with the bad evidence that each adds at most: as much as
four flawless rounds add of good evidence (HARD), or two (STATISTICAL)."""


def excuse_outages(round_input: RoundInput, outcome: Outcome, unjudged: Collection[int] = ()) -> Outcome:
    """Return the outcome with these rules in place of the usual steps of reputation, where they apply.

    `unjudged` are the validators of rule 6, which count as absent.
    """
    if not round_input.rules.excuses_outages:
        return outcome
    scorers = {scorer.index: scorer for scorer in outcome.scorers}
    scorers |= {index: Scorer(index, Conduct.ABSENT) for index in unjudged}
    verdicts, reputations = [], []
    for verdict, before, usual in zip(
        outcome.verdicts, round_input.reputations, outcome.reputations, strict=True
    ):
        previous_measures = last_measures(round_input, verdict.index)
        trainer, trainer_probation = _step_trainer(
            verdict.reason, before.trainer, usual.trainer, previous_measures.get(TRAINER_PROBATION, 0)
        )
        validator, validator_probation = _step_validator(
            scorers.get(verdict.index),
            before.validator,
            usual.validator,
            previous_measures.get(VALIDATOR_PROBATION, 0),
        )
        # Rule 5.
        probations = {TRAINER_PROBATION: trainer_probation, VALIDATOR_PROBATION: validator_probation}
        measures = dict(verdict.measures) | {name: rounds for name, rounds in probations.items() if rounds}
        verdicts.append(replace(verdict, measures=measured(measures)))
        reputations.append(replace(usual, trainer=trainer, validator=validator))
    return replace(outcome, verdicts=tuple(verdicts), reputations=tuple(reputations))


def validators_with_other_updates(round_input: RoundInput, available: frozenset[int]) -> frozenset[int]:
    """Return the validators whose reveals hold more or fewer updates than the `available` ones."""
    return frozenset(
        reveal.index
        for reveal in round_input.evidence.reveals
        if {index for index, score in enumerate(reveal.scores) if score != NOT_HELD} != available
    )


def _step_trainer(reason: Reason, before: Evidence, usual: Evidence, probation: int) -> tuple[Evidence, int]:
    """Return a trainer's evidence and probation after the round, where `usual` is the usual step's."""
    if reason in _FULL_PENALTY:
        return _charge_miss(before, _FULL_PENALTY[reason], probation)
    if reason in (Reason.ABSENT, Reason.OFF_ROSTER):  # rule 1; the latter was too late for a secure sum
        return before, probation
    if reason is Reason.ADMITTED:
        return usual, max(0, probation - 1)
    return usual, probation


def _step_validator(
    scorer: Scorer | None, before: Evidence, usual: Evidence, probation: int
) -> tuple[Evidence, int]:
    """Return a validator's evidence and probation after the round; `scorer` is None off the committee."""
    if scorer is None:
        return usual, probation
    if scorer.conduct is Conduct.UNREVEALED:
        return _charge_miss(before, HARD, probation)
    if scorer.conduct is Conduct.ABSENT:
        return before, probation
    if scorer.conduct is Conduct.HEARD:
        has_scored = scorer.deviation is not None
        evidence = usual if has_scored else before
        return evidence, max(0, probation - 1)
    return usual, probation


def _charge_miss(evidence: Evidence, penalty: int, probation: int) -> tuple[Evidence, int]:
    """Return the evidence and the probation after a miss (rules 3 and 4)."""
    if probation:
        evidence = step(evidence, positive=0, negative=penalty * probation // LONGEST_PROBATION)
    return evidence, min(LONGEST_PROBATION, probation + PROBATION)
