"""Tells a member with unlike data from a Byzantine one, as far as its updates can.

The sole holder of a class points against all others and raises their losses, so the gates V7 and V8 would
reject it, and clipping would keep the model from learning its class. Rules:
- an update **descends** if it is new, its response is negative, its cosine is above HOSTILE
  (`consensus.vector.course`), and validators found its loss finite. Only such an update is excused;
- it is excused from V7 if its score is above 0: it helps the others more than the usual update;
- it is excused from V8 if its cosine is at least SERVED: the model has moved its way as much as against it;
- it **stands apart** if its score is below 0 and at least twice as low as that of any other update with
  influence, and all these are admitted. It is then excused from both, and spared the clipping
  (`consensus.vector.weights`). Of several, the one with the lowest score stands apart;
- under `top_k` none stands apart: error feedback makes any member's response negative.

One member that trains on wrong labels looks the same, and often passes too.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ledgerfed.consensus.round_input import RoundInput
from ledgerfed.consensus.vector.apart import HOSTILE
from ledgerfed.consensus.vector.course import Bearing
from ledgerfed.consensus.vector.findings import Unlike
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.score import ONE

SERVED: Final = -ONE // 16


def unlike(
    given: RoundInput,
    verdicts: Mapping[int, Verdict],
    bearings: Mapping[int, Bearing],
    influence: Mapping[int, int],
) -> Unlike:
    """Return which of the judged updates are taken for those of members with unlike data."""
    descending = [verdict for verdict in verdicts.values() if _descends(verdict, bearings[verdict.index])]
    excused = frozenset(v.index for v in descending if _is_harmless(v, bearings[v.index]))
    if given.config.training is None or given.config.training.top_k < ONE:
        return Unlike(excused)
    heard = [verdict for verdict in verdicts.values() if influence[verdict.index]]
    for lowest in sorted(descending, key=lambda verdict: (_score(verdict), verdict.index)):
        others = [verdict for verdict in heard if verdict.index != lowest.index]
        all_pass = all(verdict.admitted or verdict.index in excused for verdict in others)
        if all_pass and _score(lowest) < 0 and all(_score(lowest) <= 2 * _score(v) for v in others):
            rejected = frozenset() if lowest.admitted else {lowest.index}
            return Unlike(excused | rejected, lowest.index if influence[lowest.index] else None)
    return Unlike(excused)


def _descends(verdict: Verdict, bearing: Bearing) -> bool:
    return bearing.is_new and bearing.response < 0 and bearing.cosine > HOSTILE and verdict.score != -ONE


def _is_harmless(verdict: Verdict, bearing: Bearing) -> bool:
    """Return whether a rejection of an update that descends rests on too little."""
    if verdict.reason is Reason.REVERSED:
        return _score(verdict) > 0
    return verdict.reason is Reason.LOW_SCORE and bearing.cosine >= SERVED


def _score(verdict: Verdict) -> int:
    return verdict.score or 0
