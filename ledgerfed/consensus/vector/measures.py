"""Measures the direction and the length of a network's updates, as every verdict records them.

Rules:
- an update is **reversed** as `consensus.vector.direction` says;
- so is one that is longer than `trace_cap` times the usual norm and its room, if its cosine with the model's
  progress is below BACKWARDS while the usual one is above FORWARDS (`consensus.vector.course`). It may have
  reversed its few large values, and kept the signs of the rest;
- an update is **long** beyond `outlier_factor` times the usual norm and its room, or half that if it goes
  against the model's progress. Without `step_memory`, the claimed examples over the usual number stand for
  the room.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from math import isqrt
from typing import Final

from ledgerfed.consensus.round_input import Candidate, RoundInput, measured
from ledgerfed.consensus.scores import ScorerWeights, counted_scores
from ledgerfed.consensus.vector.course import Bearing
from ledgerfed.consensus.vector.direction import Direction, directions
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.consensus.vector.sizes import room
from ledgerfed.consensus.vector.weights import Usual
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.score import ONE, lower_median, weighted_median

AGAINST_PROGRESS: Final = -ONE // 8
"""Below this share of agreement, an update goes against the model's progress."""
BACKWARDS: Final = -ONE // 4
FORWARDS: Final = ONE // 16


def reversals(
    given: RoundInput, passed: Sequence[Candidate], usual: Usual, bearings: Mapping[int, Bearing]
) -> Mapping[int, Direction]:
    """Return the direction of each update that passed the gates V1-V6, by index."""
    found = dict(directions(given, passed, usual.influence))
    usual_cosine = weighted_median([bearings[i].cosine for i in usual.influence], [*usual.influence.values()])
    for c in passed:
        longest = given.config.gates.trace_cap * room(given, c, usual.samples) * usual.norm >> 32
        goes_backwards = bearings[c.index].cosine < BACKWARDS and usual_cosine > FORWARDS
        if goes_backwards and isqrt(c.square) > longest:
            found[c.index] = replace(found[c.index], is_reversed=True, is_backwards=True)
    return found


def with_scores(
    given: RoundInput, candidate: Candidate, usual: Usual, direction: Direction, scorer_weights: ScorerWeights
) -> Verdict:
    """Return the verdict that admits an update, with the scores that count and its direction."""
    heard = counted_scores(given, scorer_weights, candidate.index)
    measures = dict(candidate.measures) | {
        "lead": direction.lead,
        "norm_limit": norm_limit(given, candidate, usual, direction),
        "progress": direction.progress,
    }
    score = lower_median(heard) if heard else None
    return Verdict(candidate.index, Reason.ADMITTED, score, measures=measured(measures), heard=heard)


def norm_limit(given: RoundInput, candidate: Candidate, usual: Usual, direction: Direction) -> int:
    """Return the norm beyond which an update is long."""
    return _norm_limit(given, candidate, usual) // (2 if direction.progress < AGAINST_PROGRESS else 1)


def _norm_limit(given: RoundInput, candidate: Candidate, usual: Usual) -> int:
    gates = given.config.gates
    if gates.step_memory:
        return gates.outlier_factor * usual.norm * room(given, candidate, usual.samples) >> 32
    claimed = max(usual.samples, vector_of(candidate).n_samples)
    return gates.outlier_factor * usual.norm * claimed // (usual.samples * ONE)
