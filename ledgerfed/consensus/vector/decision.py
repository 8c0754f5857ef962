"""Decides a round of the scheme `vector`: which differences count, and the model that they make.

An honest update often makes another member's loss worse, since their data differ. So a bad score alone
refuses next to nothing. Rules:
- `min_updates` updates with influence must pass the gates V1-V6;
- V7 refuses an update that is reversed (`consensus.vector.direction`);
- validators **find an update below** a score if more than f of them say so, and so does the median of the
  scores that count, where there is one. So f liars refuse nothing, even if an honest validator is away;
- V8 refuses an update that they find below `score_floor`;
- V8 refuses one that they find below minus `regret_limit` if it is also long: `outlier_factor` times the
  usual norm, or half that if it goes against the model's progress. The limit grows in proportion for a member
  with more examples than usual, which takes more steps;
- an update with too few scores is admitted: validators whose clients fail cost nobody else a round. V7, the
  clipping and the rule need no scores;
- V7 and V8 refuse neither update of a pair (`RoundInput.is_pair`): unlike members pull against each other;
- the admitted updates must hold more than half of the influence. `consensus.vector.weights` weighs them;
- each has full quality: a member that is unlike the others may get less weight, but no bad name.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from math import isqrt
from typing import Final

from ledgerfed.consensus.collusion import scores_of
from ledgerfed.consensus.round_input import Candidate, Decision, RoundInput, measured
from ledgerfed.consensus.scores import ScorerWeights, counted_scores
from ledgerfed.consensus.vector.direction import Direction, directions
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.consensus.vector.next_model import next_shards
from ledgerfed.consensus.vector.weights import Usual, clipping, for_a_pair, usual_of, weighed
from ledgerfed.consensus.weights import influences, require_weight
from ledgerfed.errors import RoundAbortedError
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.model import vector_model
from ledgerfed.protocol.quorum import one_honest
from ledgerfed.protocol.score import ONE, lower_median

AGAINST_PROGRESS: Final = -ONE // 8
"""Below this share of agreement, an update goes against the model's progress."""


def decision(given: RoundInput, candidates: Sequence[Candidate], scorer_weights: ScorerWeights) -> Decision:
    """Return the verdicts and the new model; RoundAbortedError: too few updates count."""
    config = given.config
    passed = [c for c in candidates if c.reason is None]
    verdicts = [Verdict(c.index, c.reason or Reason.ADMITTED, measures=c.measures) for c in candidates]
    influence = influences(given, passed)
    if not given.enough_updates.is_met(c.index for c in passed):  # else so many have influence
        raise _aborted(f"{len(passed)} updates passed the gates, {config.min_updates} are needed", verdicts)
    usual = usual_of(passed, influence)
    if given.is_pair(passed):
        usual = for_a_pair(given, usual)
    found = directions(given, passed, influence)
    for c in passed:
        verdicts[c.index] = _judge(given, c, usual, found[c.index], scorer_weights)
    admitted = [c for c in passed if verdicts[c.index].admitted]
    if 2 * sum(influence[c.index] for c in admitted) <= sum(influence.values()):
        raise _aborted("the admitted updates hold no more than half of the influence", verdicts)
    weights, rule = weighed(given, admitted, usual)
    final = require_weight(tuple(replace(v, weight=weights.get(v.index, 0)) for v in verdicts))
    shards = next_shards(given, admitted, weights, rule)
    contributors = sum(v.weight > 0 for v in final)
    model = vector_model(config.schema, contributors, config.width, tuple(map(keccak, shards)))
    return Decision(final, {c.index: ONE for c in admitted}, model, aggregation=rule, shards=shards)


def _judge(
    given: RoundInput, candidate: Candidate, usual: Usual, direction: Direction, scorer_weights: ScorerWeights
) -> Verdict:
    gates = given.config.gates
    heard = counted_scores(given, scorer_weights, candidate.index)
    limit = gates.outlier_factor * usual.norm * max(usual.samples, vector_of(candidate).n_samples)
    limit //= usual.samples * ONE
    if direction.progress < AGAINST_PROGRESS:
        limit //= 2
    measures = dict(candidate.measures) | {
        "clipping": clipping(given, candidate, usual),
        "lead": direction.lead,
        "norm_limit": limit,
        "progress": direction.progress,
    }
    score = lower_median(heard) if heard else None
    verdict = Verdict(candidate.index, Reason.ADMITTED, score, measures=measured(measures), heard=heard)
    if given.is_pair(usual.influence):
        return verdict
    if direction.is_reversed:
        return replace(verdict, reason=Reason.REVERSED)
    is_long = isqrt(candidate.square) > limit
    floor = max(gates.score_floor, -gates.regret_limit) if is_long else gates.score_floor
    return replace(verdict, reason=Reason.LOW_SCORE) if _is_below(given, verdict, floor) else verdict


def _is_below(given: RoundInput, verdict: Verdict, floor: int) -> bool:
    say_so = (index for index, score in scores_of(given, verdict.index).items() if score < floor)
    is_vouched_for = one_honest(given.config.committee).is_met(say_so)
    return is_vouched_for and (verdict.score is None or verdict.score < floor)


def _aborted(why: str, verdicts: Sequence[Verdict]) -> RoundAbortedError:
    """Return the error with the number of each refusal, since an aborted round leaves no manifest."""
    refused = Counter(v.reason for v in verdicts if not v.admitted)
    listed = ", ".join(f"{count} {reason}" for reason, count in sorted(refused.items()))
    return RoundAbortedError(f"{why} ({listed}); the round aborts")
