"""The members of a simulated network federation, before its first round."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.protocol.network.basis import NetworkBasis
from ledgerfed.tasks.network.clients.learner import Learner

ROUNDS: Final = 10
"""How many are played if neither the caller nor an app says."""


@dataclass(frozen=True, slots=True, eq=False)
class SimulatedMembers:
    """Each member's learner by name, the `genesis` model's shards, and how they play; `notes` are on that.

    `after_round` raises FitError if no further round makes sense. `finish` is called after the last one, and
    returns warnings.
    """

    basis: NetworkBasis
    genesis: Sequence[bytes]
    learners: Mapping[str, Learner]
    plan: NetworkPlan
    rounds: int
    notes: tuple[str, ...] = ()
    after_round: Callable[[], None] = lambda: None
    finish: Callable[[], tuple[str, ...]] = tuple
