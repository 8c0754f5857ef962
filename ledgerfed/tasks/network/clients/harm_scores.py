"""Measures the harm of a network's updates on a validator's own data, for `consensus.vector.harm`.

A plain loss rises when a member has another event rate, as it does when a member has wrong labels. A loss
with a refitted offset for each output rises only for the second. Rules:
1. All validators score the first SCORED updates of the round's lot (`consensus.vector.lot`). One update that
   points against the others goes first, unless it is rejected without a score. Otherwise a sign flip would
   enter the model until the lot drew it. Only one does, so that decoys cannot keep the lot from the rest.
2. A validator evaluates the round's model, and that model with each clipped update at its FedAvg share,
   up to LARGEST_SHARE.
3. The **unit** is the first model's loss, taken as one to MOST_NULL_LOSSES null losses. Otherwise a
   pretrained model would make the gate too strict, and a target far from zero would make it blind.
4. The rise is the smaller of those of the plain and of the refitted loss, over the share. Offsets make up
   for at most MOST_REFITTED units: more is no other event rate, but an error such as another unit.
5. The harm is that rise, in units. The score is minus the harm.
6. Honest updates raise the others' loss too, through client drift and overfitting. They change the model's
   calibration, whereas wrong labels destroy its discrimination. So harm counts in full only as far as the
   update, over its share, takes more than DRIFT of the agreement. Otherwise it counts for MISCALIBRATION.
   An update that is beyond its norm limit, or points back at the first model, is no drift. Under `top_k`,
   where climbing does not show, neither is one that points against the others.
7. A harmful member's update gets neither clipping nor that discount. Both grow as the model converges without
   it, so it would seem mended.
8. A validator that has joined or restarted evaluates the first model in place of one update.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from math import isfinite, isqrt, nan
from typing import Final

from ledgerfed.consensus import RoundInput
from ledgerfed.consensus.round_input import Candidate, last_measures
from ledgerfed.consensus.vector.apart import HOSTILE
from ledgerfed.consensus.vector.doubts import Doubt, doubts
from ledgerfed.consensus.vector.gates import vector_of
from ledgerfed.consensus.vector.harm import HARMFUL
from ledgerfed.consensus.vector.lot import by_lot
from ledgerfed.consensus.vector.sizes import exempt, ordinary_size, overclaims
from ledgerfed.consensus.vector.survey import Survey
from ledgerfed.consensus.vector.weights import Leeway, clipping
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.network.clients.learner import AGREEMENT, NULL_LOSS, REFITTED_LOSS, Evaluated

SCORED: Final = 2
LARGEST_SHARE: Final = 1 / 3
"""The rise grows with the square of a long step, which would count against an honest giant."""
MOST_NULL_LOSSES: Final = 4
"""An untrained model of ten classes has 3.3 at a validator that holds two of them."""
MOST_REFITTED: Final = 2
DRIFT: Final = 0.3
"""Honest sites seldom take more of the agreement, and reversed labels mostly take over half."""
MISCALIBRATION: Final = 1 / 8
"""A ruinous scale or offset leaves the agreement as it is, and still reaches the limit."""
LARGEST_HARM: Final = 0.25
"""Honest scores then lie within the distance that costs a validator no reputation."""


@dataclass(slots=True)
class FirstModel:
    """A validator's evaluation of the first model, which it keeps from round to round."""

    evaluated: Evaluated | None = None


@dataclass(frozen=True, slots=True)
class Trial:
    """An update that is due for a score, with its `share` of the examples; `may_drift` allows rule 6."""

    candidate: Candidate
    share: float
    clipping: float
    may_drift: bool


def due_trials(given: RoundInput, seen: Survey) -> list[Trial]:
    """Return the updates that the round scores, the most urgent first (rule 1)."""
    usual = seen.usual
    sizes = {}
    for candidate in seen.passed:
        claim = vector_of(candidate).n_samples
        is_credible = not overclaims(given, claim, candidate.index, usual.samples)
        sizes[candidate.index] = claim if is_credible else usual.samples
    leeway = Leeway(sizes, statistics=seen.statistics, ordinary=ordinary_size(given))
    candidates = {c.index: c for c in seen.passed}
    clips = {index: clipping(given, c, usual, leeway) for index, c in candidates.items()}
    pulls = {index: sizes[index] * clips[index] * isqrt(c.square) for index, c in candidates.items()}
    against = doubts(given, seen)
    is_sparse = given.config.training is not None and given.config.training.top_k < ONE
    trials = []
    for index in _reversed_first(given, by_lot(given, pulls), against)[:SCORED]:
        record = last_measures(given, index)
        is_harmful = record.get(HARMFUL) and index not in exempt(given)
        share = min(LARGEST_SHARE, sizes[index] / sum(sizes.values()))
        if is_harmful:  # rule 7
            trials.append(Trial(candidates[index], share, clipping=1.0, may_drift=False))
        else:
            is_suspect = against[index].is_doubtful if is_sparse else against[index].is_long
            may_drift = not is_suspect and seen.bearings[index].cosine > HOSTILE
            trials.append(Trial(candidates[index], share, clipping=clips[index] / ONE, may_drift=may_drift))
    return trials


def _reversed_first(given: RoundInput, order: Sequence[int], against: Mapping[int, Doubt]) -> list[int]:
    """Return the lot's order, led by its first reversed update that only a score can reject (rule 1)."""
    for index in order:
        doubt = against[index]
        if doubt.is_reversed and not doubt.is_no_descent and not last_measures(given, index).get(HARMFUL):
            return [index, *(other for other in order if other != index)]
    return list(order)


def harm_score(first: Evaluated, before: Evaluated, after: Evaluated, trial: Trial) -> int:
    """Return the Q16 score of an update from the losses without and with it (rules 3 to 6)."""
    if not isfinite(after.loss):
        return -ONE
    unit = abs(first.loss) or abs(before.loss) or abs(after.loss)
    null_loss = before.metrics.get(NULL_LOSS, 0.0)
    if isfinite(null_loss) and null_loss > 0:
        unit = min(max(unit, null_loss), MOST_NULL_LOSSES * null_loss)
    refitted_before, refitted_after = _refitted_loss(before, unit), _refitted_loss(after, unit)
    rise = min(after.loss - before.loss, refitted_after - refitted_before) / trial.share
    harm = rise / unit if rise else 0.0
    agreement = before.metrics.get(AGREEMENT, nan)
    beyond_drift = (agreement - after.metrics.get(AGREEMENT, nan)) / trial.share - DRIFT * agreement
    if harm > 0 and trial.may_drift and isfinite(beyond_drift):  # rule 6
        harm = min(harm, max(beyond_drift, MISCALIBRATION * harm))
    return round(-ONE * max(-LARGEST_HARM, min(LARGEST_HARM, harm)))


def _refitted_loss(evaluated: Evaluated, unit: float) -> float:
    """Return the refitted loss as far as it counts; for a client without one, the plain loss."""
    refitted = evaluated.metrics.get(REFITTED_LOSS, nan)
    return max(refitted, evaluated.loss - MOST_REFITTED * unit) if isfinite(refitted) else evaluated.loss
