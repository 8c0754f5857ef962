"""Lies about precision: how much a node says it knows, whatever it says."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from ledgerfed.cli.evaluation.attacks.byzantine import Attack, AttackContext
from ledgerfed.cli.evaluation.attacks.coefficients import draws
from ledgerfed.data.regression import dequantise, model_to_theta
from ledgerfed.protocol.payload import Update
from ledgerfed.tasks.forecast.model.training.update import honest_update
from ledgerfed.tasks.forecast.simulation.attacks import as_honest


@dataclass(frozen=True, slots=True)
class Inflated:
    """Another attack, claimed with `claim` times its precision and `samples` times its rows (threat N16)."""

    inner: Attack
    claim: float
    samples: float = 1.0

    def __call__(self, context: AttackContext) -> Update:
        """Return the inner update with R and z times the root of the claim; the residual stays as it was."""
        update = self.inner(context)
        info, root = dequantise(update), np.sqrt(self.claim)
        louder = replace(
            info,
            n=round(self.samples * info.n),
            R=root * info.R,
            z=root * info.z,
            s2=info.s2 / self.claim,
        )
        return as_honest(update, louder)


@dataclass(frozen=True, slots=True)
class TinyClaim:
    """The base model with noise, claimed with so little precision that it changes nothing.

    No score can tell it from an honest update of small effect, so it earns reputation without training.
    `noise` is the standard deviation in the whitened metric, where an honest update has 1.
    """

    claim: float
    seed: int = 0
    noise: float = 1.0

    def __call__(self, context: AttackContext) -> Update:
        """Return R times the root of the claim, and z that agrees with the base model but for the noise."""
        own = honest_update(context)
        info = dequantise(own)
        R = np.sqrt(self.claim) * info.R
        noise = self.noise * draws(self.seed, context).standard_normal(info.width)
        return as_honest(own, replace(info, R=R, z=R @ model_to_theta(context.base) + noise))
