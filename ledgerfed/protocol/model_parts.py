"""The three parts of the shards that a network's model names.

First come the weights, then the state of the server optimiser, then samples of the last certified steps,
oldest first. The genesis model has weights only.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network_basis import NetworkBasis, Training


@dataclass(frozen=True, slots=True)
class ModelParts:
    """Hashes of shards. `moments` has as many as `weights` for each moment; none stands for zeros."""

    weights: tuple[bytes, ...]
    moments: tuple[bytes, ...]
    steps: tuple[bytes, ...]

    @classmethod
    def of(cls, basis: NetworkBasis, training: Training, model: GlobalModel) -> ModelParts:
        """Return the parts of a model of this federation."""
        count = len(basis.initial)
        end = count * (1 + training.moments)
        return cls(model.shards[:count], model.shards[count:end], model.shards[end:])

    @property
    def shards(self) -> tuple[bytes, ...]:
        """All hashes, in the model's order."""
        return (*self.weights, *self.moments, *self.steps)
