"""Asks the members for their copies of the embedded chain, for a host that is about to make blocks.

Rules:
1. The host asks every member how far its copy reaches. It waits until all have answered, but only briefly:
   one that comes later can appeal (`chain.appeals`).
2. If a copy has blocks that the chain lacks, it waits for the other members for up to HEARING_SECONDS.
3. The chain is *known to be old* if it comes from a backup or a move, is gone, or lacks blocks that f + 1
   validators have. Then the host makes no block before all other validators have answered; the last f only
   have `patience`. With studies, `chain.awaited` says who else must answer.
4. Otherwise the blocks rest on the word of at most f validators, who must not keep the chain from starting.
   Each has UNCONFIRMED_SECONDS to hand them out, and of rival histories none is taken.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from math import inf
from pathlib import Path
from typing import Final

from chain_devnet.store import ChainStore
from ledgerfed.errors import InvalidValueError, WaitTimeoutError
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.runtime.chain.awaited import Awaited
from ledgerfed.node.runtime.chain.forks import Entry, RivalsError
from ledgerfed.node.runtime.chain.replica import BLOCKS, Ask, Blocks, Part, hand_out, question, still_missing
from ledgerfed.node.runtime.chain.trials import catch_up
from ledgerfed.node.runtime.control import Pause
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.protocol.quorum import corroborated
from ledgerfed.store.chain_place import BEHIND, WAIT, HostWait, keep
from ledgerfed.store.final_rounds import record_given_up
from ledgerfed.transport.zenoh_transport import ZenohTransport

HEARING_SECONDS: Final = 8.0
UNCONFIRMED_SECONDS: Final = 30.0
POLL_SECONDS: Final = 1.0
FIRST_POLL_SECONDS: Final = 0.1
"""Between two questions while the host waits only briefly."""
TELL_SECONDS: Final = 5.0
"""A host that waits longer for members says so, and notes it down again after so long."""
ATTEMPTS: Final = 20
"""How often a member is asked for the same blocks: it may be the only one that has them."""
NO_BLOCK: Final = (1 << 63) - 1
WAITING: Final = (
    "waiting for {missing} other nodes, which may know certified rounds that this chain lacks; without them "
    "there could be no round anyway. To start without them, delete {mark}"
)
WAITING_AFTER_MOVE: Final = "waiting for the copies of {missing} more committee members; start their nodes"
NOT_TAKEN: Final = (
    "the chain does not take all blocks of {names}; a node that so loses a certified round stops, and "
    "`ledgerfed status` on its machine has the way out"
)
PROGRESS_SECONDS: Final = 2.0


class _UnheardError(Exception):
    """The chain has studies of which the directory knew nothing, so more members must answer."""


@dataclass(kw_only=True)
class MemberCopies:
    """Makes the chain from the members' copies, as the member with the registry `index` in `home`.

    They are asked by `protocol`. A new host has an `own_copy`.
    """

    home: Path
    network: ZenohTransport
    index: int
    file: FederationFile
    protocol: str
    patience: float
    tell: Reporter
    pause: Pause
    own_copy: Blocks | None = None
    _found: dict[int, Part] = field(default_factory=dict)
    _first_asked: dict[int, float] = field(default_factory=dict)
    _noted_at: float = -inf

    def __post_init__(self) -> None:
        self._awaited = Awaited(self.home, self.file, self.index)

    def have_more(self, chain: Path, seconds: float) -> bool:
        """Ask for up to so many seconds; return whether the chain may lack blocks (rules 1 to 3)."""
        if self._is_known_old():
            return True
        began = time.monotonic()
        self._ask_until(began + seconds)
        if not self._ahead_of(chain):
            return False
        self._ask_until(began + HEARING_SECONDS)
        if corroborated(self.file.config.committee).is_met(self._ahead_of(chain)):
            (self.home / BEHIND).touch()
        return True

    def make(self, chain: Path) -> tuple[int, int]:
        """Replace the chain in a directory by the best that members have; returns as `catch_up`."""
        ask = with_progress(self._blocks, partial(self.tell, "catching up"), self.pause)
        while True:
            self._await_answers()
            self.network.require_sound()
            left_out, dropped = self._awaited.left_out(), list[Entry]()
            copies = {member: part for member, part in self._found.items() if member not in left_out}
            if self.own_copy is not None:
                copies = {self.index: self._blocks(self.index, NO_BLOCK), **copies}
            try:
                gained = catch_up(
                    chain,
                    self.file,
                    copies,
                    ask,
                    host=self.index,
                    is_copy=self.own_copy is not None,
                    started=self._awaited.started,
                    on_studies=self._require_all_heard,
                    on_dropped=dropped.extend,
                )
            except _UnheardError:
                continue
            except RivalsError as error:
                if self._await_decision(error.sides, left_out):
                    continue
                return 0, 0
            if dropped:
                self.tell("warning", self._awaited.loss(dropped))
            if ahead := [self.file.names[member] for member in self._ahead_of(chain)]:
                self.tell("note", NOT_TAKEN.format(names=", ".join(ahead)), members=ahead)
            if left_out:
                names = ", ".join(self.file.names[member] for member in sorted(left_out))
                record_given_up(self.home, f"made the chain without the copies of {names}")
            return gained

    def _is_known_old(self) -> bool:
        return self.own_copy is not None or (self.home / BEHIND).exists()

    def _ahead_of(self, chain: Path) -> list[int]:
        """Return the members whose newest block the chain in a directory lacks."""
        with closing(ChainStore(chain)) as store:
            copies = self._found.items()
            return [member for member, copy in copies if copy.count and not store.block_by_hash(copy.newest)]

    def _ask_all(self) -> None:
        for member, answer in self.network.request_all(self.protocol, question(NO_BLOCK), self.index):
            with suppress(InvalidValueError):  # a faulty member's counts as none
                self._found[member] = Part.from_bytes(answer)

    def _ask_until(self, deadline: float) -> None:
        """Return once all members have said what they have, or at a time of the monotonic clock."""
        others = set(self.file.places.values()) - {self.index}
        while others - self._found.keys() and time.monotonic() < deadline:
            self.pause(FIRST_POLL_SECONDS)
            self._ask_all()

    def _await_answers(self) -> None:
        """Return once enough members have said what they have, or the chain is not known to be old."""
        began = newest = time.monotonic()
        with self._waiting():
            while self._is_known_old():
                known = len(self._found)
                self._ask_all()
                now = time.monotonic()
                if len(self._found) > known:
                    newest = now
                missing = still_missing(
                    self._found, self.file.config, self.index, now - newest, self.patience
                )
                unheard = self._awaited.unheard(self._found)
                if not missing and not unheard:
                    return
                if now - began > TELL_SECONDS and missing:
                    text = WAITING if self.own_copy is None else WAITING_AFTER_MOVE
                    self._tell_wait(text.format(missing=missing, mark=self.home / BEHIND))
                elif now - began > TELL_SECONDS:
                    names = [self.file.names[member] for member in unheard]
                    self._tell_wait(self._awaited.waiting(unheard), members=names)
                self.pause(POLL_SECONDS)

    def _await_decision(self, sides: Collection[Collection[int]], left_out: Collection[int]) -> bool:
        """Wait until people leave other copies out; return False if the chain starts as it is (rule 4)."""
        with self._waiting():
            while self._is_known_old():
                if self._awaited.left_out() != left_out:
                    return True
                self._tell_wait(self._awaited.rivalry(sides))
                self.pause(POLL_SECONDS)
        self.tell(
            "warning", "members tell histories that contradict each other; the chain takes none of them"
        )
        return False

    def _require_all_heard(self) -> None:
        self._awaited.has_studies = True
        if self._is_known_old() and self._awaited.unheard(self._found):
            raise _UnheardError

    @contextmanager
    def _waiting(self) -> Iterator[None]:
        try:
            yield
        finally:
            self._noted_at = -inf
            (self.home / WAIT).unlink(missing_ok=True)

    def _tell_wait(self, reason: str, **fields: object) -> None:
        """Say once what the host waits for, and keep that noted for `status`."""
        self.tell.once("waiting", reason, **fields)
        if time.monotonic() - self._noted_at >= TELL_SECONDS:
            self._noted_at = time.monotonic()
            keep(self.home, HostWait(reason, int(time.time())))

    def _blocks(self, member: int, first: int) -> Part:
        """Return blocks of a member's copy; WaitTimeoutError: it answers none of the ATTEMPTS in time."""
        if member == self.index and self.own_copy is not None:
            return Part.from_bytes(hand_out(self.own_copy, member, question(first)))
        began = self._first_asked.setdefault(member, time.monotonic())
        for _ in range(ATTEMPTS):
            if not self._is_known_old() and time.monotonic() - began > UNCONFIRMED_SECONDS:
                break
            with suppress(WaitTimeoutError):
                return Part.from_bytes(self.network.request(member, BLOCKS, question(first), self.index))
            self.pause(POLL_SECONDS)
        late = f"{self.file.names[member]} has not handed out its blocks from {first:,} on in time"
        self.tell("warning", late)
        raise WaitTimeoutError(late)


def with_progress(ask: Ask, tell: Callable[[str], None], pause: Pause) -> Ask:
    """Return `ask`, which now says how far the execution has come, and can be stopped."""
    told = -inf

    def asking(member: int, first: int) -> Part:
        nonlocal told
        pause(0)
        part = ask(member, first)
        if time.monotonic() - told >= PROGRESS_SECONDS:
            told = time.monotonic()
            tell(f"executing the chain's blocks again: {first:,} of {part.count:,}")
        return part

    return asking
