"""Tells a member with unlike data from a Byzantine one, as far as its updates can.

The sole holder of a class points against all others and raises their losses, so the gates V7 and V8 would
reject it, and clipping would keep the model from learning its class. Rules:
- an update **descends** if it is new, its response is negative, and its cosine is above HOSTILE
  (`consensus.vector.course`). Only such an update is excused, and none whose loss is not finite;
- it is excused if its cosine is at least SERVED: the model has moved its way as much as against it;
- of the other rejected updates that are new, one is excused if it is alone. Those without influence count
  only if none has any;
- an update is **spared** the clipping (`consensus.vector.weights`) if it descends, no update with influence
  is rejected, and its score is below 0 and at least twice as low as that of any other with influence.

One member that trains on wrong labels looks the same, and often passes too.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ledgerfed.consensus.vector.course import Bearing
from ledgerfed.protocol.manifest import Verdict
from ledgerfed.protocol.score import ONE

HOSTILE: Final = -ONE // 3
SERVED: Final = -ONE // 16


def excused(
    verdicts: Mapping[int, Verdict], bearings: Mapping[int, Bearing], influence: Mapping[int, int]
) -> frozenset[int]:
    """Return those of the updates that V7 or V8 rejects which are admitted all the same."""
    rejected = {i for i, verdict in verdicts.items() if not verdict.admitted and bearings[i].is_new}
    descending = {i for i in rejected if _descends(bearings[i]) and verdicts[i].score != -ONE}
    served = {i for i in descending if bearings[i].cosine >= SERVED}
    suspects = {i for i in rejected - served if influence[i]} or rejected - served
    return frozenset(served | (suspects & descending if len(suspects) == 1 else set()))


def spared(
    verdicts: Mapping[int, Verdict], bearings: Mapping[int, Bearing], influence: Mapping[int, int]
) -> int | None:
    """Return the update that stands apart from all others and is spared the clipping, if there is one."""
    heard = [verdict for index, verdict in verdicts.items() if influence[index]]
    scored = sorted((verdict.score, verdict.index) for verdict in heard if verdict.score is not None)
    if not scored[1:] or not all(verdict.admitted for verdict in heard):
        return None
    (lowest, index), (second, _) = scored[:2]
    stands_apart = lowest < 0 and lowest <= 2 * second
    return index if stands_apart and _descends(bearings[index]) else None


def _descends(bearing: Bearing) -> bool:
    return bearing.is_new and bearing.response < 0 and bearing.cosine > HOSTILE
