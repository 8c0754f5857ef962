"""What the network task asks of a member, in terms of the federation's one vector.

The vector holds the weights of a shared architecture, or predictions on a public data set.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Final, Protocol, TypeAlias

import numpy as np

Vector: TypeAlias = np.ndarray[Any, np.dtype[np.float32]]
"""The values of all tensors in the order of the basis, float32 [size]."""
REFITTED_LOSS: Final = "refitted_loss"
"""The metric with the loss after an offset for each output has been fitted to the evaluated examples."""
NULL_LOSS: Final = "null_loss"
"""The metric with the loss of such offsets alone: the entropy of the labels, or the targets' variance."""
AGREEMENT: Final = "agreement"
"""The metric with the correlation of predictions and targets."""


@dataclass(frozen=True, slots=True, eq=False)
class Trained:
    """The vector after local training on so many `examples`; `metrics` are for the member alone.

    `notes` say what of it an update cannot carry.
    """

    vector: Vector
    examples: int
    metrics: dict[str, float] = field(default_factory=dict)
    notes: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, eq=False)
class Evaluated:
    """The loss of a vector on so many of a member's `examples`; `metrics` are for the member alone."""

    loss: float
    examples: int
    metrics: dict[str, float]


class Learner(Protocol):
    """A member's model and data. Neither method changes the vector that it is given.

    Both raise FitError with one line, cause and remedy, if the member's code fails or returns nonsense.
    """

    def train(self, vector: Vector, round_number: int) -> Trained:
        """Return the finite result of local training that starts from `vector`."""

    def evaluate(self, vector: Vector, round_number: int) -> Evaluated:
        """Return how well `vector` does on the member's own data; the loss is inf if it is not finite."""


def evaluate_certified(learner: Learner, vector: Vector, round_number: int) -> Evaluated:
    """Return how well the model that a round has certified does; raises as `Learner.evaluate`.

    A learner to which that differs from scoring an update has a method of this name. The loss is NaN if it
    gives none.
    """
    evaluate: Callable[[Vector, int], Evaluated] = getattr(learner, "evaluate_certified", learner.evaluate)
    return evaluate(vector, round_number)


class ShardStore(Protocol):
    """Where a member keeps shards; on a node, `get` also asks peers."""

    def put(self, data: bytes) -> bytes:
        """Store a shard and return its keccak-256."""

    def get(self, digest: bytes) -> bytes:
        """Return the shard with this hash; NotFoundError: nobody has it."""
