"""Decides a round: a pure function in integers from the round's evidence to its outcome.

By now members have committed to their updates and revealed them, and the validators (the committee) have done
the same with their scores of those updates. The evidence holds all of that (`protocol.evidence`). The
*outcome* is a verdict on each member's update, the new global model and the new reputations. Each validator
computes it and signs its hash, and an auditor computes it again.

At most f validators, fewer than a third, may be Byzantine. An update must pass the gates V1 to V8. The
federation's scheme (`consensus.scheme`) has its own gates V5 to V8, and its own aggregation.

The steps:

1. Require the revealed scores of 2f + 1 validators. A committee of two or three must all reveal: whoever
   proposes the evidence could otherwise leave the others' scores out, and have them penalised for it.
2. If the round only adds updates up, the sum makes the outcome, and the steps below do not apply. The sum of
   hidden updates (secure aggregation) is verified; open updates of the scheme `sum` are added up here.
3. Find the available updates: those that f + 1 validators hold, so an honest one too (gate V3).
4. Apply gates V1 to V6, which need no scores: eligibility, one commitment, availability, format, plausible
   values, no copy.
5. Weigh the validators' scores by their reputations, and silence colluders and outliers.
6. Let the scheme apply V7 (distance from the other updates) and V8 (the scores), weigh the admitted updates
   and aggregate them. The scheme derives an update's weight from its author's influence
   (`consensus.reputation`). The round aborts if fewer than `min_updates` admitted updates have influence, or
   if none keeps any weight; it never falls back to a plain mean. For a neural network, that many need only
   pass V1 to V6.
7. Judge each validator by how far its scores lie from the medians.
8. Give each member its new reputation, as a trainer and as a validator.
9. Assemble the outcome. From version 10 of the protocol's rules on, lift the penalties for absence and for a
   single missed deadline, which a network outage may have caused.

An aborted round has no outcome, and changes neither the model nor a reputation.
"""

from __future__ import annotations

from collections.abc import Sequence

from ledgerfed.consensus import reputation
from ledgerfed.consensus.gates import pass_gates
from ledgerfed.consensus.history import shown_openings
from ledgerfed.consensus.outages import excuse_outages, validators_with_other_updates
from ledgerfed.consensus.round_input import Decision, RoundInput
from ledgerfed.consensus.scheme import rules_for_open_updates
from ledgerfed.consensus.scores import scorers, validated, weigh_scorers
from ledgerfed.consensus.summed_round import conclude, open_sum, verified_sum
from ledgerfed.errors import InvalidValueError, RoundAbortedError, VerificationError
from ledgerfed.protocol.manifest import Outcome, Scorer
from ledgerfed.protocol.reputation import Reputation


def decide(given: RoundInput) -> Outcome:
    """Decide a round from its evidence: the verdict on each update, the new model and the new reputations.

    It is a pure function, so every member and every auditor gets the same outcome. The docstring of
    its module, `ledgerfed.consensus.decide`, explains the steps 1 to 9.

    Parameters
    ----------
    given : RoundInput
        The rules, the state before the round, and the evidence, which `authenticate` has checked.

    Returns
    -------
    Outcome
        The round's `verdicts`, `model` and `reputations`.

    Raises
    ------
    RoundAbortedError
        Too few reveals, too few verified updates with influence, or their sum does not fit the integers of
        the model.
    VerificationError
        The evidence holds a false sum, or one where updates are open.
    InvalidValueError
        The input lacks the payload of an available update.
    """
    config, evidence = given.config, given.evidence

    # 1. Enough validators have revealed their scores.
    threshold = config.enough_reveals
    revealers = [reveal.index for reveal in evidence.reveals]
    if not threshold.is_met(revealers):
        raise RoundAbortedError(
            f"{threshold.count(revealers)} score reveals, {threshold.needed} are needed; the round aborts"
        )

    # 2. A sum is taken whole: nobody scores the updates in it.
    if config.privacy is not None:  # secure aggregation
        return conclude(given, verified_sum(given))
    if evidence.opened is not None:  # a total of hidden updates
        raise VerificationError(f"round {evidence.round}: the evidence holds a sum, and updates are open")
    if config.has_sums:  # the scheme `sum`, with updates that validators can read
        return conclude(given, open_sum(given))

    # 3. The updates that an honest validator holds.
    available_updates = available(given)

    # 4. Gates V1 to V6.
    candidates = pass_gates(given, available_updates)

    # 5. Whose scores count, and how much. Scores from validators' own rows always differ a little, so equal
    # ones suggest collusion. Scores that follow from the updates alone are equal anyway.
    scheme_rules = rules_for_open_updates(config)
    scorer_weights = weigh_scorers(given, private=scheme_rules.private_scores)

    # 6. Gates V7 and V8, the weights, and the new global model.
    try:
        decision = scheme_rules.decision(given, candidates, scorer_weights)
    except InvalidValueError as error:
        raise RoundAbortedError(f"the updates cannot be added up; the round aborts: {error}") from error

    # 7. How each validator has scored. A score within the scheme's `leeway` of the median costs nothing.
    judged_scorers = scorers(given, scorer_weights, decision.verdicts, scheme_rules.leeway)

    # 8. The new reputations.
    reputations = _update_reputations(given, decision, judged_scorers)

    # 9. The outcome, without penalties for outages. `depth` is that of the round's Merkle trees. `drift`,
    # `stabilised` and `fit` report on the model: changed data, damped lags, and a risk model's convergence.
    outcome = Outcome(
        federation=evidence.federation,
        round=evidence.round,
        base_model=given.base.hash(),
        evidence=evidence.hash(),
        verdicts=decision.verdicts,
        model=decision.model,
        reputations=reputations,
        depth=config.depth,
        drift=decision.drift,
        stabilised=decision.stabilised,
        aggregation=decision.aggregation or config.aggregation,
        scorers=judged_scorers,
        fit=decision.fit,
        shards=decision.shards,
    )
    excused_validators: frozenset[int] = frozenset()
    if scheme_rules.scores_from_updates:
        # This scheme computes each score from all updates, and from no private rows. So an honest validator
        # that missed an update deviates too, and is not penalised for it.
        excused_validators = validators_with_other_updates(given, available_updates)
    return excuse_outages(given, outcome, excused_validators)


def available(given: RoundInput) -> frozenset[int]:
    """Return the members, by index, whose revealed update at least f + 1 validators hold (step 3).

    A validator's revealed scores say which updates it holds. A member's opening names its payload by hash.

    Raises:
        InvalidValueError: the input lacks the payload of such an update.
    """
    openings = shown_openings(given.config, given.evidence, given.payloads)  # those with f + 1 holders
    return frozenset(opening.index for opening in openings)


def _update_reputations(
    round_input: RoundInput, decision: Decision, judged_scorers: Sequence[Scorer]
) -> tuple[Reputation, ...]:
    """Return all members' reputations after the round, in the order of their indices (step 8)."""
    # As trainers: an admitted update earns its quality, from 0 to 1, and a rejected one a penalty.
    reputations = []
    for verdict, before in zip(decision.verdicts, round_input.reputations, strict=True):
        if verdict.index in decision.unjudged:  # such as a network's update that neither helps nor harms
            as_trainer = before
        else:
            quality = decision.qualities.get(verdict.index, 0)
            as_trainer = reputation.train_step(before, verdict.reason, quality, round_input.evidence.round)
        reputations.append(as_trainer)

    # As validators: `validated` adds what a member's scoring has earned or cost it.
    return tuple(
        validated(round_input, decision.verdicts, judged_scorers, index, as_trainer)
        for index, as_trainer in enumerate(reputations)
    )
