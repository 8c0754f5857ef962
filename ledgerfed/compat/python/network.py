"""What releases had of `InProcessTransport`: mainly `fault`, which loses, repeats and delays messages."""

from __future__ import annotations

import threading
from collections import defaultdict
from collections.abc import Callable, Sequence
from sys import maxsize
from typing import Any, Final

from ledgerfed.compat.notes import warn
from ledgerfed.compat.python.calls import amends, besides
from ledgerfed.errors import WaitTimeoutError
from ledgerfed.transport.in_process import Handler, Inbox, InProcessTransport, Message

Fault = Callable[[Message, int], Sequence[int]]
"""Returns one delay for each copy of a message that reaches a receiver, in calls of `receive` without it."""
RECENT: Final = 256
"""The messages among which an inbox of 0.3.0 looked for repeats."""


def deliver(_message: Message, _receiver: int) -> Sequence[int]:
    """Return the one copy without delay of a network that has no faults."""
    return (0,)


class _LateInbox(Inbox):
    """Holds each copy of a message back for as long as the fault says."""

    def __init__(self, fault: Fault, peer: int) -> None:
        super().__init__(maxsize, maxsize)
        self._fault, self._peer = fault, peer
        self._holding = threading.Lock()
        self._held: defaultdict[str, list[tuple[int, Message]]] = defaultdict(list)
        self._looks: defaultdict[str, int] = defaultdict(int)

    def put(self, message: Message) -> None:
        delays, topic = self._fault(message, self._peer), message.topic
        with self._holding:
            self._held[topic] += [(self._looks[topic] + delay, message) for delay in delays]

    def take(self, topic: str) -> list[Message]:
        with self._holding:
            held, now = sorted(self._held[topic], key=lambda copy: copy[0]), self._looks[topic]
            self._held[topic], self._looks[topic] = [copy for copy in held if copy[0] > now], now + 1
        return [message for due, message in held if due <= now]

    def has_from(self, sender: int) -> bool:
        with self._holding:
            return any(message.sender == sender for held in self._held.values() for _, message in held)


class _LateInboxes(dict[int, Inbox]):
    def __init__(self, fault: Fault) -> None:
        self._fault = fault

    def __missing__(self, peer: int) -> Inbox:
        return self.setdefault(peer, _LateInbox(self._fault, peer))


class _LossyHandlers(dict[tuple[int, str], Handler]):
    """Handlers that get no request that the fault loses."""

    def __init__(self, fault: Fault) -> None:
        self._fault = fault

    def __setitem__(self, key: tuple[int, str], handler: Handler) -> None:
        peer, protocol = key

        def answer(sender: int, data: bytes) -> bytes:
            if not self._fault(Message(protocol, sender, data), peer):
                raise WaitTimeoutError(f"peer {peer} did not answer {protocol!r}; ask another")
            return handler(sender, data)

        super().__setitem__(key, answer)


@amends(Inbox)
class _Inbox:
    @property
    def repeats_wait(self) -> bool:
        return bool(vars(self).get("_repeats_wait"))

    @repeats_wait.setter
    def repeats_wait(self, wait: bool) -> None:
        self._repeats_wait = wait


@amends(InProcessTransport)
class _Transport:
    @besides(InProcessTransport.__init__, "InProcessTransport(fault)", "a subclass that overrides `publish`")
    def __init__(self: Any, fault: Fault = deliver) -> None:
        InProcessTransport.__init__(self)
        self._inboxes, self._handlers = _LateInboxes(fault), _LossyHandlers(fault)

    def let_repeats_wait(self: Any, peer: int, *, wait: bool) -> None:
        """Note a wish that has no effect any more: a repeat wakes the peer, but causes no step."""
        warn("let_repeats_wait", "take_causes")
        self._inboxes[peer].repeats_wait = wait
