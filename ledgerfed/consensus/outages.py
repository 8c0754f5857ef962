"""What absence and missed deadlines cost in reputation, from rules 10 on, in every scheme.

No evidence tells a broken line from withholding, so only repetition is charged. Rules:
1. a trainer that is absent or off a sum's roster keeps its evidence as it is, good and bad. So does a
   validator that is absent or scored nothing. An outage thus costs the same however many rounds it spans;
2. a trainer *misses* a round if too few validators got or scored the update that it committed to. A validator
   misses one if its committed scores were not revealed;
3. in each role, a miss adds PROBATION rounds of *probation*, up to LONGEST_PROBATION. Only a round with an
   admitted update, or with scores that are heard, takes one off;
4. a miss without probation counts as absence. Any other costs the share probation / LONGEST_PROBATION of its
   full penalty;
5. a member's verdict carries both probations as measures, unless they are 0;
6. where scores follow from the updates alone, a validator that held others than the available ones must
   deviate. It counts as absent; an audit still computes its scores again.

Internal: it may change in any release.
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
PROBATION: Final = 8
"""So at most one in nine of a member's commitments is missed for free."""
LONGEST_PROBATION: Final = 4 * PROBATION
"""The fifth miss in a row has the full penalty."""

_FULL_PENALTY: Final = {Reason.WITHHELD: HARD, Reason.UNSCORED: STATISTICAL}


def excuse_outages(given: RoundInput, outcome: Outcome, unjudged: Collection[int] = ()) -> Outcome:
    """Return the outcome with these rules in place of the usual steps of reputation, where they apply.

    `unjudged` are the validators of rule 6.
    """
    if not given.rules.excuses_outages:
        return outcome
    scorers = {scorer.index: scorer for scorer in outcome.scorers}
    scorers |= {index: Scorer(index, Conduct.ABSENT) for index in unjudged}
    verdicts, reputations = [], []
    for verdict, before, usual in zip(outcome.verdicts, given.reputations, outcome.reputations, strict=True):
        last = last_measures(given, verdict.index)
        trainer, trainer_probation = _trainer_step(
            verdict.reason, before.trainer, usual.trainer, last.get(TRAINER_PROBATION, 0)
        )
        validator, validator_probation = _validator_step(
            scorers.get(verdict.index), before.validator, usual.validator, last.get(VALIDATOR_PROBATION, 0)
        )
        probations = {TRAINER_PROBATION: trainer_probation, VALIDATOR_PROBATION: validator_probation}
        measures = dict(verdict.measures) | {name: rounds for name, rounds in probations.items() if rounds}
        verdicts.append(replace(verdict, measures=measured(measures)))
        reputations.append(replace(usual, trainer=trainer, validator=validator))
    return replace(outcome, verdicts=tuple(verdicts), reputations=tuple(reputations))


def validators_with_other_updates(given: RoundInput, available: frozenset[int]) -> frozenset[int]:
    """Return the validators whose reveals hold more or fewer updates than the `available` ones."""
    return frozenset(
        reveal.index
        for reveal in given.evidence.reveals
        if {index for index, score in enumerate(reveal.scores) if score != NOT_HELD} != available
    )


def _trainer_step(reason: Reason, before: Evidence, usual: Evidence, probation: int) -> tuple[Evidence, int]:
    """Return a trainer's evidence and probation after the round."""
    if reason in _FULL_PENALTY:
        return _charge_miss(before, _FULL_PENALTY[reason], probation)
    if reason in (Reason.ABSENT, Reason.OFF_ROSTER):
        return before, probation
    if reason is Reason.ADMITTED:
        return usual, max(0, probation - 1)
    return usual, probation


def _validator_step(
    scorer: Scorer | None, before: Evidence, usual: Evidence, probation: int
) -> tuple[Evidence, int]:
    """Return a validator's evidence and probation after the round; `scorer` is None without a seat."""
    if scorer is None:
        return usual, probation
    if scorer.conduct is Conduct.UNREVEALED:
        return _charge_miss(before, HARD, probation)
    if scorer.conduct is Conduct.ABSENT:
        return before, probation
    if scorer.conduct is Conduct.HEARD:
        evidence = before if scorer.deviation is None else usual
        return evidence, max(0, probation - 1)
    return usual, probation


def _charge_miss(evidence: Evidence, penalty: int, probation: int) -> tuple[Evidence, int]:
    """Return the evidence and the probation after a miss (rules 3 and 4)."""
    if probation:
        evidence = step(evidence, 0, penalty * probation // LONGEST_PROBATION)
    return evidence, min(LONGEST_PROBATION, probation + PROBATION)
