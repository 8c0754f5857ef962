"""Both verifiers leave a running variance as it is where a step would make it negative."""

from __future__ import annotations

import numpy as np
from support.histories.network_walk import TENSORS, genesis_of, trained_walk

from ledgerfed.consensus.aggregation.shards import encode_shard
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.network.basis import VARIANCE, NetworkBasis, Tensor
from ledgerfed.tasks.network.clients.vectors import read_model


def test_no_certified_model_has_a_negative_variance(verify):
    basis, shards = genesis_of((*TENSORS, Tensor("filler", (2,)), Tensor("v", (32,), statistic=VARIANCE)))
    shards[2:] = [encode_shard(np.ones(16, np.int64))] * 2
    walk = trained_walk((NetworkBasis(basis.tensors, tuple(map(keccak, shards)), 16), shards))
    assert verify(walk.history()).weights.model == walk.standing.model
    variances = read_model(walk.basis, walk.standing.model, walk.blobs.__getitem__)[32:] * 2**20
    assert variances.min() == 1
    assert variances.max() > 1000
