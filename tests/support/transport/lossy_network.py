"""The network inside one process, with faults: it loses, repeats and delays what nodes say."""

from __future__ import annotations

import heapq
import threading
from collections import defaultdict
from collections.abc import Callable, Sequence
from itertools import count

from ledgerfed.errors import WaitTimeoutError
from ledgerfed.transport import InProcessTransport, Message

Fault = Callable[[Message, int], Sequence[int]]
"""Says what happens to a message on its way to a receiver: one delay per copy that arrives.

A delay counts how many times the receiver looks in vain. (0,) delivers, () drops, (0, 0)
duplicates, (2,) delays.
"""


def deliver(_message: Message, _receiver: int) -> Sequence[int]:
    """The fault of a network without faults."""
    return (0,)


class LossyTransport(InProcessTransport):
    """`fault` may be changed at any time."""

    def __init__(self, fault: Fault = deliver) -> None:
        super().__init__()
        self.fault = fault
        self._lock = threading.Lock()
        self._numbers = count()
        self._under_way: dict[tuple[str, int], list[tuple[int, int, Message]]] = defaultdict(list)
        self._looks: dict[tuple[str, int], int] = defaultdict(int)

    def publish_to(self, topic, sender, receivers, data):
        message = Message(topic, sender, data)
        with self._lock:
            for receiver in (peer for peer in self._listeners(topic, sender) if peer in receivers):
                for delay in self.fault(message, receiver):
                    due = self._looks[topic, receiver] + delay
                    heapq.heappush(self._under_way[topic, receiver], (due, next(self._numbers), message))

    def receive(self, topic: str, receiver: int) -> list[Message]:
        arrived = super().receive(topic, receiver)
        with self._lock:
            waiting, now = self._under_way[topic, receiver], self._looks[topic, receiver]
            self._looks[topic, receiver] += 1
            while waiting and waiting[0][0] <= now:
                arrived.append(heapq.heappop(waiting)[2])
            return arrived

    def has_unread(self, sender: int, receiver: int) -> bool:
        with self._lock:
            unread = [waiting for (_, peer), waiting in self._under_way.items() if peer == receiver]
            return any(message.sender == sender for waiting in unread for _, _, message in waiting)

    def request(self, peer: int, protocol: str, data: bytes, sender: int) -> bytes:
        if not self.fault(Message(protocol, sender, data), peer):
            raise WaitTimeoutError(f"peer {peer} did not answer {protocol!r}; ask another")
        return super().request(peer, protocol, data, sender)
