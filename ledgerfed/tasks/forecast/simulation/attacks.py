"""Updates of hostile nodes: each class is an `UpdateMaker`, with the attack's strength as parameter.

Its method `hidden` makes the same attack on a secure sum, from the numbers that an honest member would send.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from math import isqrt

import numpy as np

from ledgerfed.data.regression import Information, dequantise, model_to_theta, quantise
from ledgerfed.node.training.sum_task import SumStart
from ledgerfed.protocol.payload import Update
from ledgerfed.tasks.forecast.model.training.update import TrainingContext, honest_update


@dataclass(frozen=True, slots=True)
class SignFlip:
    """Poisoning: the honest coefficients times -factor, sent with the honest precision (threat N10)."""

    factor: float = 2.5

    def __call__(self, context: TrainingContext) -> Update:
        """Return the honest update with z replaced by -factor * z."""
        honest = honest_update(context)
        info = dequantise(honest)
        return as_honest(honest, replace(info, z=-self.factor * info.z))

    def hidden(self, start: SumStart, honest: tuple[int, ...]) -> tuple[int, ...]:
        """Return the honest Hessian with the opposite gradient, as long as its bound allows."""
        size = start.blocks[0].size
        radius = start.blocks[0].radius
        length = isqrt(sum(x * x for x in honest[:size])) + 1
        return (*((-1 if x > 0 else 1) * (abs(x) * radius // length) for x in honest[:size]), *honest[size:])


@dataclass(frozen=True, slots=True)
class FreeRider:
    """A node that does not train: it sends the base model with noise, later copies of other updates.

    `noise` is the standard deviation in the whitened metric, where an honest update has 1 (threats N3, N4).
    """

    seed: int
    noise: float = 0.1

    def __call__(self, context: TrainingContext) -> Update:
        """Return a copy of an update of the last round, or the base model with noise if there is none."""
        rng = np.random.default_rng([self.seed, context.round, context.index])
        last = [
            past.update
            for past in context.history
            if past.round == context.round - 1
            and past.index != context.index
            and isinstance(past.update, Update)
        ]
        if not last:
            return self._disguised_base(context, rng)
        copied = last[int(rng.integers(len(last)))]
        return replace(copied, base_model=context.base.hash())

    def hidden(self, start: SumStart, honest: tuple[int, ...]) -> tuple[int, ...]:
        """Return zeros, which say that the base model is right; there is no update to copy."""
        del start
        return (0,) * len(honest)

    def _disguised_base(self, context: TrainingContext, rng: np.random.Generator) -> Update:
        honest = honest_update(context)
        theta = model_to_theta(context.base)
        shape = dequantise(honest)
        z = shape.R @ theta + self.noise * rng.standard_normal(theta.size)
        return as_honest(honest, replace(shape, z=z))


def as_honest(honest: Update, info: Information) -> Update:
    """Return an update with this information, and everything else as in the honest one."""
    return quantise(
        info, schema=honest.schema, base_model=honest.base_model, family=honest.family, bits=honest.bits
    )
