"""The attack of a Byzantine member in a simulated network federation."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final

import numpy as np

from ledgerfed.node.simulation.byzantine import attacks_by_member
from ledgerfed.tasks.network.clients.learner import Evaluated, Learner, Trained, Vector, evaluate_certified


@dataclass(frozen=True, slots=True, eq=False)
class SignFlipping:
    """A member that sends its difference times -`factor`, and scores honestly."""

    honest: Learner
    factor: float = 2.5

    def train(self, vector: Vector, round_number: int) -> Trained:
        trained = self.honest.train(vector, round_number)
        return replace(trained, vector=vector - np.float32(self.factor) * (trained.vector - vector))

    def evaluate(self, vector: Vector, round_number: int) -> Evaluated:
        return self.honest.evaluate(vector, round_number)

    def evaluate_certified(self, vector: Vector, round_number: int) -> Evaluated:
        return evaluate_certified(self.honest, vector, round_number)


ATTACKS: Final[Mapping[str, Callable[[Learner], Learner]]] = {"sign flip": SignFlipping}


def with_attacks(learners: Mapping[str, Learner], byzantine: Mapping[Any, str] | None) -> dict[str, Learner]:
    """Return the learners, of which the `byzantine` ones attack; InvalidValueError: a name is unknown."""
    attacks = attacks_by_member(byzantine, [*learners], ATTACKS)
    return {name: attacks[name](one) if name in attacks else one for name, one in learners.items()}
