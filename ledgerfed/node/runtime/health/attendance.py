"""Tells the other members whether this one can send an update, and collects what they tell.

Rules:
- the message is one word (`standing.Attends`), which gives no reason from the data. No round depends on
  it, so a member that lies only misleads the others' status about itself;
- it is repeated after 1, 2, 4, ... seconds, up to LONGEST_PAUSE, and anew when it changes or a member starts;
- in a crowd, only the committee is told at once, and all others ever so seldom;
- what a member has not repeated for a long time is forgotten.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ledgerfed.consensus.finish import Finish
from ledgerfed.consensus.totals.plan import blocking_leavers, standing
from ledgerfed.errors import InvalidValueError, NotFoundError, StoreError
from ledgerfed.node.rounds.course import Course
from ledgerfed.node.rounds.messages import ATTENDANCE, WELCOME
from ledgerfed.node.rounds.reporting import ALL_SPENT, IN_DOUBT, NO_UPDATE, OLD_ROWS, SIT_OUT, TERMS
from ledgerfed.node.runtime.health.standing import Attends, RosterSummary, Turnout
from ledgerfed.node.runtime.task import task_for
from ledgerfed.node.training.task import Awaited
from ledgerfed.protocol.manifest import Verdict
from ledgerfed.protocol.quorum import at_least
from ledgerfed.protocol.risk.descent import Stage
from ledgerfed.protocol.transcript import Phase

if TYPE_CHECKING:
    from ledgerfed.node.rounds.context import NodeContext

LONGEST_PAUSE: Final = 60.0
"""Between two repeats of one word, once anybody is heard; a member that starts is told at once."""
FORGOTTEN_AFTER: Final = 10 * LONGEST_PAUSE
"""A node says nothing while it fits its series, which can take minutes."""
REGATHER_SECONDS: Final = 15.0
"""After an abort or a start, the members' leaves get so long to come again."""
_RUN_BYTES: Final = 8
"""Before the word stand random bytes, by which the others tell that the node has started again."""
_TRAINING: Final = (Attends.READY, Attends.MISSED)
"""What a member says while it trains."""


class Attendance:
    """Follows the turnout for a node. `wanted` is since when, and after which certified round, an earlier run
    found a round wanted."""

    def __init__(
        self,
        node: NodeContext,
        wanted: tuple[float | None, int | None] = (None, None),
        clock: Callable[[], float] = time.time,
    ) -> None:
        self._node, self._clock = node, clock
        self._task = task_for(node.chain.config)
        self._course = Course(node)
        self._run = os.urandom(_RUN_BYTES)
        self._heard: dict[int, tuple[bytes, Attends, float]] = {}
        self._word = Attends.READY
        self._told_at = self._pause = 0.0
        self._since, self._after = wanted
        self._sent: Collection[int] = ()
        self._wanted_at = self._told_all_at = clock()
        self._verdicts: tuple[bytes, tuple[Verdict, ...]] = b"", ()
        for topic in (ATTENDANCE, WELCOME):
            node.ports.transport.subscribe(topic, node.index)

    def look(self) -> Turnout:
        """Exchange messages, and return the turnout now; for the node's own thread."""
        now = self._clock()
        self._listen(now)
        self._tell(now)
        kept = FORGOTTEN_AFTER * self._node.ports.transport.crowd_factor
        said = {index: word for index, (_, word, at) in self._heard.items() if now - at < kept}
        said[self._node.index] = self._word
        in_fit = self._in_fit()
        self._follow_round(now, is_needed=bool(in_fit))
        return Turnout(
            faults=self._node.chain.config.faults,
            said=said,
            sent=tuple(sorted(self._sent)),
            since=self._since,
            coming=self._coming(said),
            unsigned=self._unsigned(),
            in_fit=in_fit,
        )

    def verdicts(self) -> tuple[Verdict, ...]:
        """Return those of the last certified round; none until it is here, and none of a sum."""
        node = self._node
        certified = node.chain.view.certified
        if not certified or node.chain.config.has_sums:
            return ()
        digest = certified[-1].manifest
        if self._verdicts[0] != digest and node.ports.blobs.has(digest):
            with suppress(InvalidValueError, NotFoundError, StoreError):  # the roles that need it report that
                self._verdicts = digest, node.archive.manifest(digest).verdicts
        return self._verdicts[1] if self._verdicts[0] == digest else ()

    def finish(self) -> Finish | None:
        """Return how a network's training has ended; it counts as running until its last manifest is here."""
        if self._course.is_known():
            with suppress(InvalidValueError, NotFoundError, StoreError):  # the roles that need it report that
                return self._course.finish()
        return None

    def _listen(self, now: float) -> None:
        node = self._node
        words = {word.encode(): word for word in Attends}
        receive = node.ports.transport.receive
        for message in (*receive(WELCOME, node.index), *receive(ATTENDANCE, node.index)):
            run, word = message.data[:_RUN_BYTES], message.data[_RUN_BYTES:]
            if message.sender >= len(node.chain.view.members):
                continue
            is_new = self._heard.get(message.sender, (b"",))[0] != run
            has_few = node.ports.transport.crowd_factor == 1
            if (
                message.topic == ATTENDANCE
                and is_new
                and (has_few or message.sender in node.chain.view.committee)
            ):
                node.ports.transport.send(WELCOME, node.index, message.sender, self._said())
            self._heard[message.sender] = run, words.get(word, Attends.MISSED), now

    def _tell(self, now: float) -> None:
        if (word := self._own_word()) is not self._word:
            self._word, self._pause = word, 0.0
        if abs(now - self._told_at) >= self._pause:  # the clock may have been set back
            self._told_at = now
            self._pause = LONGEST_PAUSE if self._heard else min(max(1.0, 2 * self._pause), LONGEST_PAUSE)
            transport, index = self._node.ports.transport, self._node.index
            crowd = transport.crowd_factor
            if crowd > 1 and abs(now - self._told_all_at) < crowd * LONGEST_PAUSE:
                transport.publish_to(ATTENDANCE, index, self._node.chain.view.committee, self._said())
                self._pause = crowd * LONGEST_PAUSE
            else:
                self._told_all_at = now
                transport.publish(ATTENDANCE, index, self._said())

    def _said(self) -> bytes:
        return self._run + self._word.encode()

    def _own_word(self) -> Attends:
        found = self._node.reporter.hindrances
        waits = NO_UPDATE in found and isinstance(found[NO_UPDATE][1], Awaited)
        has_failed_now = SIT_OUT in found and found[SIT_OUT][0] == self._node.chain.view.round
        is_held = TERMS in found or has_failed_now or (NO_UPDATE in found and not waits)
        for holds, word in (
            (is_held, Attends.HELD),
            (waits and ALL_SPENT in found, Attends.SPENT),
            (IN_DOUBT in found, Attends.RESTORED),
            (OLD_ROWS in found, Attends.OLD_DATA),
            (waits, Attends.WAITING),
            (SIT_OUT in found, Attends.MISSED),
        ):
            if holds:
                return word
        return Attends.READY

    def _in_fit(self) -> tuple[int, ...]:
        """Return the members of the fit by descent that is under way; none until its manifest is here."""
        node = self._node
        certified, config = node.chain.view.certified, node.chain.config
        if not (config.has_descent and certified and node.ports.blobs.has(certified[-1].manifest)):
            return ()
        with suppress(InvalidValueError, NotFoundError, StoreError):  # the roles that need it report that
            sums = node.archive.manifest(certified[-1].manifest).sums
            fit = None if sums is None else sums.descent
            if fit is not None and fit.stage is not Stage.DONE and fit.config == config.hash():
                return fit.members
        return ()

    def _follow_round(self, now: float, *, is_needed: bool) -> None:
        """Note who has committed, and since when a round is wanted; an abort does not end that."""
        view, config = self._node.chain.view, self._node.chain.config
        leaves = {*self._node.inbox.pool.leaves}
        after = view.certified[-1].round if view.certified else None
        if after != self._after or view.phase is not Phase.OPEN:
            self._since, self._after = None, after
        callers = at_least(config.faults + 1, range(len(view.members)))
        has_no_model = not view.certified and config.predecessor is None
        is_called = callers.is_met(leaves) or has_no_model or is_needed or self._task.TRAINS_EVERY_ROUND
        if view.phase is Phase.OPEN and is_called and self.finish() is None:
            self._since = self._since or now
            self._wanted_at = now
        elif self._since is not None and now - self._wanted_at < REGATHER_SECONDS:
            leaves.update(self._sent)
        else:
            self._since = None
        self._sent = leaves

    def _coming(self, said: dict[int, Attends]) -> tuple[int, ...]:
        """Return the members that may rightly take long for their update."""
        view, config = self._node.chain.view, self._node.chain.config
        members = range(len(view.members))
        if self._task.TRAINS_EVERY_ROUND:
            unknown = Attends.READY if view.block <= view.deadline else Attends.HELD
            return tuple(index for index in members if said.get(index, unknown) in _TRAINING)
        gathers = config.privacy is not None and self._task.GATHERS_BATCHES and not config.has_descent
        if gathers and view.certified:
            return tuple(index for index in members if said.get(index, Attends.WAITING) is Attends.WAITING)
        return ()

    def _unsigned(self) -> tuple[int, ...]:
        view, pool = self._node.chain.view, self._node.inbox.last_pool
        is_light = self._node.chain.is_light
        if is_light or not view.aborted or pool is None or pool.view.round != view.aborted[-1].round:
            return ()
        parts = {Phase.SEALED: pool.commitments.keys(), Phase.SCORED: pool.certificates.keys()}
        came = parts.get(Phase(view.aborted[-1].phase), view.active_validators)
        return tuple(index for index in view.active_validators if index not in came)


def roster_summary(node: NodeContext) -> RosterSummary | None:
    """Return how a fixed roster stands; its plan counts as running until the model in force is here."""
    config, digest = node.chain.config, node.chain.view.model
    if not config.roster:
        return None
    summary = RosterSummary(config.summands, config.dispensable, has_messages=config.message_plan is not None)
    if node.ports.blobs.has(digest):
        with suppress(InvalidValueError, NotFoundError, StoreError):  # the roles that need it report that
            model = node.archive.model(digest)
            leavers = blocking_leavers(config, model)
            is_complete = not leavers and not standing(config, model).asks
            return replace(summary, is_complete=is_complete, halted_by=leavers)
    return summary
