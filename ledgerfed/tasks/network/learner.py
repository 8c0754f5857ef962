"""A network in a node: the member's learner trains and scores beside the agent, which never waits for it.

The node takes part in every round. `tasks.network.training` makes its updates, `tasks.network.scoring` its
scores, and `node.pacing` says how long the others wait for either.
"""

from __future__ import annotations

from ledgerfed.consensus import RoundInput
from ledgerfed.neural.learner import Learner
from ledgerfed.node.context import NodeContext
from ledgerfed.node.pacing import Pacing
from ledgerfed.node.task import NodeTask
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.vector import VectorUpdate
from ledgerfed.released import keep_released
from ledgerfed.tasks.network.metrics import MetricsLog
from ledgerfed.tasks.network.scoring import OwnLoss, Scoring
from ledgerfed.tasks.network.shared_learner import SharedLearner
from ledgerfed.tasks.network.training import Training
from ledgerfed.training.task import RoundStart


class NodeNetwork(NodeTask):
    """The `NodeTask` of a member that trains a network.

    `learner` gets one call at a time. A `scorer` is a second learner on the same data, which evaluates while
    the first one trains; without it, a long training keeps a validator from scoring. `metrics` keeps what
    both report.
    """

    def __init__(
        self,
        node: NodeContext,
        learner: Learner,
        scorer: Learner | None = None,
        metrics: MetricsLog | None = None,
    ) -> None:
        trains = SharedLearner(learner)
        evaluates = trains if scorer is None else SharedLearner(scorer)
        self._node = node
        self.metrics = metrics or MetricsLog()
        self._training = Training(node, trains, self.metrics)
        self._scoring = Scoring(node, evaluates)
        self._loss = OwnLoss(node, evaluates, self.metrics)
        self._opened_at = b""
        self.pacing: Pacing = Pacing(node)

    def follow(self) -> None:
        """Take in what the work beside the agent has done, and tell the others this member's pace."""
        node = self._node
        if self._opened_at != node.chain.view.opened_at:
            self._opened_at = node.chain.view.opened_at
            self._training.begin_round()
            self._scoring.begin_round()
        self.pacing.follow(self._training.pace(), self._scoring.pace())
        self._training.tell_progress()
        self._loss.follow()
        node.reporter.report_queued()
        for line in (*node.fetcher.shards.progress(), *self.metrics.new_notes()):
            node.reporter.report("note", line)

    def update(self, start: RoundStart) -> VectorUpdate:
        return self._training.update(start)

    def release(self, opening: Opening, payload: bytes) -> None:
        """Let peers pull the shards of the update that this node opens."""
        self._training.release(opening, payload)

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        return self._scoring.scores(index, given, held)

    def has_more_to_tell(self) -> bool:
        """Return whether the newest model's loss on the member's data is still to be reported."""
        return self._loss.is_due()

    def close(self) -> None:
        """End the work beside the agent. A call of the learner runs on until its owner closes the client."""
        for part in (self._training, self._scoring, self._loss, self._node.fetcher.shards):
            part.close()

    def may_score(self) -> bool:
        self._scoring.begin()
        return True

    def news(self) -> object:
        return self._node.chain.view.opened_at


keep_released(__name__)
