"""Networks of a few values, with their shards in a dictionary."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import numpy as np

from ledgerfed.consensus.aggregation.differences import encode_difference, in_blocks
from ledgerfed.consensus.aggregation.shards import decode_shard, encode_shard
from ledgerfed.consensus.aggregation.stack import FACTOR_ONE
from ledgerfed.consensus.aggregation.vectors import combined, gram, rule_weights
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.model import vector_model
from ledgerfed.protocol.network.basis import NetworkBasis, Tensor
from ledgerfed.protocol.network.vector import VectorUpdate
from ledgerfed.protocol.rule import BY_COORDINATE, Rule

NOTHING = bytes(32)


class Shelf:
    """A basis, its first model `base` (zeros unless given), and whatever shards a test makes."""

    def __init__(self, tensors: int | Sequence[Tensor], shard_size: int = 1 << 18, base=None) -> None:
        tensors = [Tensor("w", (tensors,))] if isinstance(tensors, int) else tensors
        self.size, self.shard_size, self.blobs = sum(t.size for t in tensors), shard_size, {}
        self.read = self.blobs.__getitem__
        first = self._cut(np.zeros(self.size, np.int64) if base is None else base)
        self.basis = NetworkBasis(tuple(tensors), self.put(map(encode_shard, first)), shard_size)
        self.base = vector_model(NOTHING, 0, self.size, self.basis.initial)

    def put(self, shards: Iterable[bytes]) -> tuple[bytes, ...]:
        named = [(keccak(shard), shard) for shard in shards]
        self.blobs.update(named)
        return tuple(digest for digest, _ in named)

    def update_of(self, shards: Iterable[bytes]) -> VectorUpdate:
        return VectorUpdate(NOTHING, NOTHING, 1, self.size, self.put(shards))

    def updates(self, rows) -> list[VectorUpdate]:
        return [self.update_of(map(encode_difference, self._cut(row))) for row in rows]

    def combined(self, rows, factors, trim=None) -> list[int]:
        shards = combined(self.basis, self.base, self.updates(rows), factors, self.read, trim=trim)
        return np.concatenate(list(map(decode_shard, shards, map(len, self.basis.spans)))).tolist()

    def _cut(self, values) -> list[np.ndarray]:
        values = np.asarray(values, np.int64)
        return [values[at : at + self.shard_size] for at in range(0, self.size, self.shard_size)]


def difference(rng: np.random.Generator, size: int, bits: int, largest_shift: int, share: float = 1.0):
    """Return values that one shard can hold; about `share` of them are not zero."""
    mantissas = rng.integers(-(1 << bits - 1), 1 << bits - 1, size) * (rng.random(size) < share)
    blocks = in_blocks(mantissas)
    return (blocks << rng.integers(0, largest_shift + 1, (len(blocks), 1))).reshape(-1)[:size]


def aggregate(rule: Rule, rows: np.ndarray, hostile: int, ranks: Sequence[int]) -> np.ndarray:
    """Return what a rule makes of rows [n, d] of equal standing, through their shards."""
    shelf, n = Shelf(rows.shape[1]), len(rows)
    if rule in BY_COORDINATE:
        trim = (n - 1) // 2 if rule is Rule.MEDIAN else hostile
        return np.array(shelf.combined(rows, [FACTOR_ONE] * n, trim))
    weights = rule_weights(rule, gram(shelf.basis, shelf.updates(rows), shelf.read), hostile, ranks)
    return np.array(shelf.combined(rows, [weight * FACTOR_ONE // sum(weights) for weight in weights]))
