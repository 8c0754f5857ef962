"""What a task gives a round on a member's side: its update, and its scores of the others' updates.

A *task* is what a federation learns, such as forecasts or risks. It holds a member's private data and works
in floats. Rounds, ledger, reputation and audit are the same for all tasks. The validators' side of a task is
its scheme (`consensus.scheme`), in exact integers: the gates, and the rule by which updates become the next
global model.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Protocol

from ledgerfed.consensus import PastUpdate, RoundInput
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.vector import VectorUpdate
from ledgerfed.protocol.payload import Update


@dataclass(frozen=True, slots=True, eq=False)
class RoundStart:
    """What a member knows when a round opens, and may make its update from.

    Attributes:
        config: the federation's rules.
        round: the round's number.
        index: the member's place in the contract's registry.
        base: the global model to train from.
        history: the members' updates of the recent rounds, with which validators compare to find copies.
        last: the outcome of the last certified round; None before the first, or if it has not arrived.
        fit_began: the round since which a task that iterates has been doing so without converging.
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
    """A member sent no update in a round.

    Attributes:
        round: the round's number.
        index: the member.
        why: the reason, and a remedy.
    """

    round: int
    index: int
    why: str


@dataclass(frozen=True, slots=True)
class LeftOut:
    """A member's update, which is a sum over its series, lacks one of them.

    Attributes:
        round: the round's number.
        index: the member.
        series: the name of the series.
        why: the reason, and a remedy.
    """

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
        """Return the scores that validator `index` gives, one for each possible member, by index.

        `given` has the round's base model and updates; `held` are the members whose updates have arrived.
        A score is a fixed-point number in which 65536 stands for 1; `protocol.score` has two special values,
        for an update that has not arrived and for one that fails a gate.
        """


def is_honest(task: Task) -> bool:
    """Return whether a simulated member tries its update at the gates; a Byzantine one does not."""
    return bool(getattr(task, "is_honest", False))


class Awaited(str):
    """The reason why a member sends nothing, if that is no fault: it awaits new data, or the model is final.

    It is plain text; its type makes the node's status say that the member waits.
    """

    __slots__ = ()
