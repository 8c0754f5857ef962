"""Tells a member's learner which model each round makes (`network.clients.round_config`)."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from ledgerfed.tasks.network.clients.learner import Evaluated, Learner, Trained, Vector, evaluate_certified
from ledgerfed.tasks.network.clients.round_config import RoundNumber


@dataclass(frozen=True, slots=True, eq=False)
class CountingLearner:
    """Gives a `learner` each number as a `RoundNumber`; `certified` returns the rounds certified so far."""

    learner: Learner
    certified: Callable[[], Iterable[int]]

    def train(self, vector: Vector, round_number: int) -> Trained:
        return self.learner.train(vector, RoundNumber.among(round_number, self.certified()))

    def evaluate(self, vector: Vector, round_number: int) -> Evaluated:
        return self.learner.evaluate(vector, RoundNumber.among(round_number, self.certified()))

    def evaluate_certified(self, vector: Vector, round_number: int) -> Evaluated:
        return evaluate_certified(self.learner, vector, RoundNumber.among(round_number, self.certified()))
