"""Moves a network's model by its server optimiser, one shard at a time.

Rules:
- the state has, for each moment in turn, as many shards as the weights. A model without them has zeros;
- running statistics are no parameters: they move by the plain step, and their moments stay zero. So do those
  of the tensors that rounds do not change, whose step is zero;
- weights saturate as they do without an optimiser, and the state does not depend on that.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import accumulate

import numpy as np

from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.optimizers import RoundOptimizer
from ledgerfed.consensus.aggregation.sharded import model_values
from ledgerfed.consensus.aggregation.shards import decode_shard, encode_shard
from ledgerfed.consensus.aggregation.vectors import saturated
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.model_parts import ModelParts
from ledgerfed.protocol.network_basis import NetworkBasis, Training
from ledgerfed.protocol.vector import ReadShard


def optimized(
    basis: NetworkBasis,
    training: Training,
    base: GlobalModel,
    steps: Iterable[Integers],
    read: ReadShard,
    *,
    round_number: int,
) -> tuple[bytes, ...]:
    """Return the shards of the weights and the state after the rule's `steps`, one for each shard.

    `training` has an optimiser. Raises as `aggregation.sharded` does.
    """
    assert training.optimizer is not None
    optimizer = RoundOptimizer.of(training.optimizer, round_number)
    state, spans = ModelParts.of(basis, training, base).moments, basis.spans
    ends = np.array([0, *accumulate(tensor.size for tensor in basis.tensors)], np.int64)
    are_statistics = np.array([tensor.is_statistic for tensor in basis.tensors], np.bool_)
    rows = []
    for at, (span, values, step) in enumerate(
        zip(spans, model_values(basis, base, read), steps, strict=True)
    ):
        within = ends.clip(span.start, span.stop)
        counts = within[1:] - within[:-1]
        is_plain = are_statistics.repeat(counts)
        kept = [decode_shard(read(digest), len(span)) for digest in state[at :: len(spans)]]
        before = kept or [np.zeros(len(span), np.int64)] * training.moments
        move, *moments = optimizer.moved(np.where(is_plain, 0, step), before, basis.scale)
        weights = saturated(basis, span, values + np.where(is_plain, step, move), values)
        rows.append([encode_shard(part) for part in (weights, *moments)])
    return tuple(shard for part in zip(*rows, strict=True) for shard in part)
