"""Publishes a node's messages once, and repeats them if the round stalls.

Links lose messages only when they break, so a repeat is the exception. Rules:
- a message is repeated when the node has learned nothing new of the round for a sixteenth of the shortest
  window, and then after twice as long, and so on, while its phase lasts. After the seal no pause exceeds
  half of the commit window, so a line that comes back is served while the others still wait;
- news puts a repeat off to at most three sixteenths within a phase: members are awaited for four;
- a leaf waits that long, unless only others' leaves have receipts. An idle round has no end, so there a leaf
  is repeated every quarter of the commit window;
- a peer that has started gets the messages of the phase at once, and alone;
- a payload is never repeated: its opening names its hash, and who lacks it fetches it.

A member outside the committee is *light*, unless a node of an earlier release is present:
- messages go to the committee, and a receipt also to the member that it is for;
- all get the validators' leaves, which call a round, and the sealed set, though not its repeats. All get what
  validators have settled, members' statements and paces, and the leaves of a round that stalls;
- a light member hears no news of a round, so its repeats wait for the three sixteenths.
"""

from __future__ import annotations

from collections.abc import Sized
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final

from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.inbox import Inbox
from ledgerfed.node.rounds.messages import EVIDENCE, PACE, PROPOSAL, SETTLED, STATEMENT
from ledgerfed.node.rounds.reporting import Reporter
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.transcript import Phase

if TYPE_CHECKING:
    from ledgerfed.transport import InProcessTransport

LEAF = "leaf"
"""The key of a node's own leaf."""
SEALED_SET, CALL = "sealed set", "call"
_FOR_ALL: Final = (SETTLED, STATEMENT, PACE)
PARTS: Final = 16
MOST_PUT_OFF: Final = 3


@dataclass(frozen=True, slots=True)
class _Sent:
    """A message was last sent to all in a `block`, and is `owed` to peers that have started since."""

    block: int
    pause: int
    latest: int
    owed: frozenset[int] = field(default_factory=frozenset)


class Publisher:
    """Sends each message when it is due; a key names a message within its round."""

    def __init__(
        self, chain: ChainView, inbox: Inbox, reporter: Reporter, transport: InProcessTransport
    ) -> None:
        self._chain = chain
        self._inbox = inbox
        self._reporter = reporter
        self._transport = transport
        self._published: dict[str, _Sent] = {}
        self._started: set[int] = set()
        self._served: set[int] = set()
        self._known: object = None
        self._news_in = 0
        self._phase = chain.view.phase

    def is_due(self, key: str) -> bool:
        """Return whether to send the message `key` now: for the first time, or again in case it was lost."""
        sent = self._published.get(key)
        return sent is None or bool(sent.owed) or self._is_overdue(key, sent)

    def publish_with_backoff(
        self, topic: str, key: str, data: bytes, first_to: int | None = None, about: int | None = None
    ) -> bool:
        """Publish `data` if it is due; return whether it was the first time.

        If only one member needs it at once, the first time it goes to that one, `first_to`. The member that
        it is `about` gets it, even if it is light.
        """
        if not self.is_due(key):
            return False
        chain, sent = self._chain, self._published.get(key)
        self._reporter.actions_taken += 1
        self._reporter.repeats += sent is not None
        if sent is not None and not self._is_overdue(key, sent):
            self._published[key] = replace(sent, owed=frozenset())
            receivers: frozenset[int] | None = sent.owed
        else:
            self._note(key, self._first_pause(), MOST_PUT_OFF)
            receivers = frozenset({first_to}) if sent is None and first_to is not None else None
        audience = self._audience(topic, key, about, is_repeat=sent is not None and receivers is None)
        if receivers is not None:
            for receiver in sorted((receivers & (audience or receivers)) - {chain.index}):
                self._transport.send(topic, chain.index, receiver, data)
        elif audience is None:
            self._transport.publish(topic, chain.index, data)
        else:
            self._transport.publish_to(topic, chain.index, audience, data)
        return sent is None

    def publish_once(self, topic: str, key: str, data: bytes) -> None:
        """Publish what can be fetched by its hash, the first time."""
        if key not in self._published:
            self.publish_with_backoff(topic, key, data)

    def publish_evidence(self, key: str, fragment: RoundEvidence) -> bool:
        """Publish a piece of evidence if it is due, and add it to this node's notebook."""
        if not self.is_due(key):
            return False
        self._inbox.notebook.merge(fragment, self._chain.index)
        return self.publish_with_backoff(EVIDENCE, key, fragment.to_bytes())

    def propose(self, proposal: RoundEvidence) -> bool:
        """Publish a proposal and keep it for this node's own judgement; return whether it is new."""
        document = proposal.to_bytes()
        digest = keccak(document)
        self._inbox.proposals[self._chain.index] = digest, proposal
        return self.publish_with_backoff(PROPOSAL, f"proposal {to_hex(digest)}", document)

    def put_off(self, key: str) -> None:
        """Make the question `key` due again after 1, 2, 4, ... blocks."""
        self._note(key, 1, 1)

    def repeat_for(self, peer: int) -> None:
        """Send a peer that has started this phase's messages at the next step; once per peer."""
        self._started.add(peer)

    def repeat_if_asked(self) -> None:
        """Make every message due for the peers of `repeat_for`, and note whether the round has got on."""
        notebook, head = self._inbox.notebook, self._chain.head
        pieces: tuple[Sized, ...] = notebook.leaves, notebook.openings, notebook.commitments, notebook.reveals
        known = (*map(len, pieces), len(notebook.certificates), len(self._inbox.proposals))
        if (known, self._chain.view.transcript) != self._known:
            self._known, self._news_in = (known, self._chain.view.transcript), head
        if self._phase is not self._chain.view.phase:  # the round got on without a repeat; a new wait begins
            self._phase = self._chain.view.phase
            for key, sent in self._published.items():
                self._published[key] = replace(sent, block=head, latest=head + sent.latest - sent.block)
        if peers := self._started.copy() - self._served:
            self._served |= peers
            soon = head + MOST_PUT_OFF * self._first_pause()  # for a peer that takes nothing sent to it alone
            for key, sent in self._published.items():
                self._published[key] = replace(sent, latest=min(sent.latest, soon), owed=sent.owed | peers)

    def forget_messages(self) -> None:
        """Treat every message as never sent: in another round, or on another branch of the chain."""
        self._published = {}

    def forget_peers(self) -> None:
        """Let each peer cause one more repetition, as the transcript has changed."""
        self._started -= self._served
        self._served = set()

    def _audience(self, topic: str, key: str, about: int | None, *, is_repeat: bool) -> frozenset[int] | None:
        """Return the members that get a message; None for all."""
        view = self._chain.view
        if self._transport.has_released_member or topic in _FOR_ALL or key.startswith(CALL):
            return None
        if self._chain.index in view.committee and (key == LEAF or (key == SEALED_SET and not is_repeat)):
            return None
        audience = frozenset(view.committee if about is None else (*view.committee, about))
        return None if len(audience) >= len(view.members) else audience

    def has_stalled(self) -> bool:
        """Return whether nothing new of the round has come for as long as a first repeat waits."""
        return self._chain.head >= self._news_in + self._first_pause()

    def _first_pause(self) -> int:
        windows = self._chain.config.windows
        return max(1, min(windows.commit, windows.score, windows.certify) // PARTS)

    def _note(self, key: str, first: int, put_off: int) -> None:
        chain, sent = self._chain, self._published.get(key)
        pause = first if sent is None else 2 * max(sent.pause, min(chain.head, sent.latest) - sent.block)
        if chain.view.phase is not Phase.OPEN:
            pause = min(pause, max(1, chain.config.windows.commit // 2))
        longest = max(pause, put_off * first if first > 1 else 1)
        if key == LEAF and chain.view.is_idle(chain.head + longest):
            pause, longest = (min(one, max(1, chain.view.window // 4)) for one in (pause, longest))
        self._published[key] = _Sent(chain.head, pause, chain.head + longest)

    def _is_overdue(self, key: str, sent: _Sent) -> bool:
        chain, since = self._chain, max(sent.block, self._news_in)
        if chain.is_light(self._transport):
            since = sent.latest
        elif key == LEAF:
            receipted = {index for _, index in self._inbox.notebook.receipts}
            since = since if receipted and chain.index not in receipted else sent.latest
        return chain.head >= min(since + sent.pause, sent.latest)
