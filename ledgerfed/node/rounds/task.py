"""The interface between a node's rounds and its task (`node.training.task`).

Committing, revealing and certifying are the same for forecasts, risk models and networks. The node's roles
ask the task only for what depends on the member's data:

1. whether there are new data, which start a round (`news`);
2. the member's update, trained from the global model (`update`);
3. on the committee, its scores of the other members' updates (`scores`).

With open updates, which the committee sees one by one, a task subclasses `NodeTask`. Under secure aggregation
only their sum is opened. The task then gives `Summands`, and `node.rounds.secure.sums` is the `NodeTask` that
hides them. Statistics, whose scheme is `sum`, give `Summands` in both modes (`node.rounds.open_sums`).
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Protocol

from ledgerfed.consensus import RoundInput
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.training.self_check import unless_refused
from ledgerfed.node.training.task import RoundStart, Task, is_honest
from ledgerfed.protocol.entry import Entry
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.network.vector import VectorUpdate
from ledgerfed.protocol.payload import Update

if TYPE_CHECKING:
    from ledgerfed.node.rounds.context import NodeContext
    from ledgerfed.node.rounds.pacing import Pacing
    from ledgerfed.node.training.sum_task import SumStart, SumTask


class NodeTask(ABC):
    """A task whose data may change while the node runs, and which may have too few of them to send anything.

    The node's agent calls these methods from its loop, often many times in a round. Work that takes long runs
    beside the agent; until it is done, `update` and `scores` raise PendingError and are called again.

    Attributes:
        pacing: how long nodes wait for each other's work. Only a task whose updates travel in shards, as a
            network's do, has one; for others the waits are fractions of the phase's window.
    """

    __slots__ = ()
    pacing: Pacing | None = None

    @abstractmethod
    def update(self, start: RoundStart) -> Update | Entry | VectorUpdate:
        """Return the member's update; under secure aggregation, the public `Entry` that commits to it.

        Raises:
            PendingError: it is not ready yet.
            FitError, InvalidValueError: the member sits this round out; the message says why.
        """

    @abstractmethod
    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        """Return the scores that validator `index` gives, one for each possible member, by index.

        `given` has the round's base model and updates; `held` are the members whose updates have arrived.
        A score is a fixed-point number in which 65536 stands for 1; `protocol.score` has two special values,
        for an update that has not arrived and for one that fails the validators' checks.

        Raises:
            PendingError: they are not ready yet.
        """

    @abstractmethod
    def news(self) -> object | None:
        """Return None if no new data justify a round's cost; else a value that changes with further data.

        A task that takes part in every round returns the chain view's `opened_at`, the hash that identifies
        the open round.
        """

    def without_news(self) -> str:
        """Return what a member is told when it joins a round without new data of its own."""
        return ""

    def awaited(self) -> Collection[int] | None:
        """Return the members that lose more than a round by being late; None if all have another chance."""
        return None

    def has_changed(self) -> bool:
        """Return whether the member's data may have changed since they were read; an idle node then acts."""
        return False

    def renew(self) -> None:
        """Read the member's data again if that is due; an error is reported, and the old data stay."""
        return

    def may_send(self) -> bool:
        """Return whether the member has data enough for an update; a shortage is reported once."""
        return True

    def may_open(self) -> bool:
        """Return whether the member's sealed update may leave; not if it has a patient who has withdrawn."""
        return True

    def may_score(self) -> bool:
        """Return whether the member has data enough to score the others' updates."""
        return True

    def follow(self) -> None:
        """Take in messages and the results of work beside the agent; called first in every step."""
        return

    def release(self, opening: Opening, payload: bytes) -> None:
        """Let peers pull the shards of the update that this node now reveals.

        `payload` is the update's bytes, and `opening` the message that reveals it.
        """
        del opening, payload

    def is_finished(self) -> bool:
        """Return whether further rounds would add nothing, so that a node with a last round may end early."""
        return False

    def has_more_to_tell(self) -> bool:
        """Return whether a report to the member is still to come; a node whose rounds are over awaits it."""
        return False

    def close(self) -> None:
        """End the work beside the agent; called before the node's links and store are closed."""
        return


TaskMaker = Callable[["NodeContext"], NodeTask]
"""Makes a node's task from the node's shared parts."""


@dataclass(frozen=True, slots=True, kw_only=True)
class OwnRows:
    """The rows from which a member answers all sums of a study with a fixed roster.

    The difference of two totals would show a row that has changed between them. So the node's journal on disk
    keeps the rows' digest, and the node gives no further answer if they change.

    Attributes:
        digest: the hash of the rows.
        allows_restart: whether the member agrees that the study is started again without it.
        are_as_before: the member's statement that its rows are unchanged, if the journal lacks the digest.
        released_digest: returns the digest of the same rows as an earlier release put it in the journal.
        is_named: whether the member consents that its own estimates are opened.
        settle: makes rows final that can still lose withdrawn patients, and returns their digest then.
    """

    digest: bytes
    allows_restart: bool = False
    are_as_before: bool = False
    released_digest: Callable[[], bytes] = bytes
    is_named: bool = False
    settle: Callable[[], bytes] | None = None


class Schedule(Protocol):
    """Says when values that have been in sums are summed again; `start` is what the member knows by then."""

    def is_due(self, start: SumStart) -> bool:
        """Return whether all members have a reason for the next sum."""

    def asks(self, start: SumStart) -> bool:
        """Return whether this member asks the others for it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Summands:
    """A member's part in sums over all members.

    Attributes:
        task: cuts the member's data into batches, and makes a bounded vector of a batch.
        renew: as `NodeTask.renew`.
        has_changed: as `NodeTask.has_changed`.
        has_withdrawn: says whether one of these subjects has withdrawn consent; such a batch is not sent.
        ends_without_batch: whether the task is finished once too few members offer another batch; otherwise
            it waits for new data.
        rows: with a fixed roster, the rows to which the journal holds the member.
        schedule: says when a batch is due; without it, every batch is.
    """

    task: SumTask
    renew: Callable[[], None] = lambda: None
    has_changed: Callable[[], bool] = lambda: False
    has_withdrawn: Callable[[Sequence[str]], bool] = lambda _subjects: False
    ends_without_batch: bool = False
    rows: OwnRows | None = None
    schedule: Schedule | None = None


@dataclass(frozen=True, slots=True)
class EveryRound(NodeTask):
    """A task whose data never change, and which takes part in every round, as in a simulation."""

    _chain: ChainView
    _task: Task

    def update(self, start: RoundStart) -> Update | VectorUpdate:
        update = self._task.update(start)
        if not is_honest(self._task):  # a simulated attacker sends whatever it has made
            return update
        return unless_refused(start, update)  # raises if the validators' checks would reject the update

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        return self._task.scores(index, given, held)

    def news(self) -> object:
        return self._chain.view.opened_at  # differs in every round
