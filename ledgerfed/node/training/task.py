"""What a task gives a round on a member's side: its update, and its scores of the others' updates.

Rounds, ledger, reputation and audit are the same for all tasks. `consensus.scheme` is the exact side: which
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
from ledgerfed.protocol.vector import VectorUpdate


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


@dataclass(frozen=True, slots=True)
class SatOut:
    """Member `index` sent no update in `round`; `why` has the reason and a remedy."""

    round: int
    index: int
    why: str


@dataclass(frozen=True, slots=True)
class LeftOut:
    """The sum of member `index` in `round` lacks one of its series; `why` has the reason and a remedy."""

    round: int
    index: int
    series: str
    why: str


class Task(Protocol):
    """A member's private data for one task.

    One with a true attribute `is_honest` sits out when the gates would refuse its update (`self_check`).
    """

    def update(self, start: RoundStart) -> Update | VectorUpdate:
        """Return the member's update; FitError or InvalidValueError: it sits this round out, and why."""

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        """Return validator `index`'s score for each registry position, as `protocol.score` defines them."""


def is_honest(task: Task) -> bool:
    """Return whether a simulated member tries its update at the gates; a Byzantine one does not."""
    return bool(getattr(task, "is_honest", False))


class Awaited(str):
    """A reason for having no batch that is no fault: new data have yet to come, or the model is final."""

    __slots__ = ()
