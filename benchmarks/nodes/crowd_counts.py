"""Counts a node's signed messages by topic, and its study's steps by cause; for `crowd.py --count`.

A message counts each time that it arrives, so one to 15 members counts 15 times, and a copy counts too.
Answers to requests are counted apart. A step "does nothing" if its agent neither sends nor reads a new event.
"""

from __future__ import annotations

import json
import signal
import threading
from collections import Counter
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from ledgerfed.node.rounds.agent import NodeAgent
from ledgerfed.node.rounds.step_schedule import StepSchedule
from ledgerfed.transport.envelope import Envelope, Kind
from ledgerfed.transport.in_process import Inbox, Message
from ledgerfed.transport.lanes import OWN, lane_of
from ledgerfed.transport.study_transport import StudyTransport
from ledgerfed.transport.zenoh_transport import ZenohTransport

MESSAGE, ANSWER, STEP, READING = "message", "answer", "step", "wakeup"
_COPY = f"{MESSAGE}: a copy, or one that is dropped"
_counts: Counter[str] = Counter()
_unread: dict[int, set[str]] = {}  # by inbox: the topics that have come since the last step
_answering = threading.local()


def _before(owner: type, name: str, note: Callable[..., None]) -> None:
    """Call `note` with the arguments of each call of a method."""
    plain = getattr(owner, name)

    def noted(*given: Any, **named: Any) -> Any:
        note(*given, **named)
        return plain(*given, **named)

    setattr(owner, name, noted)


def _count_message(topic: str, *, is_request: bool) -> None:
    _counts[f"{MESSAGE}: {topic}{', asked' if is_request else ''}"] += 1
    _counts[_COPY] -= 1


def _note_copy(*_: object) -> None:
    _counts[_COPY] += 1  # until it is taken


def _note_envelope(_links: object, _heard: object, envelope: Envelope, *_: object) -> None:
    if lane_of(envelope.topic) == OWN:  # a study's topics are still encrypted
        _count_message(envelope.topic, is_request=envelope.kind is Kind.REQUEST)


def _note_answer(_links: object, _query: object, envelope: Envelope, _answer: bytes) -> None:
    topic = envelope.topic if lane_of(envelope.topic) == OWN else _answering.topic
    _counts[f"{ANSWER}: {topic}"] += 1


def _note_arrival(inbox: Inbox, message: Message) -> None:
    _unread.setdefault(id(inbox), set()).add(message.topic)


def _counted_read(plain: Callable[..., Message]) -> Callable[..., Message]:
    def read(*given: Any) -> Message:
        message = plain(*given)
        _answering.topic = message.topic
        _count_message(message.topic, is_request=given[1] == b"request")
        return message

    return read


def _counted_step(plain: Callable[..., bool]) -> Callable[..., bool]:
    was_busy: dict[NodeAgent, bool] = {}

    def step(agent: NodeAgent, *given: Any) -> bool:
        before, transport = agent.view, agent.node.ports.transport
        topics = _unread.pop(id(transport.inbox), set())
        is_busy = plain(agent, *given)
        if agent.view.transcript != before.transcript:
            cause = "a transaction"
        elif topics:
            cause = "a message"
        elif agent.view.block != before.block:
            cause = "an empty block"
        else:
            cause = "the step before" if was_busy.get(agent) else "a timer or a job"
        was_busy[agent] = is_busy
        whose = "" if isinstance(transport, StudyTransport) else ", in the consortium"
        _counts[f"{STEP}: {cause}{whose}{'' if is_busy else ', does nothing'}"] += 1
        return is_busy

    return step


def _counted_wakeup(plain: Callable[..., bool]) -> Callable[..., bool]:
    def is_step_needed(schedule: StepSchedule) -> bool:
        is_needed = plain(schedule)
        _counts[f"{READING}: messages are only stored"] += not is_needed
        return is_needed

    return is_step_needed


def begin_counting(file: Path) -> None:
    """Count in this process, and write the counts to `file` at each SIGUSR1."""

    def write(*_: object) -> None:
        file.with_suffix(".new").write_text(json.dumps(dict(_counts)))
        file.with_suffix(".new").replace(file)

    _before(ZenohTransport, "_hear", _note_copy)
    _before(ZenohTransport, "_take", _note_envelope)
    _before(ZenohTransport, "_reply", _note_answer)
    _before(Inbox, "put", _note_arrival)
    StudyTransport._read = _counted_read(StudyTransport._read)
    NodeAgent.step = _counted_step(NodeAgent.step)
    if hasattr(StepSchedule, "is_step_needed"):  # earlier commits step at each wakeup
        StepSchedule.is_step_needed = _counted_wakeup(StepSchedule.is_step_needed)
    signal.signal(signal.SIGUSR1, write)


def lines_of(counts: Counter[str], per: int) -> Iterable[str]:
    """Yield the counts of all nodes divided by `per`: the total of each kind, and then its parts."""
    for kind in (MESSAGE, ANSWER, STEP, READING):
        parts = {
            key.partition(": ")[2]: count / per for key, count in counts.most_common() if key.startswith(kind)
        }
        yield f"{kind}s for each member and sum: {sum(parts.values()):.1f}"
        yield from (f"  {count:5.1f}  {name}" for name, count in parts.items() if count >= 0.05)
