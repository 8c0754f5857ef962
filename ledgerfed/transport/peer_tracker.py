"""Decides which messages a node accepts, and records which members answer.

Rules:
- a message is accepted if a member has signed it for this node, and once (`envelope`);
- at most MAX_A_SECOND messages per sender are accepted in a second, a large one counts as several. Further
  ones in that second are dropped unread. Those of other sessions than the accepted one are counted apart:
  anybody can send old ones again, and would use up what the sender may send now. So are those of each
  study (`lanes`);
- messages of an unknown session wait until their sender has been asked about it;
- if two processes use one key at the same time, only messages of the one that started first are accepted;
- a member's address is taken from that member alone, and changed at most once in MOVE_SECONDS: a member that
  moved all the time would make all others reconnect.
"""

from __future__ import annotations

import logging
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from math import inf
from typing import Any, Final

from ledgerfed.errors import ConflictError, InvalidValueError, NewerVersionError, VerificationError
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.signature import recover_address
from ledgerfed.transport.crowd import crowd_factor
from ledgerfed.transport.envelope import (
    EVERYONE,
    Envelope,
    Introduction,
    Kind,
    SeenMessages,
    read_credentials,
    require_authentic,
    require_known,
)
from ledgerfed.transport.in_process import Newest
from ledgerfed.transport.lanes import lane_of, largest_on
from ledgerfed.transport.peer import Peer

HELLO_SECONDS: Final = 2.0
"""How long a member has to introduce itself when asked."""
TWIN_SECONDS: Final = 30.0
"""If the older of two processes with one key has not answered for so long, the younger one's messages
count."""
SILENT_SECONDS: Final = 30.0
"""Whoever has said nothing for so long is called silent: all are asked every ten seconds."""
MOVE_SECONDS: Final = 600.0
QUICK_SECONDS: Final = 0.1
"""The shortest time to wait for an answer, however fast the member usually is."""
_LONGEST_WAIT, _WAIT_DECAY = 64.0, 0.95
"""The largest factor on a usual time-out, and what an answer in time leaves of the factor."""
MAX_A_SECOND: Final = 256
PART_BYTES: Final = 1 << 18
"""A message counts as one, plus one for each PART_BYTES bytes."""
_log = logging.getLogger(__name__)


@dataclass(slots=True)
class _Known:
    """What this node knows of a member's node; times are monotonic seconds, -inf for never.

    `heard` is the session whose messages are accepted, `before` the previous one. The process of `heard`
    started at `began`, and has answered a question sent at `asked`. `held` are messages of other sessions.
    In the second `second` the member has sent `said` messages, counted by lane and by whether they are of
    `heard`.
    """

    heard: SeenMessages | None = None
    before: SeenMessages | None = None
    began: float = -inf
    asked: float = -inf
    held: Newest[tuple[Envelope, Callable[[], None]]] = field(default_factory=Newest)
    greeted: float = -inf
    moved: float = -inf
    second: int = 0
    said: Counter[tuple[str, bool]] = field(default_factory=Counter)
    counting: threading.Lock = field(default_factory=threading.Lock)
    last: float = -inf
    delay: float | None = None
    identity: str = ""
    is_silent: bool = False
    is_missed: bool = False
    messages: int = 0
    bytes: int = 0


@dataclass(frozen=True, slots=True)
class PeerStatus:
    """The connection to a member, as this node sees it.

    `is_linked`: they have a direct link; `delay` is the seconds from a question to its answer, `silent` the
    seconds since the last message; `messages` and `bytes` count what was received. `version` is that of its
    ledgerfed, once it has been heard.
    """

    index: int
    name: str
    url: str | None
    is_linked: bool
    delay: float | None
    silent: float | None
    messages: int
    bytes: int
    version: str | None = None


class PeerTracker:
    """Tracks the members from which one node receives; safe to use from several threads."""

    def __init__(self, federation: Federation, index: int, peers: Sequence[Peer]) -> None:
        self.peers = tuple(peers)
        self._federation, self._index, self._was_alone = federation, index, False
        self._lock, self._first_newer = threading.RLock(), threading.Lock()
        self._known: defaultdict[bytes, _Known] = defaultdict(_Known)
        self._waits: defaultdict[int, float] = defaultdict(lambda: 1.0)

    def set_members(self, peers: Sequence[Peer]) -> None:
        """Set the members of a new epoch: old keys become invalid; URLs sent by members stay."""
        with self._lock:
            said = {peer.address: peer for peer in self.peers}
            self.peers = tuple(_merged(said.get(peer.address, peer), peer) for peer in peers)

    def set_pass(self, member: Peer) -> None:
        """Record the pass of a member that had none."""
        with self._lock:
            self.peers = tuple(_merged(p, member) if p.address == member.address else p for p in self.peers)

    def open(self, attachment: Any, payload: Any) -> tuple[Envelope, bytes]:
        """Return envelope and data of a message; the signature is checked before the data is read.

        LedgerFedError: it is malformed, not its sender's, was accepted before, or exceeds the sender's limit.
        """
        if attachment is None or payload is None:
            raise InvalidValueError("no message")
        credentials = attachment.to_bytes()
        try:
            require_known(credentials)
        except NewerVersionError as error:
            if self._first_newer.acquire(blocking=False):  # once: nobody has signed what the envelope says
                _log.warning("%s", error)
            raise
        envelope, signature = read_credentials(credentials)
        if len(payload) > largest_on(envelope.topic):
            raise InvalidValueError("the message is too large")
        if envelope.sender >= len(self.peers):
            raise VerificationError("the sender is no member")
        known = self._of(envelope.sender)
        heard = known.heard
        is_heard = heard is not None and heard.session == envelope.session
        if heard is not None and is_heard and not heard.is_new(envelope.counter):
            raise ConflictError("the message was accepted before")
        members = tuple(peer.address for peer in self.peers)
        own = EVERYONE if envelope.kind is Kind.HELLO else self._index  # a twin of this node may ask, too
        counted = lane_of(envelope.topic), is_heard
        with known.counting:  # else each further thread could let one more message pass the limit
            if known.second != (second := int(time.monotonic())):
                known.second, known.said = second, Counter()
            if known.said[counted] >= MAX_A_SECOND:
                raise ConflictError("the sender exceeds its limit of messages")
            require_authentic(envelope, signature, self._federation, members, own)
            known.said[counted] += 1 + len(payload) // PART_BYTES
        data: bytes = payload.to_bytes()
        if keccak(data) != envelope.data:
            raise VerificationError("the data does not have the hash in the envelope")
        self.note(envelope.sender, len(data))
        return envelope, data

    def author(self, digest: bytes, signature: bytes, size: int) -> int:
        """Return which member has signed an answer of `size` bytes; VerificationError: none has."""
        signer = recover_address(digest, signature)
        for index, peer in enumerate(self.peers):
            if peer.address == signer:
                self.note(index, size)
                return index
        raise VerificationError(f"0x{signer.hex()} is no member")

    def accept(self, envelope: Envelope, size: int, take: Callable[[], None]) -> bool:
        """Call `take` for an authentic message, once; return False if its sender's session is needed.

        Several threads deliver copies of the same messages, so `take` is called under the lock: else a later
        message could overtake an earlier one. A question who this node is needs no order, and no session
        either: its sender may have just started.
        """
        with self._lock:
            known, now = self._of(envelope.sender), time.monotonic()
            if known.heard is not None and known.heard.session == envelope.session:
                if not known.heard.admit(envelope.counter):
                    return True
                if envelope.kind is not Kind.HELLO:
                    take()
                    return True
            elif envelope.kind is not Kind.HELLO:
                known.held.keep(size, (envelope, take))
                is_asked = now - known.greeted < HELLO_SECONDS
                known.greeted = known.greeted if is_asked else now
                return is_asked
        take()
        return True

    def meet(self, index: int, said: Introduction, delay: float) -> bool:
        """Record a member's introduction, and accept its waiting messages; return whether it has moved."""
        with self._lock:
            known, peer, now = self._of(index), self.peers[index], time.monotonic()
            began, asked = now - said.running / 1000, now - delay
            is_other = known.heard is not None and known.heard.session != said.session
            if known.heard is None or is_other:
                if known.began < began < known.asked and asked < known.asked + TWIN_SECONDS:
                    return False
                if known.before is None or known.before.session != said.session:
                    known.before = SeenMessages(said.session, said.first - 1)
                known.heard, known.before, known.began = known.before, known.heard, began
            known.delay, known.identity, known.asked = delay, said.link, asked
            waiting, known.held = known.held, Newest()
            for size, (envelope, take) in waiting:
                self.accept(envelope, size, take)
            tls = said.vouched or peer.tls
            is_known = (said.url, tls) == (peer.url, peer.tls)
            if is_other or is_known or now - known.moved < MOVE_SECONDS:
                return (
                    False  # another process is followed at its next answer: an older twin has answered then
                )
            known.moved, changed = now, replace(peer, url=said.url, tls=tls)
            self.peers = (*self.peers[:index], changed, *self.peers[index + 1 :])
            return True

    def note(self, index: int, size: int) -> None:
        known = self._of(index)
        if known.is_missed:
            _log.warning("%s answers again", self.peers[index].name or f"member {index}")
        known.last, known.is_silent, known.is_missed = time.monotonic(), False, False
        known.messages += 1
        known.bytes += size

    def is_silent(self, index: int) -> bool:
        """Return whether a member left a question unanswered, and has sent nothing since."""
        return self._of(index).is_silent

    def heard_all_at(self) -> float:
        """Return the last moment after which every other member has been heard."""
        others = (peer for index, peer in enumerate(self.peers) if index != self._index)
        return min(
            (self._known[peer.address].last for peer in others if peer.address != VACANT), default=-inf
        )

    def answer_timeout(self, receiver: int) -> float:
        """Return how many seconds to wait for answers of a member, or of EVERYONE."""
        asked = self.peers if receiver == EVERYONE else (self.peers[receiver],)
        known = [self._known[peer.address] for peer in asked]
        usual = [4 * one.delay for one in known if one.delay is not None and not one.is_silent]
        seconds = self._waits[receiver] * max(QUICK_SECONDS, *usual) if usual else HELLO_SECONDS
        return min(seconds, HELLO_SECONDS) if receiver == EVERYONE else seconds

    def note_answers(self, receiver: int, *, in_time: bool) -> None:
        """Record whether a member, or EVERYONE, answered in time; if not, the next time-out is twice as long.

        A member's time-out comes down slowly: its next answer may take as long as this one.
        """
        if not in_time:
            self._waits[receiver] = min(2 * self._waits[receiver], _LONGEST_WAIT)
            if receiver != EVERYONE:
                self._of(receiver).is_silent = True
        elif receiver == EVERYONE:
            self._waits[receiver] = 1.0
        else:
            self._waits[receiver] = max(1.0, _WAIT_DECAY * self._waits[receiver])

    def note_silence(self, asked: float) -> None:
        """Mark the members that have sent nothing since all were asked at `asked`, and say so once.

        If nobody is heard any more, the cause is this node's link, or the one member that all dial.
        """
        others = {
            index: self._known[peer.address] for index, peer in enumerate(self.peers) if index != self._index
        }
        silent = {index: known for index, known in others.items() if -inf < known.last < asked}
        is_alone = len(silent) > 1 and not any(known.last >= asked for known in others.values())
        was_told = any(known.is_missed for known in silent.values()) and self._was_alone
        missed = []
        for index, known in silent.items():
            known.is_silent = True
            if time.monotonic() - known.last > SILENT_SECONDS and not known.is_missed:
                known.is_missed = True
                missed.append((self.peers[index].name or f"member {index}", time.monotonic() - known.last))
        self._was_alone = is_alone and (was_told or bool(missed))
        if is_alone and missed and not was_told:
            _log.warning("no member has been heard for %.0f s; see `ledgerfed status`", missed[0][1])
        for name, seconds in () if is_alone else missed:
            _log.warning("%s has been silent for %.0f s; see `ledgerfed peers`", name, seconds)

    def stretch(self, seconds: float) -> float:
        """Return a time-out for this number of members: among many, a node may be busy for long."""
        return seconds * crowd_factor(len(self.peers))

    def sights(
        self, linked: frozenset[str], versions: Mapping[bytes, str] | None = None
    ) -> tuple[PeerStatus, ...]:
        """Return the other members' status; `linked` are direct neighbours, and `versions` are by address."""
        found = []
        for index, peer in enumerate(self.peers):
            known = self._known[peer.address]
            silent = None if known.last == -inf else time.monotonic() - known.last
            seen = (known.identity in linked, known.delay, silent, known.messages, known.bytes)
            version = versions.get(peer.address) if versions else None
            found.append(PeerStatus(index, peer.name or f"member {index}", peer.url, *seen, version))
        return tuple(sight for sight in found if sight.index != self._index)

    def _of(self, index: int) -> _Known:
        return self._known[self.peers[index].address]


def _merged(said: Peer, written: Peer) -> Peer:
    url, tls = said.url or written.url, said.tls or written.tls
    return replace(said, url=url, tls=tls, name=written.name or said.name)
