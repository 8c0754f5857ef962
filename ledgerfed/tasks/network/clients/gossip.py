"""Trains with neighbours between two certified rounds, by clipped gossip.

The method follows He, Karimireddy and Jaggi, "Byzantine-robust decentralized learning via ClippedGossip"
(arXiv 2202.01545). Rules:
- in each step a member trains, shows its difference from the certified model, and moves to the mean of its
  own and its neighbours' differences. After the last step it trains once more, and commits that result;
- a neighbour counts as at most a radius away. The radius is the lower median of the neighbours' distances,
  and at most REACH times the member's own training step, which no neighbour can choose;
- a running variance that the neighbours would take below zero stays the member's own;
- what is no difference of this model counts as absent, and so does a neighbour whose update the last
  certified round refused, or that has no influence. One that lies in gossip alone is only clipped.

Nothing here is committed, scored or audited.
"""

from __future__ import annotations

from collections.abc import Generator, Mapping
from dataclasses import replace
from statistics import median_low
from typing import Final

import numpy as np

from ledgerfed.consensus.aggregation.differences import decode_difference
from ledgerfed.consensus.draw import has_lapsed
from ledgerfed.consensus.reputation import influence
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.manifest import Manifest, Reason
from ledgerfed.protocol.network.basis import NetworkBasis, Training
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.network.clients.learner import Learner, Trained, Vector
from ledgerfed.tasks.network.clients.running_statistics import as_members_see
from ledgerfed.tasks.network.clients.vectors import Compressor, moved

REACH: Final = 2.0

type Shown = tuple[bytes, ...]
"""The shards of a member's difference from the certified model."""
type Steps = Generator[Shown, Mapping[int, Shown], Trained]


def gossip(learner: Learner, basis: NetworkBasis, training: Training, base: Vector, number: int) -> Steps:
    """Yield what the member shows in each step of round `number`, and return what it commits.

    The caller sends back what the neighbours show, by their index; raises as `Learner.train`.
    """
    vector = base
    for _ in range(training.gossip_steps):
        trained = learner.train(vector, number).vector
        own = trained - base
        heard = yield tuple(Compressor(basis, replace(training, top_k=ONE)).shards(own, base))
        vector = moved(
            as_members_see(basis), trained, pull(basis, own, heard, REACH * _norm(trained - vector))
        )
    return learner.train(vector, number)


def distrusted(last: Manifest | None) -> frozenset[int]:
    """Return the members that nobody averages with after the round with this manifest."""
    if last is None:
        return frozenset()
    return frozenset(
        verdict.index
        for verdict, reputation in zip(last.verdicts, last.reputations, strict=True)
        if (has_lapsed(verdict) and verdict.reason is not Reason.ABSENT) or not influence(reputation)
    )


def pull(basis: NetworkBasis, own: Vector, heard: Mapping[int, Shown], reach: float) -> Vector:
    """Return the move from the member's `own` difference to the clipped mean with its neighbours'."""
    distances = {}
    for index in sorted(heard):  # read twice, so that only one of them is in memory
        if (other := _read(basis, heard[index])) is not None:
            distances[index] = _norm(other - own)
    total = np.zeros_like(own)
    radius = min(reach, median_low(distances.values())) if distances else 0.0
    for index, distance in distances.items():
        if distance and (other := _read(basis, heard[index])) is not None:
            total += (other - own) * np.float32(min(1.0, radius / distance) / (len(distances) + 1))
    for span in basis.frozen:
        total[span.start : span.stop] = 0
    return total


def _read(basis: NetworkBasis, shown: Shown) -> Vector | None:
    """Return a neighbour's difference; None if it is none of this model."""
    spans, found = basis.spans, np.empty(basis.size, np.float32)
    if len(shown) != len(spans):
        return None
    try:
        for span, shard in zip(spans, shown, strict=True):
            found[span.start : span.stop] = decode_difference(shard, len(span)) * 2.0**-basis.scale
    except InvalidValueError:
        return None
    return found


def _norm(vector: Vector) -> float:
    return float(np.sqrt(np.einsum("i,i", vector, vector, dtype=np.float64)))
