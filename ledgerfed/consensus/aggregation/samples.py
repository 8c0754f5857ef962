"""Reads a network's models and updates at chosen positions, and compares their directions exactly.

The **sample** is at most SAMPLES positions, and no more than a shard has. They are evenly spaced among the
values that members descend on: those of floating-point tensors that are no running statistics.
What reads shards raises as `aggregation.sharded` does.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import lru_cache
from itertools import accumulate
from math import isqrt
from typing import Final

import numpy as np

from ledgerfed.consensus.aggregation.cholesky import Exact, exact
from ledgerfed.consensus.aggregation.differences import BLOCK
from ledgerfed.consensus.aggregation.integers import Integers
from ledgerfed.consensus.aggregation.sharded import model_values, update_blocks
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network_basis import NetworkBasis
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.vector import ReadShard, VectorUpdate

SAMPLES: Final = 1 << 15
_BITS: Final = 23
"""Products of SAMPLES values of so many bits add up within int64."""


@lru_cache(maxsize=4)
def sample_of(basis: NetworkBasis) -> Integers:
    """Return the positions of the sample, ascending."""
    ranges = basis.positions(lambda tensor: tensor.is_trained and not tensor.is_statistic)
    ends = np.array([*accumulate(map(len, ranges))], np.int64)
    total = sum(map(len, ranges))
    count = min(total, SAMPLES, basis.shard_size)
    ordinals = np.arange(count, dtype=np.int64) * total // max(1, count)
    offsets = np.array([held.stop for held in ranges], np.int64) - ends
    positions: Integers = ordinals + offsets[ends.searchsorted(ordinals, side="right")]
    return positions


def model_at(basis: NetworkBasis, model: GlobalModel, positions: Integers, read: ReadShard) -> Integers:
    """Return a model's weights at these ascending positions."""
    pairs = zip(model_values(basis, model, read), _by_shard(basis, positions), strict=True)
    return np.concatenate([values[at] for values, at in pairs])


def update_at(basis: NetworkBasis, update: VectorUpdate, positions: Integers, read: ReadShard) -> Integers:
    """Return an update's values at these ascending positions, on the model's grid."""
    pairs = zip(update_blocks(basis, update, read), _by_shard(basis, positions), strict=True)
    return np.concatenate([one.mantissas.reshape(-1)[at] << one.shifts[at // BLOCK] for one, at in pairs])


def statistics_products(basis: NetworkBasis, updates: Sequence[VectorUpdate], read: ReadShard) -> Exact:
    """Return the products [n][n] of the updates' running statistics; the basis has some."""
    positions = np.concatenate([np.arange(held.start, held.stop) for held in basis.statistics])
    rows = exact(np.stack([update_at(basis, update, positions, read) for update in updates]))
    products: Exact = rows.dot(rows.T)
    return products


def directions_gram(rows: Sequence[Integers]) -> Exact:
    """Return the products of samples [n][n], after each is shifted right until it has _BITS bits."""
    short = np.stack([row >> max(0, int(abs(row).max(initial=0)).bit_length() - _BITS) for row in rows])
    return exact(np.einsum("ik,jk->ij", short, short))


def cosine(products: Exact, first: int, second: int) -> int:
    """Return the Q16 cosine between two rows of a Gram matrix, rounded down; 0 if one is zero."""
    lengths = isqrt(products[first, first] * products[second, second])
    return int(products[first, second]) * ONE // lengths if lengths else 0


def without_span(products: Exact, count: int) -> Exact:
    """Return the Gram matrix of what the first `count` rows do not explain of the others, times a factor.

    This is Bareiss's elimination, whose divisions are exact (Math. Comp. 22, 1968).
    """
    before = 1
    for _ in range(count):
        pivot, rest = products[0, 0], products[1:, 1:]
        if pivot:  # else the earlier rows explain this one
            rest, before = (pivot * rest - products[1:, :1] * products[:1, 1:]) // before, pivot
        products = rest
    return products


def _by_shard(basis: NetworkBasis, positions: Integers) -> Iterator[Integers]:
    for span in basis.spans:
        start, stop = positions.searchsorted((span.start, span.stop))
        yield positions[start:stop] - span.start
