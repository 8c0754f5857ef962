"""Measures, weighs and adds up the updates of a neural network exactly, one shard at a time.

An update is a difference to the model, on the model's grid (`aggregation.differences`). `read` returns the
shards of both by their hashes, and the `basis` describes the network's tensors and each shard's span
(`aggregation.sharded`). A round computes the updates' inner products (`gram`), lets a robust rule weigh them
(`rule_weights`), and makes the model (`combined`).

Rules:
1. The inner products in the Gram matrix are exact, whatever the sizes of the updates.
2. A robust rule sees them in 52 bits. An update more than 2^FAR_BITS times as long as the lower median would
   take those bits from the others, so it gets no weight and counts as one of the hostile ones.
3. A new model is rounded half to even, and cut to what its shards and its tensors' types can hold.

Memory is about four bytes for each value of one shard of each update. What reads shards raises
InvalidValueError for one that does not fit the basis, and NotFoundError for one that is missing.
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
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.protocol.network.vector import ReadShard, VectorUpdate
from ledgerfed.protocol.rule import Rule
from ledgerfed.protocol.score import lower_median

FAR_BITS: Final = 10
"""An update may be 2^10 times as long as the median (rule 2), whose square then keeps about 30 bits."""
MAX_TOTAL: Final = FACTOR_ONE << 8
"""The largest total of factors, 2^32, up to which a sum is exact. FACTOR_ONE, 2^24, stands for 1."""
LARGEST_FLOAT16: Final = 65504


def squared_norm(basis: NetworkBasis, update: VectorUpdate, read: ReadShard) -> int:
    """Return the squared length of an update, on the model's grid. If it returns, all shards are valid."""
    return sum(blocks.square() for blocks in update_blocks(basis, update, read))


def gram(basis: NetworkBasis, updates: Sequence[VectorUpdate], read: ReadShard) -> list[list[int]]:
    """Return the products of the updates with each other, [n][n], on the model's grid."""
    if not updates:
        return []
    products: list[list[int]] = reduce(add, map(Stack.gram, _stack_shards(basis, updates, read))).tolist()
    return products


def rule_weights(
    rule: Rule, products: Sequence[Sequence[int]], hostile: int, ranks: Sequence[int], mixing: bool = False
) -> Weights:
    """Return the weights that a robust rule gives the updates, as integers in which 2^32 stands for 1.

    Args:
        products: the Gram matrix [n][n], in integers of any size.
        hostile: the number of updates that may be Byzantine.
        ranks: a permutation of range(n) that breaks ties.
        mixing: whether each update is first averaged with its nearest neighbours.
    """
    n = len(products)
    if rule is Rule.MEAN and not mixing:
        return even(n, range(n))

    # Rule 2. The updates that are left stand in the order of their ranks.
    largest_square = lower_median([products[i][i] for i in range(n)]) << 2 * FAR_BITS
    near = sorted((i for i in range(n) if products[i][i] <= largest_square), key=ranks.__getitem__)
    # Short updates are scaled up, since the iterative rules count a distance below one as one.
    excess = max(products[i][i] for i in near).bit_length() - (GRAM_BITS - 1)
    matrix = exact(products)[np.ix_(near, near)]
    matrix = (matrix >> excess if excess > 0 else matrix << -excess).astype(np.int64)

    hostile_left = max(0, hostile - (n - len(near)))
    near_weights = weigh(rule, matrix, hostile_left, range(len(near)), mixing=mixing)
    weights = dict(zip(near, near_weights, strict=True))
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
    """Return the bytes of the new model's shards: the `base` model plus the aggregate of the updates.

    The other arguments and the errors are those of `steps`.
    """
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
        factors: one for each update, from 0 to FACTOR_ONE, which stands for 1.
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
        factor_array = np.array(factors, np.int64)
        moves = (shard.trimmed_mean(factor_array, trim) for shard in _stack_shards(basis, updates, read))
    elif sum(factors) > MAX_TOTAL:
        raise InvalidValueError(f"the factors of a sum add up to at most {MAX_TOTAL}, got {sum(factors)}")
    elif weighted_updates := [update for update, factor in zip(updates, factors, strict=True) if factor]:
        factor_array = np.array([factor for factor in factors if factor], np.int64)
        moves = (shard.weighted_sum(factor_array) for shard in _stack_shards(basis, weighted_updates, read))
    else:
        moves = repeat(np.zeros(basis.shard_size, np.int64))
    return (move[: len(span)] for span, move in zip(basis.spans, moves, strict=False))


def _stack_shards(basis: NetworkBasis, updates: Sequence[VectorUpdate], read: ReadShard) -> Iterator[Stack]:
    """Return, shard by shard, a `Stack` that holds this shard of all the updates."""
    readers = [update_blocks(basis, update, read) for update in updates]
    return (stack((next(reader) for reader in readers), len(readers)) for _ in basis.initial)


def saturated(basis: NetworkBasis, span: range, values: Integers, before: Integers) -> Integers:
    """Return the new `values` of the weights in a span, cut to what a shard and their tensors can hold.

    A running variance that would be negative, as after a late or a hostile update, stays as it was `before`.
    """
    cut = values.clip(-1 << MODEL_BITS, 1 << MODEL_BITS)

    largest_float16 = LARGEST_FLOAT16 << basis.scale  # in the model's fixed point
    tensor_ends = accumulate(tensor.size for tensor in basis.tensors)
    for tensor, end in zip(basis.tensors, tensor_ends, strict=True):
        if tensor.dtype == "float16" and end > span.start:
            part = cut[max(0, end - tensor.size - span.start) : end - span.start]
            part.clip(-largest_float16, largest_float16, out=part)

    for positions in basis.variances:
        in_span = slice(max(0, positions.start - span.start), max(0, positions.stop - span.start))
        cut[in_span] = np.where(cut[in_span] < 0, before[in_span], cut[in_span])
    return cut
