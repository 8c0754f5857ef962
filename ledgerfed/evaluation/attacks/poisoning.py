"""Poisoned data: the node follows every rule of training, on rows whose target is wrong."""

from __future__ import annotations

from dataclasses import dataclass, replace

from ledgerfed.evaluation.attacks.hostile import AttackContext
from ledgerfed.protocol.payload import Update
from ledgerfed.series.arrays import Floats
from ledgerfed.training.local import fit_local
from ledgerfed.training.update import make_update


@dataclass(frozen=True, slots=True)
class TargetFlip:
    """Trains on -y: what label flipping is to a classifier."""

    def __call__(self, context: AttackContext) -> Update:
        """Return the update of the flipped target."""
        return _trained_on(context, self.spoil(context.prepared.train.y))

    def spoil(self, y: Floats) -> Floats:
        """Return -y."""
        return -y


@dataclass(frozen=True, slots=True)
class TargetShift:
    """Trains on y + `shift`, in the node's standardised units: forecasts that are too high by so much."""

    shift: float

    def __call__(self, context: AttackContext) -> Update:
        """Return the update of the shifted target."""
        return _trained_on(context, self.spoil(context.prepared.train.y))

    def spoil(self, y: Floats) -> Floats:
        """Return y + shift."""
        return y + self.shift


def _trained_on(context: AttackContext, y: Floats) -> Update:
    prepared = replace(context.prepared, train=replace(context.prepared.train, y=y))
    local = fit_local(prepared, context.local.family)
    return make_update(prepared, local, context.base, context.drift, forgets=context.forgets)
