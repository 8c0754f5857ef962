"""Decides a round: a pure function in integers from evidence to outcome.

Rules:
- with fewer than 2f + 1 score reveals the round aborts. Two or three validators must all reveal: a proposer
  could else leave the others' scores out, and have them charged for it;
- V3 an update counts as available when f + 1 reveals hold it;
- the scheme judges the updates that pass the gates V1-V6, weighs them and makes the model
  (`consensus.scheme`);
- the round aborts if fewer than `min_updates` admitted updates have influence, or if none keeps any weight;
  it never falls back to a plain mean. An aborted round changes nothing. The scheme `vector` counts its
  updates before V7 and V8 (`consensus.vector.decision`);
- hidden updates are not judged: their sum is verified (`consensus.secure.verification`), and the scheme
  takes it whole. So does the scheme `sum` with open updates (`consensus.summed_round`).
"""

from __future__ import annotations

from collections.abc import Sequence

from ledgerfed.consensus import reputation
from ledgerfed.consensus.gates import pass_gates
from ledgerfed.consensus.history import shown_openings
from ledgerfed.consensus.outages import excuse_outages, validators_with_other_updates
from ledgerfed.consensus.round_input import (
    Decision,
    RoundInput,
)
from ledgerfed.consensus.scheme import open_rules
from ledgerfed.consensus.scores import scorers, validated, weigh_scorers
from ledgerfed.consensus.summed_round import conclude, open_sum, verified_sum
from ledgerfed.errors import InvalidValueError, RoundAbortedError, VerificationError
from ledgerfed.protocol.manifest import Outcome, Scorer
from ledgerfed.protocol.reputation import Reputation


def decide(given: RoundInput) -> Outcome:
    """Return the outcome of a round from authenticated evidence.

    Raises:
        RoundAbortedError: too few reveals, too few verified updates with influence, or their sum does not fit
            the integers of the model.
        VerificationError: the evidence holds a false sum, or one where updates are open.
    """
    enough = given.config.enough_reveals
    revealed = [one.index for one in given.evidence.reveals]
    if not enough.is_met(revealed):
        raise RoundAbortedError(
            f"{enough.count(revealed)} score reveals, {enough.needed} are needed; the round aborts"
        )
    if given.config.privacy is not None:
        return conclude(given, verified_sum(given))
    if given.evidence.opened is not None:
        raise VerificationError(
            f"round {given.evidence.round}: the evidence holds a sum, and updates are open"
        )
    if given.config.has_sums:
        return conclude(given, open_sum(given))
    rules = open_rules(given.config)
    candidates = pass_gates(given, available(given))
    scorer_weights = weigh_scorers(given, private=rules.private_scores)
    try:
        decided = rules.decision(given, candidates, scorer_weights)
    except InvalidValueError as error:
        raise RoundAbortedError(f"the updates cannot be added up; the round aborts: {error}") from error
    conduct = scorers(given, scorer_weights, decided.verdicts, rules.leeway)
    outcome = Outcome(
        federation=given.evidence.federation,
        round=given.evidence.round,
        base_model=given.base.hash(),
        evidence=given.evidence.hash(),
        verdicts=decided.verdicts,
        model=decided.model,
        reputations=_new_reputations(given, decided, conduct),
        depth=given.config.depth,
        drift=decided.drift,
        stabilised=decided.stabilised,
        aggregation=decided.aggregation or given.config.aggregation,
        scorers=conduct,
        fit=decided.fit,
        shards=decided.shards,
    )
    unjudged = validators_with_other_updates(given, available(given)) if rules.scores_from_updates else ()
    return excuse_outages(given, outcome, unjudged)


def available(given: RoundInput) -> frozenset[int]:
    """Return the indices whose opening at least f + 1 reveals hold; raises as `shown_openings`."""
    return frozenset(o.index for o in shown_openings(given.config, given.evidence, given.payloads))


def _new_reputations(
    given: RoundInput, decided: Decision, conduct: Sequence[Scorer]
) -> tuple[Reputation, ...]:
    verdicts, number = decided.verdicts, given.evidence.round
    trained = [
        before
        if v.index in decided.unjudged
        else reputation.train_step(before, v.reason, decided.qualities.get(v.index, 0), number)
        for v, before in zip(verdicts, given.reputations, strict=True)
    ]
    return tuple(validated(given, verdicts, conduct, index, r) for index, r in enumerate(trained))
