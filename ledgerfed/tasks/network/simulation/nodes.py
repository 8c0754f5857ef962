"""A member that trains a network, as a node of a simulated federation on a chain."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from ledgerfed.ledger.keys import Signer
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.task import NodeTask
from ledgerfed.tasks.network.clients.learner import Learner
from ledgerfed.tasks.network.learner import NodeNetwork
from ledgerfed.tasks.network.metrics import MetricsLog


@dataclass(frozen=True, slots=True, eq=False)
class NetworkMember:
    """A node to simulate that trains a network; the founder has the genesis model's `shards`."""

    name: str
    learner: Learner
    signer: Signer
    shards: Sequence[bytes] = ()
    metrics: MetricsLog | None = None

    def node_task(self, node: NodeContext) -> NodeTask:
        """Return the task as a node runs it."""
        for shard in self.shards:
            node.ports.blobs.put(shard)
        return NodeNetwork(node, self.learner, metrics=self.metrics)
