"""Decides a round of the network task: which differences count, and how a robust rule combines them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from ledgerfed.aggregation.information import ratio_cap
from ledgerfed.aggregation.vectors import combined, gram, rule_weights
from ledgerfed.consensus.network_gates import vector_of
from ledgerfed.consensus.round_input import Candidate, Decision, RoundInput, order_key
from ledgerfed.consensus.scores import ScorerWeights, counted_scores
from ledgerfed.consensus.weights import discounted, influences, require_enough, require_weight
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.model import vector_model
from ledgerfed.protocol.network_basis import read_network_basis
from ledgerfed.protocol.rule import BY_COORDINATE, Aggregation, Rule
from ledgerfed.protocol.score import ONE, lower_median, weighted_median

FACTOR_BITS: Final = 24


def decision(given: RoundInput, candidates: Sequence[Candidate], scorer_weights: ScorerWeights) -> Decision:
    """Return the verdicts and the new model; RoundAbortedError: too few updates count."""
    config, basis = given.config, read_network_basis(given.config.basis)
    verdicts = [_judge(given, c, scorer_weights) for c in candidates]
    admitted = [c for c in candidates if verdicts[c.index].admitted]
    influence = influences(given, admitted)
    voters = sorted(
        (c for c in admitted if influence[c.index]),
        key=lambda c: order_key(given.evidence.opened_at, c.index),
    )
    require_enough(given, len(voters))
    rule, n, shards = Rule(config.aggregation.rule), len(voters), [vector_of(c) for c in voters]
    hostile = 0 if rule is Rule.MEAN else (n - 1) // 3
    earned = _earned(given, voters, influence)
    if rule in BY_COORDINATE:
        weights, trim = [discounted(given, ONE, c.staleness) for c in voters], hostile
        trim = (n - 1) // 2 if rule is Rule.MEDIAN else hostile
    else:
        parts = rule_weights(rule, gram(basis, shards, given.shard), hostile, range(n))
        raw = [part * earned[c.index] for part, c in zip(parts, voters, strict=True)]
        weights, trim = [(w << 16) // max(1, sum(raw)) for w in raw], None
    for c, weight in zip(voters, weights, strict=True):
        verdicts[c.index] = replace(verdicts[c.index], weight=weight)
    found = require_weight(tuple(verdicts))
    factors = [weight << FACTOR_BITS - 16 for weight in weights]
    made = tuple(combined(basis, given.base, shards, factors, given.shard, trim=trim))
    model = vector_model(config.schema, sum(w > 0 for w in weights), config.width, tuple(map(keccak, made)))
    qualities = {c.index: ONE for c in admitted}
    return Decision(found, qualities, model, aggregation=Aggregation(str(rule), hostile), shards=made)


def _judge(given: RoundInput, candidate: Candidate, scorer_weights: ScorerWeights) -> Verdict:
    verdict = Verdict(candidate.index, candidate.reason or Reason.ADMITTED, measures=candidate.measures)
    scores = () if candidate.reason else counted_scores(given, scorer_weights, candidate.index)
    if not scores:
        return verdict
    verdict = replace(verdict, score=lower_median(scores), heard=scores)
    is_low = lower_median(scores) < given.config.gates.score_floor
    return replace(verdict, reason=Reason.LOW_SCORE) if is_low else verdict


def _earned(
    given: RoundInput, voters: Sequence[Candidate], influence: Mapping[int, int]
) -> Mapping[int, int]:
    claimed = [vector_of(c).n_samples for c in voters]
    usual = weighted_median(claimed, [influence[c.index] for c in voters])
    return {
        c.index: discounted(given, n * ratio_cap(n, given.config.gates.sample_cap, usual), c.staleness)
        * influence[c.index]
        for c, n in zip(voters, claimed, strict=True)
    }
