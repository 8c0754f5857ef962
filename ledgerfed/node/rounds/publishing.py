"""Publishes a node's messages, and repeats them.

The network may lose any message, so each is sent again after 1, 2, 4, ... blocks while the phase lasts, and
at once when a peer has started. An idle round has no end, so there a leaf is repeated every quarter of the
commit window.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.inbox import Inbox
from ledgerfed.node.rounds.messages import EVIDENCE, PROPOSAL
from ledgerfed.node.rounds.reporting import Reporter
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import to_hex

if TYPE_CHECKING:
    from ledgerfed.transport import InProcessTransport

LEAF = "leaf"
"""The key of a node's own leaf."""


class Publisher:
    """Sends each message when it is due; a key names a message within its round."""

    def __init__(
        self, chain: ChainView, inbox: Inbox, reporter: Reporter, transport: InProcessTransport
    ) -> None:
        self._chain = chain
        self._inbox = inbox
        self._reporter = reporter
        self._transport = transport
        self._published: dict[str, tuple[int, int]] = {}
        self._started: set[int] = set()
        self._repeats = False

    def is_due(self, key: str) -> bool:
        """Return whether to send the message `key` now: for the first time, or again in case it was lost."""
        return self._chain.head >= self._published.get(key, (self._chain.head, 1))[0]

    def publish_with_backoff(self, topic: str, key: str, data: bytes) -> bool:
        """Publish `data` now, then after 1, 2, 4, ... more blocks; return whether it was the first time."""
        if not self.is_due(key):
            return False
        first = key not in self._published
        self.put_off(key)
        self._reporter.actions_taken += 1
        self._reporter.repeats += not first
        self._transport.publish(topic, self._chain.index, data)
        return first

    def publish_evidence(self, key: str, fragment: RoundEvidence) -> bool:
        """Publish a piece of evidence if it is due, and add it to this node's notebook."""
        if not self.is_due(key):
            return False
        self._inbox.notebook.merge(fragment, self._chain.index)
        return self.publish_with_backoff(EVIDENCE, key, fragment.to_bytes())

    def propose(self, proposal: RoundEvidence) -> bool:
        """Publish a proposal and keep it for this node's own judgement; return whether it is new."""
        digest = proposal.hash()
        self._inbox.proposals[self._chain.index] = digest, proposal
        return self.publish_with_backoff(PROPOSAL, f"proposal {to_hex(digest)}", proposal.to_bytes())

    def put_off(self, key: str) -> None:
        """Make `key` due again after 1, 2, 4, ... blocks."""
        _, pause = self._published.get(key, (0, 1))
        if key == LEAF and self._chain.view.is_idle(self._chain.head + pause):
            pause = min(pause, max(1, self._chain.view.window // 4))
        self._published[key] = (self._chain.head + pause, 2 * pause)

    def repeat_for(self, peer: int) -> None:
        """Send this phase's messages again at the next step, as `peer` has started; once per peer."""
        if peer not in self._started:
            self._started.add(peer)
            self._repeats = True

    def repeat_if_asked(self) -> None:
        """Make every message due now if `repeat_for` has asked for it."""
        if self._repeats:
            self._repeats = False
            self._published = dict.fromkeys(self._published, (self._chain.head, 1))

    def forget_messages(self) -> None:
        """Treat every message as never sent: in another round, or on another branch of the chain."""
        self._published = {}

    def forget_peers(self) -> None:
        """Let each peer cause one more repetition, as the transcript has changed."""
        self._started = set()
