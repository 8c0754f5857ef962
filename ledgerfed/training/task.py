"""What a task gives a round on a member's side: its update, and its scores of the others' updates.

Rounds, ledger, reputation and audit are the same for all tasks. `consensus.task` is the exact side: which
gates judge an update, and how updates become the next model.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Protocol

from ledgerfed.consensus import PastUpdate, RoundInput
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update


@dataclass(frozen=True, slots=True, eq=False)
class RoundStart:
    """What member `index` knows when a round opens.

    `history` has the updates of the remembered rounds. `last` is the manifest of the last certified round;
    None before the first, or if it has not arrived. A task that iterates has been doing so, without
    converging, since round `fit_began`.
    """

    config: FederationConfig
    round: int
    index: int
    base: GlobalModel
    history: tuple[PastUpdate, ...] = ()
    last: Manifest | None = None
    fit_began: int = 1


class Task(Protocol):
    """A member's private data for one task."""

    def update(self, start: RoundStart) -> Update:
        """Return the member's update; FitError or InvalidValueError: it sits this round out, and why."""

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        """Return validator `index`'s score for each registry position, as `protocol.score` defines them."""
