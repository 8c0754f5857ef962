"""Poisoned data: the node follows every rule of training, on rows whose target is wrong."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import lru_cache

from ledgerfed.cli.evaluation.attacks.byzantine import AttackContext
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.payload import Update
from ledgerfed.tasks.forecast.model.training.local import LocalModel, PreparedSeries, fit_local
from ledgerfed.tasks.forecast.model.training.update import make_update


@dataclass(frozen=True, slots=True)
class TargetFlip:
    """Trains on -y: what label flipping is to a classifier."""

    def __call__(self, context: AttackContext) -> Update:
        """Return the update of the flipped target."""
        return _trained_on(context, self)

    def spoil(self, y: Floats) -> Floats:
        """Return -y."""
        return -y


@dataclass(frozen=True, slots=True)
class TargetShift:
    """Trains on y + `shift`, in the node's standardised units: forecasts that are too high by so much."""

    shift: float

    def __call__(self, context: AttackContext) -> Update:
        """Return the update of the shifted target."""
        return _trained_on(context, self)

    def spoil(self, y: Floats) -> Floats:
        """Return y + shift."""
        return y + self.shift


def _trained_on(context: AttackContext, poison: TargetFlip | TargetShift) -> Update:
    prepared, local = _poisoned(context.prepared, context.local, poison)
    return make_update(prepared, local, context.base, context.drift, forgets=context.forgets)


@lru_cache(maxsize=16)
def _poisoned(
    honest: PreparedSeries, local: LocalModel, poison: TargetFlip | TargetShift
) -> tuple[PreparedSeries, LocalModel]:
    """Return the poisoned rows and the member's family fitted to them; cached, as every round sends them."""
    prepared = replace(honest, train=replace(honest.train, y=poison.spoil(honest.train.y)))
    return prepared, fit_local(prepared, local.family)
