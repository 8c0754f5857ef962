"""What a running node asks of its network besides messages: who the members are, and who is there."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from ledgerfed.errors import LedgerFedError
from ledgerfed.transport.in_process import Inbox, InProcessTransport
from ledgerfed.transport.peer import Peer
from ledgerfed.transport.peer_tracker import PeerStatus


class NodeTransport(InProcessTransport, ABC):
    """The network of the one member `index`: a consortium's links, or a study's share of them.

    Others can connect to this node at `url`; None: it only connects to others.
    """

    trouble: LedgerFedError | None = None
    """The error for which this process should end: its key or its port is in use elsewhere."""

    def __init__(self, index: int, url: str | None) -> None:
        super().__init__()
        self._index = index
        self.inbox, self.url = self._inboxes.setdefault(index, Inbox()), url

    @contextmanager
    def scoped(self) -> Iterator[None]:
        """End all subscriptions with the `with` block, and the handlers that were set in it."""
        handlers = dict(self._handlers)
        try:
            yield
        finally:
            self._handlers = handlers
            self.inbox = self._inboxes[self._index] = Inbox()

    def wait(self, seconds: float) -> bool:
        """Wait up to `seconds` for a message since the last call; return whether one has arrived."""
        arrived = self.inbox.arrived.wait(seconds)
        self.inbox.arrived.clear()
        return arrived

    def link_failures(self) -> dict[str, str]:
        """Return why links through one ports fail, by HOST:PORT; a study has no links of its own."""
        return {}

    @abstractmethod
    def set_members(self, peers: Sequence[Peer]) -> None:
        """Set the members of a new epoch, by registry index: old keys become invalid."""

    @abstractmethod
    def require_sound(self, seconds: float = 0) -> None:
        """Wait up to `seconds` until another node has answered, and raise `trouble` if there is any."""

    @property
    @abstractmethod
    def peers(self) -> tuple[Peer, ...]:
        """All members by registry index, with the URLs and passes that they have told."""

    @abstractmethod
    def sights(self) -> tuple[PeerStatus, ...]:
        """Return the status of the other members, by registry index."""
