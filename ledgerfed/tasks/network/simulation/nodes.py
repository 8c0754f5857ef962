"""A member that trains a network, as a node of a simulated federation on a chain."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from ledgerfed.errors import FitError
from ledgerfed.ledger.keys import Signer
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.task import NodeTask
from ledgerfed.node.training.task import SatOut
from ledgerfed.tasks.network.clients.learner import Evaluated, Learner, Trained, Vector, evaluate_certified
from ledgerfed.tasks.network.learner import NodeNetwork
from ledgerfed.tasks.network.metrics import MetricsLog


@dataclass(frozen=True, slots=True, eq=False)
class WatchedLearner:
    """Adds each failure to score an update to `unscored`, and each to evaluate a model to `unmeasured`."""

    learner: Learner
    index: int
    unscored: list[SatOut]
    unmeasured: list[SatOut]

    def train(self, vector: Vector, round_number: int) -> Trained:
        return self.learner.train(vector, round_number)

    def evaluate(self, vector: Vector, round_number: int) -> Evaluated:
        try:
            return self.learner.evaluate(vector, round_number)
        except FitError as error:
            self.unscored.append(SatOut(int(round_number), self.index, str(error)))
            raise

    def evaluate_certified(self, vector: Vector, round_number: int) -> Evaluated:
        try:
            return evaluate_certified(self.learner, vector, round_number)
        except FitError as error:
            self.unmeasured.append(SatOut(int(round_number), self.index, str(error)))
            raise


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
