"""The tallies of signs, against a count position by position."""

from __future__ import annotations

import numpy as np

from ledgerfed.consensus.aggregation.differences import encode_difference
from ledgerfed.consensus.aggregation.shards import encode_shard
from ledgerfed.consensus.aggregation.signs import Tally, tallies
from ledgerfed.node.simulation.shards import MemoryShards
from ledgerfed.protocol.model import vector_model
from ledgerfed.protocol.network.basis import NetworkBasis, Tensor
from ledgerfed.protocol.network.vector import VectorUpdate

SIZE, SHARD = 700, 300


def test_each_update_is_compared_with_the_progress_and_with_the_vote_of_the_others():
    rng, store, votes = np.random.default_rng(0), MemoryShards(), [16, 16, 3, 0]
    models, updates = rng.integers(-1, 2, (2, SIZE)) << 43, rng.integers(-2, 3, (4, SIZE)) * 999

    def stored(values, encode):
        return tuple(store.put(encode(values[at : at + SHARD])) for at in range(0, SIZE, SHARD))

    def counted(values, direction):
        return Tally(int(np.sign(values) @ direction), np.count_nonzero(values * direction))

    genesis, base = (vector_model(bytes(32), 0, SIZE, stored(values, encode_shard)) for values in models)
    sent = [VectorUpdate(bytes(32), bytes(32), 1, SIZE, stored(row, encode_difference)) for row in updates]
    basis = NetworkBasis((Tensor("w", (SIZE,)),), genesis.shards, SHARD)
    progress, lead = tallies(basis, genesis, base, sent, votes, store.get)
    moved = np.sign(models[1] - models[0])
    for at, values in enumerate(updates):
        vote = np.delete(votes, at) @ np.sign(np.delete(updates, at, axis=0))
        assert progress[at] == counted(values, moved)
        assert lead[at] == counted(values, np.sign(moved + np.sign(vote)))
