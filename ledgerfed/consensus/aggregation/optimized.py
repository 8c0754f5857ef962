"""Moves a neural network's global model by its server optimiser, such as FedAdam, one shard at a time.

The optimiser turns the round's step into the model's move, with the help of its moments
(`aggregation.optimizers`). The model names the shards of both weights and moments by hash. The `basis`
describes the network: its tensors, and each shard's span (`aggregation.sharded`).

Rules:
1. A model has the shards of the weights, and then as many for each moment in turn. Without those, as at the
   start, the moments are zero.
2. Running statistics, such as batch normalisation's, are no parameters: they move by the plain step, and
   their moments stay zero. So do those of the tensors that rounds do not change, whose step is zero.
3. Weights are cut to what their types can hold, as without an optimiser. The moments do not depend on that.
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
from ledgerfed.protocol.network.basis import NetworkBasis, Training
from ledgerfed.protocol.network.model_parts import ModelParts
from ledgerfed.protocol.network.vector import ReadShard


def optimized(
    basis: NetworkBasis,
    training: Training,
    base: GlobalModel,
    steps: Iterable[Integers],
    read: ReadShard,
    *,
    round_number: int,
) -> tuple[bytes, ...]:
    """Return the bytes of the new model's shards, in the order of rule 1.

    Args:
        training: the agreed settings, which must have an optimiser.
        base: the current global model.
        steps: the aggregated step, with one array for each shard.
        read: returns a shard by its hash.

    Raises:
        InvalidValueError: a shard does not fit the basis.
        NotFoundError: `read` lacks a shard.
    """
    assert training.optimizer is not None
    optimizer = RoundOptimizer.of(training.optimizer, round_number)
    moment_hashes, spans = ModelParts.of(basis, training, base).moments, basis.spans
    tensor_bounds = np.array([0, *accumulate(tensor.size for tensor in basis.tensors)], np.int64)
    are_statistics = np.array([tensor.is_statistic for tensor in basis.tensors], np.bool_)

    shards_by_span = []
    for place, (span, old_weights, step) in enumerate(
        zip(spans, model_values(basis, base, read), steps, strict=True)
    ):
        # Repeat each tensor's flag for as many of its values as lie in this span.
        bounds_in_span = tensor_bounds.clip(span.start, span.stop)
        is_statistic = are_statistics.repeat(bounds_in_span[1:] - bounds_in_span[:-1])

        old_moments = [decode_shard(read(digest), len(span)) for digest in moment_hashes[place :: len(spans)]]
        if not old_moments:
            old_moments = [np.zeros(len(span), np.int64)] * training.moments

        move, *moments = optimizer.moved(np.where(is_statistic, 0, step), old_moments, basis.scale)
        moved_weights = old_weights + np.where(is_statistic, step, move)  # rule 2
        weights = saturated(basis, span, moved_weights, old_weights)  # rule 3
        shards_by_span.append([encode_shard(part) for part in (weights, *moments)])
    return tuple(shard for part in zip(*shards_by_span, strict=True) for shard in part)
