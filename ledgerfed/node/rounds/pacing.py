"""How long nodes wait for each other if the scheme has shards: by how long their work takes.

Training may take a second or an hour, so fractions of a window do not fit. Each member publishes its `Pace`.
Rules:
- the usual time of a stage is the median of the members' times, so a minority cannot lower or raise it beyond
  the honest ones' times, whatever it says;
- nobody waits for a member that needs more than twice the usual time and SLACK, that sits the round out, or
  that has said nothing in this round and the last;
- for the others the wait ends a grace after most of them have delivered: the usual time, or a quarter of the
  commit window if that is longer. So one that lies about its pace at most doubles a long stage. If most
  never deliver, the wait ends twice the usual time after enough for a round have;
- validators wait for an update while its shards arrive (`node.rounds.update_wait`);
- nobody waits for a member that is not drawn, and its leaf is not one of those that a seal needs;
- if too few of the drawn have delivered a grace and twice the usual time after the commit window, the round
  is aborted for a new draw. That is not done while all are drawn, or too few members are here for any round.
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
_LONGEST: Final = (1 << 32) - 1


class Stage(IntEnum):
    """The work of a round that takes as long as a member's client does."""

    TRAINING = 0
    SCORING = 1


@dataclass(frozen=True, slots=True)
class Pace:
    """The `seconds` of a member's stage in the last round or this one, whichever are more; 0: unknown.

    `is_out`: it will deliver nothing in this round.
    """

    seconds: float = 0.0
    is_out: bool = False


class Stopwatch:
    """Measures a stage for its `Pace`; `stop` may be called from another thread.

    The last round's time counts throughout a round. So members that were all slow once are compared alike.
    """

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._last = 0.0
        self._took: float | None = None
        self._began: float | None = None

    def start(self) -> None:
        """Begin to measure, unless it has begun."""
        if self._began is None:
            self.begin_round()
            self._began = self._clock()

    def stop(self) -> None:
        if self._began is not None:
            self._took, self._began = max(0.001, self.running_for()), None

    def give_up(self, share: float) -> None:
        """Stop a stage of which this `share` is done; 0: it is not known how much longer it would take."""
        if self._began is not None:
            self._took, self._began = self.running_for() / share if share else self.seconds(), None

    def begin_round(self) -> None:
        if self._took is not None:
            self._last, self._took = self._took, None

    def running_for(self) -> float:
        began = self._began
        return 0.0 if began is None else self._clock() - began

    def seconds(self) -> float:
        return max(self._last, self.running_for(), self._took or 0.0)


class Pacing:
    """Publishes this member's paces, collects the others', and says whether to go on waiting."""

    def __init__(self, node: NodeContext) -> None:
        self._node, self._chain = node, node.chain
        self.course = Course(node)
        self._update_wait = UpdateWait(node)
        self._heard: dict[int, tuple[int, tuple[Pace, Pace]]] = {}
        self._first_round: int | None = None
        self._said = (Pace(), Pace())
        self._count = 0
        self._most_came: dict[str, tuple[bytes, int, float]] = {}
        node.ports.transport.subscribe(PACE, node.index)

    def follow(self, training: Pace, scoring: Pace) -> None:
        """Read the others' paces, and publish this member's: in each round, and when they have changed."""
        node, now = self._node, self._chain.view.round
        self._first_round = self._first_round or now
        for message in node.ports.transport.receive(PACE, node.index):
            if len(message.data) == _MESSAGE.size and message.sender < len(self._chain.view.members):
                number, trains, scores, *out = _MESSAGE.unpack(message.data)
                paces = Pace(trains / 1000, out[0]), Pace(scores / 1000, out[1])
                self._heard[message.sender] = min(number, now + 1), paces
        self._heard[node.index] = now, (training, scoring)
        if any(map(_has_changed, self._said, (training, scoring))):
            self._said, self._count = (training, scoring), self._count + 1
        times = (min(round(1000 * pace.seconds), _LONGEST) for pace in self._said)
        data = _MESSAGE.pack(now, *times, *(pace.is_out for pace in self._said))
        node.publisher.publish_with_backoff(PACE, f"pace {self._count}", data)

    def awaits_leaves(self) -> bool:
        """Return whether a member that is worth waiting for has sent no leaf yet."""
        if self.course.finish() is not None or not self._have_enough_come():
            return True
        return self._awaits(Stage.TRAINING, self._trainers(), self._node.inbox.notebook.leaves.keys())

    def calls_for_new_draw(self, has_turn: Callable[[], bool]) -> bool:
        """Return whether this node now aborts an idle round; nodes try one block after the other.

        The wait begins once the study `has_turn`, since no member trains before.
        """
        members = self._members()
        if self._trainers() == members or self._have_enough_come() or self.course.finish() is not None:
            return False
        paces = self._paces(Stage.TRAINING, members & self._heard.keys())
        able = (index for index, pace in paces.items() if not pace.is_out)
        if not at_least(self._chain.config.min_updates, members).is_met(able) or not has_turn():
            return False
        times = [round(1000 * pace.seconds) for pace in paces.values() if pace.seconds]
        usual = lower_median(times) / 1000 if times else 0.0
        if self._node.work.clock() + SLACK < self._since("too few")[1] + 2 * usual:
            return False
        return self._chain.head >= self._since("new draw")[0] + self._grace() + self._node.index

    def awaits_scores(self, scorers: Collection[int], committed: Collection[int]) -> bool:
        """Return whether one of the `scorers` that is worth waiting for has not committed yet.

        One that has not opened its update was waited for already.
        """
        notebook = self._node.inbox.notebook
        here = {*scorers} - (notebook.effective_leaves().keys() - notebook.openings.keys())
        in_time = self._node.timing.should_wait(eighths=8, spare=16)
        return in_time and self._awaits(Stage.SCORING, here, committed)

    def awaits_updates(self, held: Collection[int]) -> bool:
        """Return whether to wait for more updates than those `held`."""
        due = self._node.inbox.notebook.effective_leaves().keys() & self.course.drawn()
        return self._update_wait.goes_on(due, held)

    def _members(self) -> set[int]:
        return {index for index, address in enumerate(self._chain.view.members) if address != VACANT}

    def _trainers(self) -> set[int]:
        return self._members() & self.course.drawn()

    def _have_enough_come(self) -> bool:
        enough = at_least(self._chain.config.min_updates, self._trainers())
        return enough.is_met(self._node.inbox.notebook.leaves)

    def _awaits(self, stage: Stage, members: Collection[int], came: Collection[int]) -> bool:
        paces = self._paces(stage, members)
        usual = self._usual(paces)
        awaited = {
            index
            for index, pace in paces.items()
            if not pace.is_out and (usual is None or pace.seconds <= 2 * usual + SLACK)
        }
        missing = awaited - {*came}
        if not missing:
            return False
        have_most = 2 * len(missing) <= len(awaited)
        block, moment = self._since(f"{stage.name} {have_most}")
        seconds = (usual or 0.0) * (1 if have_most else 2)
        return self._chain.head < block + self._grace() or self._node.work.clock() < moment + seconds

    def _paces(self, stage: Stage, members: Collection[int]) -> dict[int, Pace]:
        """Return the paces of those members that are here; in this node's first round, all may be."""
        now, found = self._chain.view.round, {}
        for index in members:
            number, paces = self._heard.get(index, ((self._first_round or now) - 1, (Pace(), Pace())))
            if number >= now - 1:
                found[index] = paces[stage] if number >= now else Pace(paces[stage].seconds)
        return found

    def _usual(self, paces: Mapping[int, Pace]) -> float | None:
        """Return the median time; None while so few have told theirs that liars could be the majority."""
        times = {index: pace.seconds for index, pace in paces.items() if pace.seconds and not pace.is_out}
        enough = at_least(2 * self._chain.config.faults + 1, paces)
        return sorted(times.values())[len(times) // 2] if enough.is_met(times) else None

    def _since(self, what: str) -> tuple[int, float]:
        """Return block and time of the first call in this round."""
        opened_at = self._chain.view.opened_at
        if what not in self._most_came or self._most_came[what][0] != opened_at:
            self._most_came[what] = opened_at, self._chain.head, self._node.work.clock()
        return self._most_came[what][1:]

    def _grace(self) -> int:
        return max(1, self._chain.config.windows.commit // 4)


def _has_changed(said: Pace, now: Pace) -> bool:
    """Return whether a pace differs enough to be published: a time that grows makes few messages."""
    differs = abs(now.seconds - said.seconds) > max(SLACK / 4, said.seconds / 8)
    return differs or now.is_out != said.is_out or bool(now.seconds) != bool(said.seconds)
