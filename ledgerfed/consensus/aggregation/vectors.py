"""Measures, weighs and combines the updates of a network exactly, one shard at a time.

Rules:
- the Gram matrix is exact, whatever the sizes of the updates;
- a robust rule sees it in 52 bits. An update more than 2^FAR_BITS times as long as the lower median would
  take those bits from the others, so it gets no weight and counts as one of the hostile ones;
- a new model is rounded half to even, and saturates at what its shards and its tensors' types can hold.

Memory is about four bytes for each value of one shard of each update. What reads shards raises as
`aggregation.sharded` does.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import reduce
from itertools import accumulate, repeat
from operator import add
from typing import Final

import numpy as np

from ledgerfed.consensus.aggregation.cholesky import exact
from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.rules.distances import GRAM_BITS
from ledgerfed.consensus.aggregation.rules.weighing import weigh
from ledgerfed.consensus.aggregation.rules.weights import Weights, even
from ledgerfed.consensus.aggregation.sharded import model_values, update_blocks
from ledgerfed.consensus.aggregation.shards import MODEL_BITS, encode_shard
from ledgerfed.consensus.aggregation.stack import FACTOR_ONE, Stack, stack
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network_basis import NetworkBasis
from ledgerfed.protocol.rule import Rule
from ledgerfed.protocol.score import lower_median
from ledgerfed.protocol.vector import ReadShard, VectorUpdate

FAR_BITS: Final = 10
MAX_TOTAL: Final = FACTOR_ONE << 8
LARGEST_FLOAT16: Final = 65504


def squared_norm(basis: NetworkBasis, update: VectorUpdate, read: ReadShard) -> int:
    """Return the squared length of an update, on the model's grid. If it returns, all shards are valid."""
    return sum(blocks.square() for blocks in update_blocks(basis, update, read))


def gram(basis: NetworkBasis, updates: Sequence[VectorUpdate], read: ReadShard) -> list[list[int]]:
    """Return the products of the updates with each other, [n][n], on the model's grid."""
    if not updates:
        return []
    products: list[list[int]] = reduce(add, map(Stack.gram, _stacks(basis, updates, read))).tolist()
    return products


def rule_weights(
    rule: Rule, products: Sequence[Sequence[int]], hostile: int, ranks: Sequence[int], mixing: bool = False
) -> Weights:
    """Return what `rules.weighing.weigh` does, for a Gram matrix [n][n] of integers of any size."""
    n = len(products)
    if rule is Rule.MEAN and not mixing:
        return even(n, range(n))
    reach = lower_median([products[i][i] for i in range(n)]) << 2 * FAR_BITS
    near = sorted((i for i in range(n) if products[i][i] <= reach), key=ranks.__getitem__)
    # Short updates are scaled up, since the iterative rules count a distance below one as one.
    excess = max(products[i][i] for i in near).bit_length() - (GRAM_BITS - 1)
    matrix = exact(products)[np.ix_(near, near)]
    matrix = (matrix >> excess if excess > 0 else matrix << -excess).astype(np.int64)
    found = weigh(rule, matrix, max(0, hostile - (n - len(near))), range(len(near)), mixing=mixing)
    weights = dict(zip(near, found, strict=True))
    return tuple(weights.get(i, 0) for i in range(n))


def combined(
    basis: NetworkBasis,
    base: GlobalModel,
    updates: Sequence[VectorUpdate],
    factors: Sequence[int],
    read: ReadShard,
    *,
    trim: int | None = None,
) -> list[bytes]:
    """Return the shards of the base model plus the `steps` of the updates; raises as that."""
    moves = steps(basis, updates, factors, read, trim=trim)
    return [
        encode_shard(saturated(basis, span, values + move, values))
        for span, values, move in zip(basis.spans, model_values(basis, base, read), moves, strict=True)
    ]


def steps(
    basis: NetworkBasis,
    updates: Sequence[VectorUpdate],
    factors: Sequence[int],
    read: ReadShard,
    *,
    trim: int | None = None,
) -> Iterator[Integers]:
    """Return for each shard the sum of the updates, each times its factor, int64 [len(span)].

    Args:
        factors: one for each update, Q24, from 0 to 1.
        trim: if given, each value moves by the trimmed mean instead of the sum: the mean of the scaled
            updates without the `trim` smallest and largest (Yin et al., ICML 2018). With (n - 1) // 2 it is
            the median. It is zero where most updates are, so it does not suit sparse ones.

    Raises:
        InvalidValueError: the factors are out of range, or nothing is left after trimming.
    """
    if len(factors) != len(updates) or not all(0 <= factor <= FACTOR_ONE for factor in factors):
        raise InvalidValueError(f"{len(updates)} updates need as many factors from 0 to 2^24, got {factors}")
    moves: Iterator[Integers]
    if trim is not None:
        if not 0 <= 2 * trim < len(updates):
            raise InvalidValueError(f"{trim} values cannot be trimmed at each end of {len(updates)}")
        by = np.array(factors, np.int64)
        moves = (shard.trimmed_mean(by, trim) for shard in _stacks(basis, updates, read))
    elif sum(factors) > MAX_TOTAL:
        raise InvalidValueError(f"the factors of a sum add up to at most {MAX_TOTAL}, got {sum(factors)}")
    elif counted := [update for update, factor in zip(updates, factors, strict=True) if factor]:
        by = np.array([factor for factor in factors if factor], np.int64)
        moves = (shard.weighted_sum(by) for shard in _stacks(basis, counted, read))
    else:
        moves = repeat(np.zeros(basis.shard_size, np.int64))
    return (move[: len(span)] for span, move in zip(basis.spans, moves, strict=False))


def _stacks(basis: NetworkBasis, updates: Sequence[VectorUpdate], read: ReadShard) -> Iterator[Stack]:
    readers = [update_blocks(basis, update, read) for update in updates]
    return (stack((next(reader) for reader in readers), len(readers)) for _ in basis.initial)


def saturated(basis: NetworkBasis, span: range, values: Integers, before: Integers) -> Integers:
    """Return the values at these positions, cut to what a shard and their tensors can hold.

    A running variance that would be negative, as after a late or a hostile update, stays as it was `before`.
    """
    cut, most = values.clip(-1 << MODEL_BITS, 1 << MODEL_BITS), LARGEST_FLOAT16 << basis.scale
    for tensor, end in zip(basis.tensors, accumulate(t.size for t in basis.tensors), strict=True):
        if tensor.dtype == "float16" and end > span.start:
            part = cut[max(0, end - tensor.size - span.start) : end - span.start]
            part.clip(-most, most, out=part)
    for held in basis.variances:
        here = slice(max(0, held.start - span.start), max(0, held.stop - span.start))
        cut[here] = np.where(cut[here] < 0, before[here], cut[here])
    return cut
