"""The generated updates that the robust rules are timed on, and the rules as a validator runs them."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from ledgerfed.consensus.aggregation.stack import FACTOR_ONE
from ledgerfed.consensus.aggregation.vectors import combined, gram, rule_weights, squared_norm
from ledgerfed.protocol.hashing import EMPTY, keccak
from ledgerfed.protocol.model import vector_model
from ledgerfed.protocol.network_basis import SCALE, SHARD_SIZE, NetworkBasis, Tensor, Training
from ledgerfed.protocol.rule import BY_COORDINATE, Rule
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.vector import VectorUpdate
from ledgerfed.tasks.network.clients.vectors import Compressor, model_shards, read_difference

STEP = 0.01


@dataclass(frozen=True, slots=True, eq=False)
class Round:
    """The updates of a round, and the `shards` of these and of a base model of zeros, by hash."""

    basis: NetworkBasis
    updates: list[VectorUpdate]
    shards: dict[bytes, bytes]

    def floats(self) -> npt.NDArray[np.float64]:
        """Return the updates' values, [n, d]."""
        read = self.shards.__getitem__
        return np.array([read_difference(self.basis, update, read) for update in self.updates], np.float64)

    def gate(self) -> list[int]:
        """Check every update and return its squared length, as the gates do before any rule."""
        return [squared_norm(self.basis, update, self.shards.__getitem__) for update in self.updates]

    def aggregate(self, rule: Rule, hostile: int) -> list[bytes]:
        """Return the new model's shards, by the steps of `consensus.vector.weights` for equal members."""
        basis, updates, n, read = self.basis, self.updates, len(self.updates), self.shards.__getitem__
        base = vector_model(EMPTY, 0, basis.size, basis.initial)
        if rule in BY_COORDINATE:
            trim = (n - 1) // 2 if rule is Rule.MEDIAN else hostile
            return combined(basis, base, updates, [FACTOR_ONE] * n, read, trim=trim)
        if rule is Rule.MEAN:
            return combined(basis, base, updates, [FACTOR_ONE // n] * n, read)
        clipped = [[product * ONE * ONE for product in row] for row in gram(basis, updates, read)]
        weights = rule_weights(rule, clipped, hostile, range(n))
        total = sum(weights)
        return combined(basis, base, updates, [weight * FACTOR_ONE // total for weight in weights], read)


def sign_flip(n: int, d: int, f: int, rng: np.random.Generator) -> Round:
    """Return dense 8-bit updates about a common step; for the last f it is turned, and 2.5 times as long."""
    shards: dict[bytes, bytes] = {}

    def stored(made: list[bytes]) -> tuple[bytes, ...]:
        hashes = tuple(map(keccak, made))
        shards.update(zip(hashes, made, strict=True))
        return hashes

    basis = NetworkBasis((Tensor("weights", (d,)),), stored(model_shards(np.zeros(d), SHARD_SIZE, SCALE)))
    step, updates = rng.standard_normal(d, np.float32), []
    for i in range(n):
        difference = STEP * (rng.standard_normal(d, np.float32) + step * (1 if i < n - f else -2.5))
        made = Compressor(basis, Training()).shards(difference)
        updates.append(VectorUpdate(EMPTY, EMPTY, 1, d, stored(made)))
    return Round(basis, updates, shards)
