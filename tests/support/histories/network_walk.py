"""A network federation without a chain: generated differences in integers, decided by the rules.

No client trains here, so the bytes are the same on every machine. Member 4 sends the opposite of the others'
direction, which the committee's scores say. From round 2 on, member 3 starts from the model before the base.
"""

from __future__ import annotations

from dataclasses import replace
from random import Random

import numpy as np

from ledgerfed.audit.round_checks import available_shards
from ledgerfed.consensus.aggregation.differences import encode_difference
from ledgerfed.consensus.aggregation.shards import encode_shard
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.network.basis import NetworkBasis, Tensor
from ledgerfed.protocol.network.vector import VectorUpdate
from ledgerfed.protocol.round_limits import Windows
from ledgerfed.protocol.score import NOT_HELD, ONE
from ledgerfed.store.indexer import Finality, observe
from ledgerfed.tasks.network.defaults import network_config
from ledgerfed.transport.peer import Peer
from support.federations.simulated_federation import FIRST_BLOCK
from support.histories.audited_federation import Walk

NAMES = ("North", "<b>South</b>", "=1+1", "Slow", "Flipper")
LATE, FLIPS = 3, 4
TENSORS = (
    Tensor("layer.weight", (4, 6)),
    Tensor("<i>batches</i>", (), "int64"),
    Tensor("layer.bias", (5,), "float16"),
)
COUNTER, BATCHES = 24, 7
"""The place of the one value that is not trained, and that value."""


def genesis_of(tensors=TENSORS, shard_size=16, **more):
    """Return a basis, and the shards of its first model."""
    random, size = Random(0), sum(tensor.size for tensor in tensors)
    values = np.resize([random.randrange(-(1 << 19), 1 << 19) for _ in range(min(size, 999))], size)
    values[COUNTER] = BATCHES << 20
    shards = [encode_shard(values[at : at + shard_size]) for at in range(0, size, shard_size)]
    return NetworkBasis(tensors, tuple(map(keccak, shards)), shard_size, **more), shards


class NetworkWalk(Walk):
    """Five members, of whom four are the committee; `options` are those of `network_config`."""

    def __init__(self, genesis=None, nodes=5, predecessor=None, **options):
        self.basis, shards = genesis or genesis_of()
        config = network_config("five labs", self.basis, nodes, **{"rules": 7} | options)
        windows = Windows(commit=4, force=2, score=4, certify=4, challenge=2)
        gates = replace(config.gates, stale_rounds=2, stale_discount=ONE // 2)
        config = replace(
            config, committee=(0, 1, 2, 3), windows=windows, gates=gates, predecessor=predecessor
        )
        super().__init__(config, nodes=nodes)
        for shard in shards:
            self.blobs.put(shard)

    def difference(self, node, round_number):
        """Return a member's update on the model's grid; its last shard is sparse."""
        shared, own = Random(round_number), Random(f"{round_number} {node}")
        values = [shared.randrange(-80, 80) + own.randrange(-30, 30) for _ in range(self.basis.size)]
        found = np.array(values) * (-64 if node == FLIPS else 64)
        found[COUNTER] = found[-13:-4] = 0
        return found

    def shards(self, node, round_number):
        values = self.difference(node, round_number)
        return [encode_difference(values[span.start : span.stop]) for span in self.basis.spans]

    def update(self, node, round_number):
        shards = tuple(map(self.blobs.put, self.shards(node, round_number)))
        return VectorUpdate(self.config.schema, self._start(node), 60 + node, self.basis.size, shards)

    def opening(self, node):
        return replace(super().opening(node), base_model=self._start(node))

    def history(self):
        needed = [*self.config.genesis_model().shards]
        for config, evidence in self.standing.rounds:
            needed += (digest for _, digest in available_shards(config, evidence, self.blobs))
        return replace(super().history(), shards={digest: self.blobs[digest] for digest in needed})

    def index(self, store):
        """Give a store all blobs, the federation file, and the index."""
        for blob in self.blobs.values():
            store.blobs.put(blob)
        peers = tuple(Peer(address, None, name) for address, name in zip(self.members, NAMES, strict=True))
        file = FederationFile(self.federation, FIRST_BLOCK, self.now.genesis.transcript, self.config, peers)
        write_federation_file(store.directory / FOUNDED, file)
        observe(store, self, self.federation, FIRST_BLOCK, Finality(0)).advance()

    def _start(self, node):
        models = [self.now.genesis.model, *(done.model for done in self.now.certified)]
        return models[-2:][0] if node == LATE else models[-1]

    def _vector(self, validator):
        made = super()._vector(validator)
        scores = (s if s == NOT_HELD else -ONE if n == FLIPS else s for n, s in enumerate(made.scores))
        return replace(made, scores=tuple(scores))

    def _outcome(self, evidence):
        outcome = super()._outcome(evidence)
        for shard in outcome.shards:
            self.blobs.put(shard)
        return outcome


def trained_walk(genesis=None, **options):
    """Return the federation after rounds 1, 3 and 4 were certified for good, and round 2 was given up."""
    walk = NetworkWalk(genesis, **options)
    walk.run_round()
    walk.seal()
    walk.abort()
    walk.run_round()
    walk.run_round()
    walk.mine(walk.config.windows.challenge + 1)
    return walk
