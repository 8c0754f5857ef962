"""Scores in the worker that trains, so that `evaluate` sees personal layers; a second one is the exception.

Rules:
- only scoring that finds the first worker in a late training goes to a second worker, which starts then;
- the second must stand where the first stood before that training. So the first has never ended one, or the
  second repeats the first's newest evaluation and gets the same loss;
- after another loss the second is closed for good, and the member is told. Scoring then waits for the
  training, and is left out if that is too late;
- a round's scoring that has gone to the second worker stays there.
"""

from __future__ import annotations

import math
import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from ledgerfed.tasks.network.clients.learner import Evaluated, Learner, Trained, Vector, evaluate_certified
from ledgerfed.tasks.network.clients.worker import WorkerClient

GRACE: Final = 2.0
"""Seconds for which scoring waits for the end of a training, before it turns to a second worker."""
TOLERANCE: Final = 1e-3
"""The share by which two workers' losses may differ."""


@dataclass(frozen=True, slots=True, eq=False)
class _Evaluation:
    vector: Vector
    round: int
    loss: float


class FirstWorker:
    """A learner that knows whether it `is_idle`, and its `newest` evaluation since it last trained."""

    def __init__(self, learner: Learner) -> None:
        self._learner = learner
        self.is_idle = threading.Event()
        self.is_idle.set()
        self.has_trained = False
        self.newest: _Evaluation | None = None

    def train(self, vector: Vector, round_number: int) -> Trained:
        self.is_idle.clear()
        try:
            return self._learner.train(vector, round_number)
        finally:
            self.has_trained, self.newest = True, None
            self.is_idle.set()

    def evaluate(self, vector: Vector, round_number: int) -> Evaluated:
        return self._noted(vector, round_number, self._learner.evaluate(vector, round_number))

    def evaluate_certified(self, vector: Vector, round_number: int) -> Evaluated:
        return self._noted(vector, round_number, evaluate_certified(self._learner, vector, round_number))

    def _noted(self, vector: Vector, round_number: int, found: Evaluated) -> Evaluated:
        if math.isfinite(found.loss):
            self.newest = _Evaluation(vector, round_number, found.loss)
        return found


class Scorer:
    """The learner that a validator scores with; `second` calls the `worker` that has not started yet."""

    def __init__(
        self, first: FirstWorker, *, second: Learner, worker: WorkerClient, note: Callable[[str], None]
    ) -> None:
        self._first, self._second, self._worker, self._note = first, second, worker, note
        self._is_unlike = False
        self._round_of_second: int | None = None

    def train(self, vector: Vector, round_number: int) -> Trained:
        return self._first.train(vector, round_number)

    def evaluate(self, vector: Vector, round_number: int) -> Evaluated:
        return self._free(round_number).evaluate(vector, round_number)

    def evaluate_certified(self, vector: Vector, round_number: int) -> Evaluated:
        return evaluate_certified(self._free(round_number), vector, round_number)

    def _free(self, round_number: int) -> Learner:
        if self._round_of_second != round_number:
            if self._is_unlike or self._first.is_idle.wait(GRACE) or not self._can_stand_in():
                return self._first
            self._round_of_second = round_number
        return self._second

    def _can_stand_in(self) -> bool:
        has_trained, known = self._first.has_trained, self._first.newest
        if has_trained and known is None:
            return False
        self._worker.load_personal()
        if not has_trained or known is None:
            return True
        loss = self._second.evaluate(known.vector, known.round).loss
        if math.isclose(loss, known.loss, rel_tol=TOLERANCE):
            return True
        if not self._first.is_idle.is_set():  # else the personal layers may be newer than that evaluation
            self._is_unlike = True
            self._worker.close()
            self._note(
                f"a second worker finds the loss {loss:.4g} where the first found {known.loss:.4g}, so this "
                "member gives no scores while it trains; give the client get_personal and set_personal, and "
                "let evaluate draw no random numbers"
            )
        return False
