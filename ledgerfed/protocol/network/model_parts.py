"""The three parts of the shards that a network's model names.

First come the weights, then the state of the server optimiser, then samples of the last certified steps,
oldest first. The genesis model has weights only.
"""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.basis import MAX_SHARDS, NETWORK, NetworkBasis, Training
from ledgerfed.protocol.network.optimizer import name_of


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


def require_optimizable(basis: NetworkBasis, training: Training, task: str, steps: int) -> None:
    """Check that the optimiser and FedProx suit this task's model, which keeps samples of so many `steps`.

    Raises:
        InvalidValueError: they would have no meaning or no effect, or the model has too many shards.
    """
    has_proximal_term = training.proximal_mu != "0"
    if basis.public is not None and (training.optimizer is not None or has_proximal_term):
        raise InvalidValueError(
            "members that distil share predictions and no weights; leave out optimizer and proximal_mu"
        )
    if task != NETWORK and has_proximal_term:
        raise InvalidValueError(f"the task {task} adds no proximal term to its loss; leave out proximal_mu")
    count = len(basis.initial) * (1 + training.moments) + steps
    if training.optimizer is not None and count > MAX_SHARDS:
        raise InvalidValueError(
            f"with the state of {training.optimizer.name} a model has {count} shards, and at most "
            f"{MAX_SHARDS} are allowed; make the shards larger than {basis.shard_size} values"
        )


def require_same_method(before: Training, after: Training) -> None:
    """Raise InvalidValueError if an epoch would change the optimiser, or what clients were started with."""
    old, new = name_of(before.optimizer), name_of(after.optimizer)
    if old != new:
        raise InvalidValueError(
            f"an epoch cannot change the optimizer from {old} to {new}, since its state is part of the "
            "model; change only its numbers, or found a new study"
        )
    if before.proximal_mu != after.proximal_mu:
        raise InvalidValueError(
            f"an epoch cannot change proximal_mu from {before.proximal_mu} to {after.proximal_mu}, since it "
            "is part of the members' losses; found a new study"
        )
