"""Evaluates on a member's data beside the agent: the others' updates, and each certified model.

Scoring ends with its round, so a slow validator never falls behind by more than one evaluation.
"""

from __future__ import annotations

import math
from concurrent.futures import Future
from dataclasses import dataclass
from typing import Final

from ledgerfed.consensus import RoundInput
from ledgerfed.errors import FitError, NotFoundError
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.pacing import Pace, Stopwatch
from ledgerfed.node.rounds.reporting import EVER
from ledgerfed.node.rounds.work import PendingError
from ledgerfed.protocol.replay.rounds import CertifiedRound
from ledgerfed.results.network.harm import REFITTING_CALL
from ledgerfed.tasks.network.clients.harm_scores import FirstModel
from ledgerfed.tasks.network.clients.learner import Evaluated
from ledgerfed.tasks.network.clients.task import NetworkTask
from ledgerfed.tasks.network.clients.vectors import read_model
from ledgerfed.tasks.network.metrics import MetricsLog
from ledgerfed.tasks.network.shared_learner import LearnerSession, SharedLearner
from ledgerfed.tasks.network.training import Drafts

_NO_REFITTED_LOSS: Final = (
    "your client returns no refitted loss, so its scores may take another event rate for wrong labels; let "
    f"its `evaluate` return {REFITTING_CALL} among its metrics"
)


@dataclass(frozen=True, slots=True, eq=False)
class _Job:
    """The scoring of the updates behind the `sealed` transcript."""

    sealed: bytes
    session: LearnerSession
    task: NetworkTask
    result: Future[tuple[int, ...]]


class Scoring:
    """A validator's scoring of one round; its time includes the wait for the updates."""

    def __init__(self, node: NodeContext, learner: SharedLearner) -> None:
        self._node = node
        self._learner = learner
        self._store = Drafts(node.ports.blobs.drafts(), node.fetcher.shards)
        self._watch = Stopwatch(node.work.clock)
        self._job: _Job | None = None
        self._first_model = FirstModel()
        self._has_begun = False

    def begin_round(self) -> None:
        """Give up the last round's scoring, and estimate how long it would have taken."""
        job = self._job
        share_done = 0.0 if job is None else job.session.evaluations / job.task.evaluations
        self._watch.give_up(min(1.0, share_done))
        self._watch.begin_round()
        if job is not None and not job.result.done():
            said = (
                "the last round ended before this node had scored it; evaluate on fewer examples, or "
                "ask for more `score_seconds` if the round was aborted"
            )
            self._node.reporter.report("late", said)
        self.close()
        self._job = None
        self._has_begun = False

    def begin(self) -> None:
        """Note that the round's updates are being opened."""
        if not self._has_begun:
            self._has_begun = True
            self._watch.start()

    def pace(self) -> Pace:
        return Pace(self._watch.seconds())

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        """Return the scores of the updates that were held at the first call; PendingError: not yet."""
        view = self._node.chain.view
        if self._job is None or self._job.sealed != view.sealed_transcript:
            self.close()
            session = LearnerSession(self._learner)
            task = NetworkTask(given.config, session, self._store, first_model=self._first_model)
            result = self._node.work.start(lambda: task.scores(index, given, held))
            self._job = _Job(
                sealed=view.sealed_transcript,
                session=session,
                task=task,
                result=result,
            )
        job = self._job
        if not job.result.done():
            raise PendingError("the member's client is scoring")
        self._watch.stop()
        if job.result.exception() is not None:
            self._job = None
        elif job.task.scoring_failure is not None:
            self._node.reporter.note("note", job.task.scoring_failure, view.opened_at)
        elif job.task.lacks_refitted_loss:
            self._node.reporter.note("note", _NO_REFITTED_LOSS, EVER)
        return job.result.result()

    def close(self) -> None:
        if self._job is not None:
            self._job.session.dismiss()


class OwnLoss:
    """Keeps and reports the loss of the newest certified model; a member that is busy leaves models out."""

    def __init__(self, node: NodeContext, learner: SharedLearner, metrics: MetricsLog | None = None) -> None:
        self._node = node
        self._metrics = metrics or MetricsLog()
        self._session = LearnerSession(learner)
        self._begun = b""
        self._job: tuple[int, Future[Evaluated]] | None = None

    def is_due(self) -> bool:
        certified = self._node.chain.view.certified
        has_new_model = bool(certified) and certified[-1].model != self._begun
        return self._job is not None or has_new_model

    def follow(self) -> None:
        """Begin the evaluation once the model is here, and report it once it is done."""
        view = self._node.chain.view
        if self._job is None and self.is_due():
            self._begin(view.certified[-1])
        if self._job is not None and self._job[1].done():
            number, job = self._job
            self._job = None
            try:
                self._node.reporter.report("loss", _in_words(job.result()), round_number=number)
            except (FitError, NotFoundError) as error:
                self._node.reporter.note("note", str(error), view.opened_at)

    def close(self) -> None:
        self._session.dismiss()

    def _begin(self, done: CertifiedRound) -> None:
        node = self._node
        basis = self._node.chain.config.network
        if basis is None or not node.fetcher.has(done.model):
            return
        model = node.archive.model(done.model)
        shards = node.fetcher.shards
        if shards.has_all(model.shards, "the model"):
            # in the queue before the next training, which may change personal layers
            queued = self._session.next_evaluation(lambda: read_model(basis, model, shards.get), done.round)

            def evaluate() -> Evaluated:
                found = queued()
                self._metrics.evaluated(node.index, done.round, done.model, found)
                return found

            job = node.work.start(evaluate)
            self._begun = done.model
            self._job = (done.round, job)


def _in_words(found: Evaluated) -> str:
    metrics = "".join(f"; {name} {value:.4g}" for name, value in found.metrics.items())
    if math.isnan(found.loss):
        return f"the client gives none{metrics}"
    return f"{found.loss:.4g} on {found.examples} examples{metrics}"
