"""Trains a member's network beside the agent, and keeps the update until a round takes it.

Rules:
- one training runs at a time, from the model that was in force when it began;
- an update is offered to every round until it is opened, as long as gate V4 accepts the age of its base
  model. So one that misses its round counts in the next open one for which its member is drawn;
- its shards are drafts, which no peer can pull, until the node opens the update (threats N2, C6);
- a training that fails costs the round in which it began. The next round tries again.
"""

from __future__ import annotations

from concurrent.futures import Future
from typing import TYPE_CHECKING, Final

from ledgerfed.consensus.draw import has_draws
from ledgerfed.errors import FitError, InvalidValueError, NotFoundError
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.pacing import Pace, Stopwatch
from ledgerfed.node.rounds.shards import Shards
from ledgerfed.node.rounds.work import PendingError
from ledgerfed.node.training.task import RoundStart
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.network.vector import VectorUpdate, decode_vector
from ledgerfed.tasks.network.clients.task import NetworkTask
from ledgerfed.tasks.network.metrics import MetricsLog
from ledgerfed.tasks.network.shared_learner import LearnerSession, SharedLearner

if TYPE_CHECKING:
    from ledgerfed.store.blobs import BlobStore

TOLD_AFTER: Final = 30.0
"""Seconds of training after which a node says that it is at it; again after twice as many, and so on."""


class Drafts:
    """The `ShardStore` of a node: what is put here is secret."""

    def __init__(self, secret: BlobStore, shards: Shards) -> None:
        self._secret = secret
        self._shards = shards

    def put(self, data: bytes) -> bytes:
        return self._secret.put(data)

    def get(self, digest: bytes) -> bytes:
        return self._secret.get(digest) if self._secret.has(digest) else self._shards.get(digest)


class Training:
    """A member's one training, from its start until its update is opened or dropped."""

    def __init__(self, node: NodeContext, learner: SharedLearner, metrics: MetricsLog | None = None) -> None:
        self._node = node
        self._chain = node.chain
        self._drafts = node.ports.blobs.drafts()
        self._session = LearnerSession(learner)
        store = Drafts(self._drafts, node.fetcher.shards)
        self._task = NetworkTask(node.chain.config, self._session, store, (metrics or MetricsLog()).trained)
        self._watch = Stopwatch(node.work.clock)
        self._start: RoundStart | None = None
        self._job: Future[VectorUpdate] | None = None
        self._failed_in = b""
        self._told_after = TOLD_AFTER
        self._fetch_seconds = 0.0

    def begin_round(self) -> None:
        self._watch.begin_round()

    def pace(self) -> Pace:
        is_out = self._failed_in == self._chain.view.opened_at
        return Pace(self._watch.seconds(), is_out)

    def update(self, start: RoundStart) -> VectorUpdate:
        """Return the update for this round; PendingError: it is not ready. FitError: why there is none."""
        if self._start is not None and (self._job is None or self._job.done()):
            self._drop_if_useless(self._start, start)
        began = self._start = self._start or start
        if self._job is None:
            self._watch.start()
            if not self._node.fetcher.shards.has_all(began.base.shards, "the model"):
                raise PendingError("the model has not arrived yet")
            self._drafts.clear()
            self._fetch_seconds = self._watch.running_for()
            self._told_after = TOLD_AFTER
            self._job = self._node.work.start(lambda: self._train(began))
        if not self._job.done():
            raise PendingError("the member's client is training")
        try:
            update = self._job.result()
        except FitError, InvalidValueError:
            self._start = None
            self._job = None
            self._failed_in = self._chain.view.opened_at
            raise
        except NotFoundError:
            self._job = None
            raise
        self._failed_in = b""
        if began.round != start.round:
            said = f"the update of round {began.round} was not ready in time; it goes into this one"
            self._node.reporter.report("late", said)
        return update

    def release(self, opening: Opening, payload: bytes) -> None:
        """Move an update's shards to the blobs that peers can pull; after a restart too."""
        digests = decode_vector(payload, opening).shards
        self._node.fetcher.shards.loose.note(digests, opening.round)
        for digest in digests:
            self._node.ports.blobs.take(self._drafts, digest)
        if self._job is not None and self._job.done():
            self._start = self._job = None

    def tell_progress(self) -> None:
        """Say that a long training goes on."""
        seconds = self._watch.running_for() - self._fetch_seconds
        if self._job is not None and seconds >= self._told_after:
            self._told_after = 2 * seconds
            self._node.reporter.report("note", f"the client has been training for {seconds:.0f} s")

    def close(self) -> None:
        self._session.dismiss()

    def _train(self, start: RoundStart) -> VectorUpdate:
        try:
            return self._task.update(start)
        finally:
            self._watch.stop()

    def _drop_if_useless(self, began: RoundStart, now: RoundStart) -> None:
        """Begin anew if the training failed in an earlier round, or its model is too old or overturned."""
        error = None if self._job is None else self._job.exception()
        view = self._chain.view
        reporter = self._node.reporter
        if isinstance(error, FitError | InvalidValueError) and began.round != now.round:
            reporter.report("sit out", str(error), round_number=began.round)
        elif began.base.hash() in (view.model, *self._node.archive.earlier_models(now.config, view)):
            return
        elif self._job is not None and now.round - began.round > now.config.gates.stale_rounds:
            or_not_drawn = ", or this member was not drawn in time" if has_draws(now.config) else ""
            said = (
                f"the training took more than the {now.config.gates.stale_rounds} rounds by which an update "
                f"may be late{or_not_drawn}; train fewer steps a round, or ask for a larger `stale_rounds`"
            )
            reporter.report("sit out", said, round_number=began.round)
        self._start = self._job = None
