"""Decides a round of the scheme `vector`: which differences count, and the model that they make.

Rules:
- `min_updates` updates with influence must pass the gates V1-V6;
- an update that brings nothing new (`consensus.vector.novelty`) has no influence in the round, and so no
  weight. If it is admitted, it has the quality 0;
- V7 and V8 judge the updates (`consensus.vector.judging`), and those of members with unlike data are excused
  (`consensus.vector.unlike`);
- the admitted updates must hold more than half of the influence. `consensus.vector.weights` weighs them;
- a new update with a credible claim (`consensus.vector.sizes`) has full quality: a member that is unlike the
  others may get less weight, but no bad name.

Without `step_memory` every update is new, none is excused or spared, and no size is agreed.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from math import isqrt

from ledgerfed.consensus.round_input import Candidate, Decision, RoundInput, measured
from ledgerfed.consensus.scores import ScorerWeights
from ledgerfed.consensus.vector.course import Bearing, Course
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.consensus.vector.judging import judged
from ledgerfed.consensus.vector.next_model import next_shards
from ledgerfed.consensus.vector.running import Statistics
from ledgerfed.consensus.vector.sizes import agreed_size, overclaims, unlocked, within_size
from ledgerfed.consensus.vector.unlike import unlike
from ledgerfed.consensus.vector.weights import (
    Leeway,
    Usual,
    clipping,
    counted_examples,
    for_a_pair,
    usual_of,
    weighed,
)
from ledgerfed.consensus.weights import influences, require_weight
from ledgerfed.errors import RoundAbortedError
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.model import GlobalModel, vector_model
from ledgerfed.protocol.score import ONE
from ledgerfed.released import keep_released


def decision(given: RoundInput, candidates: Sequence[Candidate], scorer_weights: ScorerWeights) -> Decision:
    """Return the verdicts and the new model; RoundAbortedError: too few updates count."""
    verdicts = [Verdict(c.index, c.reason or Reason.ADMITTED, measures=c.measures) for c in candidates]
    passed = [c for c in candidates if c.reason is None]
    if not given.enough_updates.is_met(c.index for c in passed):  # else so many have influence
        needed = given.enough_updates.needed
        raise _aborted(f"{len(passed)} updates passed the gates, {needed} are needed", verdicts)
    statistics, claims = Statistics.of(given, passed), {c.index: vector_of(c).n_samples for c in passed}
    passed = [statistics.left_out(within_size(given, c)) for c in passed]
    earned = influences(given, passed)
    course = Course.of(given, passed)
    bearings = dict.fromkeys(earned, Bearing()) if course is None else course.bearings(earned)
    influence = {index: value * bearings[index].is_new for index, value in earned.items()}
    usual = usual_of(passed, influence)
    if given.is_pair(passed):
        usual = for_a_pair(given, usual)
    found = judged(given, passed, usual, bearings, scorer_weights)
    apart = unlike(given, found, bearings, influence)
    found |= {index: replace(found[index], reason=Reason.ADMITTED) for index in apart.excused}
    admitted = [c for c in passed if found[c.index].admitted]
    if 2 * sum(influence[c.index] for c in admitted) <= sum(influence.values()):
        why = "the admitted updates hold no more than half of the influence"
        raise _aborted(why, [found.get(v.index, v) for v in verdicts])
    voters, scores = [c for c in admitted if influence[c.index]], {i: v.score for i, v in found.items()}
    leeway = Leeway(
        examples=unlocked(given, voters, scores, usual.samples),
        spared=apart.spared,
        statistics=statistics,
    )
    weights, rule = weighed(given, admitted, usual, leeway)
    credible = {i: not overclaims(given, claim, i, usual.samples) for i, claim in claims.items()}
    for c in passed:
        more = _measures(given, c, usual, leeway, is_credible=credible[c.index])
        if course is not None:
            more |= bearings[c.index].measures | {"unlike": int(c.index in apart.excused)}
        verdicts[c.index] = _with(replace(found[c.index], weight=weights.get(c.index, 0)), more)
    require_weight(tuple(verdicts))
    shards = next_shards(given, admitted, weights, rule)
    model = _model(given, weights, tuple(map(keccak, shards)))
    if course is not None:
        steps, along = course.advanced(model, dict(zip(model.shards, shards, strict=True)).__getitem__)
        shards, model = (*shards, *steps), _model(given, weights, (*model.shards, *map(keccak, steps)))
        verdicts = [_with(v, {"along": along[v.index]}) if v.index in along else v for v in verdicts]
    qualities = {c.index: ONE * (bearings[c.index].is_new and credible[c.index]) for c in admitted}
    return Decision(tuple(verdicts), qualities, model, aggregation=rule, shards=shards)


def _measures(
    given: RoundInput, candidate: Candidate, usual: Usual, leeway: Leeway, *, is_credible: bool
) -> dict[str, int]:
    """Return what went into an update's weight, as its verdict names it."""
    found = {"clipping": clipping(given, candidate, usual, leeway)}
    if not given.config.gates.step_memory:
        return found
    return found | {
        "counted": counted_examples(given, candidate, usual, leeway) // ONE,
        "credible": int(is_credible),
        "norm": isqrt(candidate.square),
        "size": agreed_size(given, candidate.index),
        "spared": int(candidate.index == leeway.spared),
    }


def _with(verdict: Verdict, measures: Mapping[str, int]) -> Verdict:
    return replace(verdict, measures=measured({**dict(verdict.measures), **measures}))


def _model(given: RoundInput, weights: Mapping[int, int], shards: tuple[bytes, ...]) -> GlobalModel:
    contributors = sum(weight > 0 for weight in weights.values())
    return vector_model(given.config.schema, contributors, given.config.width, shards)


def _aborted(why: str, verdicts: Sequence[Verdict]) -> RoundAbortedError:
    """Return the error with the number of each refusal, since an aborted round leaves no manifest."""
    refused = Counter(v.reason for v in verdicts if not v.admitted)
    listed = ", ".join(f"{count} {reason}" for reason, count in sorted(refused.items()))
    return RoundAbortedError(f"{why} ({listed}); the round aborts")


keep_released(__name__)
