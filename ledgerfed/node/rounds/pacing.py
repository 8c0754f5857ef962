"""Decides how long nodes wait for each other when they train a network: by how long their work takes.

Other tasks wait for fixed fractions of a phase's window. But training may take a second or an hour. So each
member publishes its `Pace` for two stages. Training ends with its leaf, and scoring with a validator's
commitment to its scores. A round may draw only some members to train (`node.rounds.course`).

Rules:
1. The *usual time* of a stage is the median of the members' times, so a minority cannot lower or raise it
   beyond the honest ones' times, whatever it says.
2. Nobody waits for a member that needs more than twice the usual time plus SLACK, that sits the round out, or
   that has published no pace in this round and the last.
3. Once half of the others have delivered, the rest get the usual time, and at least a *grace*: a quarter of
   the window for leaves (the commit window). So one that lies about its pace at most doubles a long stage. If
   half never deliver, the wait ends twice the usual time after enough for a round have.
4. Nobody waits for a member that is not drawn, and its leaf is not one of those that a seal needs.
5. If too few of the drawn have delivered twice the usual time and a grace after the commit window, the round
   is aborted for a new draw. That is not done while all are drawn, or too few members are here for any round.
6. Validators wait for an update while its shards arrive (`UpdateWait`).
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from enum import IntEnum
from typing import TYPE_CHECKING, Final

from ledgerfed.node.rounds.course import Course
from ledgerfed.node.rounds.messages import PACE
from ledgerfed.node.rounds.update_wait import UpdateWait
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.quorum import at_least
from ledgerfed.protocol.score import lower_median

if TYPE_CHECKING:
    from ledgerfed.node.rounds.context import NodeContext

SLACK: Final = 1.0
"""Seconds by which any member may be slower."""
_MESSAGE: Final = struct.Struct("<I2I2?")
"""The round; for each stage the milliseconds; for each stage whether the member is out."""
_MAX_MILLISECONDS: Final = (1 << 32) - 1
"""The longest time that fits into the message."""


class Stage(IntEnum):
    """The two parts of a round whose length depends on the member's model, data and machine."""

    TRAINING = 0
    SCORING = 1


@dataclass(frozen=True, slots=True)
class Pace:
    """What a member says of its work in one stage.

    Attributes:
        seconds: how long the stage took in the last round or this one, whichever is more; 0 if unknown.
        is_out: whether the member will deliver nothing in this round.
    """

    seconds: float = 0.0
    is_out: bool = False


class Stopwatch:
    """Measures a stage for its `Pace`; `stop` may be called from another thread.

    The last round's time counts throughout a round. So members that were all slow once are compared alike.
    """

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._last_round_seconds = 0.0
        self._this_round_seconds: float | None = None  # None until the stage has ended
        self._started_at: float | None = None  # None while the watch is not running

    def start(self) -> None:
        """Begin to measure, unless the watch is running."""
        if self._started_at is None:
            self.begin_round()
            self._started_at = self._clock()

    def stop(self) -> None:
        """End a stage that is done. It counts as a millisecond at least, since 0 stands for unknown."""
        if self._started_at is not None:
            self._this_round_seconds, self._started_at = max(0.001, self.running_for()), None

    def give_up(self, share: float) -> None:
        """End a stage of which only this `share` is done, and estimate its whole time; 0: share unknown."""
        if self._started_at is not None:
            estimate = self.running_for() / share if share else self.seconds()
            self._this_round_seconds, self._started_at = estimate, None

    def begin_round(self) -> None:
        """Make the newest measurement that of the last round."""
        if self._this_round_seconds is not None:
            self._last_round_seconds, self._this_round_seconds = self._this_round_seconds, None

    def running_for(self) -> float:
        """Return the seconds since `start`; 0 if the watch is not running."""
        started_at = self._started_at  # read once: another thread may call `stop`
        return 0.0 if started_at is None else self._clock() - started_at

    def seconds(self) -> float:
        """Return the time to publish: the longer of the last round's and this round's so far."""
        return max(self._last_round_seconds, self.running_for(), self._this_round_seconds or 0.0)


class Pacing:
    """Publishes this member's paces, collects the others', and says whether to go on waiting.

    Members are named by their index in the contract's registry. What they have delivered is read from the
    node's evidence pool.

    Attributes:
        course: says who is `drawn` in this round, and whether the training has reached its `finish`.
    """

    def __init__(self, node: NodeContext) -> None:
        self._node = node
        self._chain = node.chain
        self.course = Course(node)
        self._update_wait = UpdateWait(node)
        # Each member's newest message: its round, and its paces by stage.
        self._newest_paces: dict[int, tuple[int, tuple[Pace, Pace]]] = {}
        self._first_round: int | None = None  # the round in which this node started
        self._published_paces = (Pace(), Pace())
        self._revision = 0  # counts their changes; a message under a new key is sent at once
        # When each wait began: the hash that identifies its round, the block and the time.
        self._wait_starts: dict[str, tuple[bytes, int, float]] = {}
        node.ports.transport.subscribe(PACE, node.index)

    def follow(self, training: Pace, scoring: Pace) -> None:
        """Read the others' paces, and publish this member's: in each round, and when they have changed."""
        node, this_round = self._node, self._chain.view.round
        self._first_round = self._first_round or this_round
        for message in node.ports.transport.receive(PACE, node.index):
            if len(message.data) != _MESSAGE.size or message.sender >= len(self._chain.view.members):
                continue
            its_round, training_ms, scoring_ms, skips_training, skips_scoring = _MESSAGE.unpack(message.data)
            paces = Pace(training_ms / 1000, skips_training), Pace(scoring_ms / 1000, skips_scoring)
            # A peer may be one round ahead. With a later round, one message would keep it present for ever.
            self._newest_paces[message.sender] = min(its_round, this_round + 1), paces
        self._newest_paces[node.index] = this_round, (training, scoring)

        if any(map(_has_changed, self._published_paces, (training, scoring))):
            self._published_paces = training, scoring
            self._revision += 1
        milliseconds = [min(round(1000 * pace.seconds), _MAX_MILLISECONDS) for pace in self._published_paces]
        data = _MESSAGE.pack(this_round, *milliseconds, *(pace.is_out for pace in self._published_paces))
        node.publisher.publish_with_backoff(PACE, f"pace {self._revision}", data)

    def awaits_leaves(self) -> bool:
        """Return whether to put off the seal, because a member that is worth waiting for has sent no leaf.

        It is also put off while there are too few leaves, and for good once the training is finished.
        """
        if self.course.finish() is not None or not self._has_enough_leaves():
            return True
        return self._awaits(Stage.TRAINING, self._drawn_members(), self._node.inbox.pool.leaves.keys())

    def calls_for_new_draw(self, has_turn: Callable[[], bool]) -> bool:
        """Return whether this node now aborts a round that is still unsealed after its window (rule 5).

        A node may run several studies, and trains for one only when `has_turn` says so. The wait begins then.
        """
        members = self._members()
        if self._drawn_members() == members or self._has_enough_leaves() or self.course.finish() is not None:
            return False
        paces = self._present_paces(Stage.TRAINING, members & self._newest_paces.keys())
        able_to_train = [index for index, pace in paces.items() if not pace.is_out]
        if not at_least(self._chain.config.min_updates, members).is_met(able_to_train) or not has_turn():
            return False
        milliseconds = [round(1000 * pace.seconds) for pace in paces.values() if pace.seconds]
        usual_seconds = lower_median(milliseconds) / 1000 if milliseconds else 0.0
        now = self._node.work.clock()
        _, too_few_since = self._mark_wait_start("too few")
        if now + SLACK < too_few_since + 2 * usual_seconds:
            return False
        grace_start, _ = self._mark_wait_start("new draw")
        # One abort is enough, so nodes try one block after the other.
        return self._chain.head >= grace_start + self._grace_blocks() + self._node.index

    def awaits_scores(self, scorers: Collection[int], committed: Collection[int]) -> bool:
        """Return whether one of the `scorers` that is worth waiting for has not `committed` to scores yet.

        One that has a leaf on the ledger and has not revealed its update was waited for already. The last
        sixteenth of the window is left for the transaction that ends the phase.
        """
        pool = self._node.inbox.pool
        unrevealed = pool.effective_leaves().keys() - pool.openings.keys()
        has_time = self._node.timing.should_wait(eighths=8, spare=16)
        return has_time and self._awaits(Stage.SCORING, {*scorers} - unrevealed, committed)

    def awaits_updates(self, held: Collection[int]) -> bool:
        """Return whether to wait for more updates; those of the members `held` are here in full (rule 6)."""
        with_leaf_on_ledger = self._node.inbox.pool.effective_leaves().keys()
        return self._update_wait.goes_on(with_leaf_on_ledger & self.course.drawn(), held)

    def _members(self) -> set[int]:
        """Return the members that have not left."""
        return {index for index, address in enumerate(self._chain.view.members) if address != VACANT}

    def _drawn_members(self) -> set[int]:
        return self._members() & self.course.drawn()

    def _has_enough_leaves(self) -> bool:
        """Return whether as many drawn members have sent leaves as a round needs (rule 4)."""
        enough = at_least(self._chain.config.min_updates, self._drawn_members())
        return enough.is_met(self._node.inbox.pool.leaves)

    def _awaits(self, stage: Stage, members: Collection[int], delivered: Collection[int]) -> bool:
        """Return whether to go on waiting for those `members` that have not `delivered` (rules 2 and 3)."""
        paces = self._present_paces(stage, members)
        usual_seconds = self._usual_seconds(paces)
        awaited = set()
        for index, pace in paces.items():
            is_too_slow = usual_seconds is not None and pace.seconds > 2 * usual_seconds + SLACK
            if not pace.is_out and not is_too_slow:
                awaited.add(index)
        missing = awaited - {*delivered}
        if not missing:
            return False
        has_half = 2 * len(missing) <= len(awaited)
        # The name changes when half have delivered, so that the wait begins anew.
        start_block, start_time = self._mark_wait_start(f"{stage.name} {has_half}")
        patience = usual_seconds or 0.0
        if not has_half:
            patience *= 2
        is_in_grace = self._chain.head < start_block + self._grace_blocks()
        return is_in_grace or self._node.work.clock() < start_time + patience

    def _present_paces(self, stage: Stage, members: Collection[int]) -> dict[int, Pace]:
        """Return the paces of those members that have published one in this round or the last.

        In the round in which this node started, it cannot know who did so before, and takes all as present.
        """
        this_round = self._chain.view.round
        never_heard = (self._first_round or this_round) - 1, (Pace(), Pace())
        present = {}
        for index in members:
            its_round, paces = self._newest_paces.get(index, never_heard)
            if its_round >= this_round:
                present[index] = paces[stage]
            elif its_round == this_round - 1:  # its time still holds, but not that it was out
                present[index] = Pace(paces[stage].seconds)
        return present

    def _usual_seconds(self, paces: Mapping[int, Pace]) -> float | None:
        """Return the median time (rule 1).

        Up to f members may lie. So it is None until 2f + 1 have a time: then the honest are the majority.
        """
        times = {index: pace.seconds for index, pace in paces.items() if pace.seconds and not pace.is_out}
        enough = at_least(2 * self._chain.config.faults + 1, paces)
        return sorted(times.values())[len(times) // 2] if enough.is_met(times) else None

    def _mark_wait_start(self, name: str) -> tuple[int, float]:
        """Return the block and the time in which a wait began: those of this round's first call for it."""
        opened_at = self._chain.view.opened_at
        if name not in self._wait_starts or self._wait_starts[name][0] != opened_at:
            self._wait_starts[name] = opened_at, self._chain.head, self._node.work.clock()
        _, block, moment = self._wait_starts[name]
        return block, moment

    def _grace_blocks(self) -> int:
        return max(1, self._chain.config.windows.commit // 4)


def _has_changed(published: Pace, current: Pace) -> bool:
    """Return whether a pace differs enough to be published again.

    The time of a running stage grows all the while. Asking for an eighth more keeps its messages few.
    """
    has_other_time = abs(current.seconds - published.seconds) > max(SLACK / 4, published.seconds / 8)
    is_known, was_known = bool(current.seconds), bool(published.seconds)
    return has_other_time or current.is_out != published.is_out or is_known != was_known
