"""Runs the studies of a consortium in its node: a thread for each, and one that starts and tends them.

Rules:
- a study runs if it has started with this member, and the node has taken it up. A leaver's runs until the
  member is removed, without its data;
- a study has its lane until it is erased, and a thread only while it has work;
- studies that are over get their checks one after another, so that their number does not slow a start;
- a study never has two threads, also when the node connects anew;
- the chain's host learns that some study counts blocks, also if it is not among that study's members.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from math import inf
from pathlib import Path
from typing import Final

from ledgerfed.ledger.shared_rpc import SharedRpc
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.chain.access import ChainAccess
from ledgerfed.node.runtime.health.state_reporter import StateReporter
from ledgerfed.node.runtime.rounds import Connected
from ledgerfed.node.runtime.storage.inputs import file_stamp
from ledgerfed.node.runtime.studies.running.study_node import Shared, StudyNode, is_due
from ledgerfed.node.runtime.studies.running.turns import Turns
from ledgerfed.store.wakeups import LONGEST_WAIT, watching
from ledgerfed.transport.crowd import burst_seconds
from ledgerfed.transport.study_keys import StudyKeys
from ledgerfed.transport.zenoh_transport import ZenohTransport

AWAKE_SECONDS: Final = 5.0
"""Between two requests to the chain's host to stay awake."""
CHECK_SECONDS: Final = 5.0
"""Between the checks of two studies that are over, and before the first."""
LONGEST_CHECK_SECONDS: Final = 120.0
"""The next check waits so long for one that goes on, as when it has found work."""
STOP_SECONDS: Final = 3.0
"""A node that is stopped waits so long for a study's thread, which may be in the middle of a fit."""
RECONNECT_SECONDS: Final = 40.0
"""A node that connects anew waits so long: longer than a call to a chain that hangs."""


class StudyRunner:
    """The studies of the node in the directory `home`, whose own state is in `note`."""

    def __init__(self, home: Path, chain: ChainAccess, note: StateReporter) -> None:
        self._book, self._chain, self._note = StudyBook(home), chain, note
        self._nodes: dict[str, StudyNode] = {}
        self._listed: tuple[object, tuple[bytes, ...]] = None, ()
        self._awake_at = self._checked_at = -inf
        self._checked: StudyNode | None = None
        self._woken = threading.Event()

    @contextmanager
    def running(self, consortium: Connected, links: ZenohTransport) -> Iterator[None]:
        """Run the studies while the consortium's node is connected by these links."""
        fatal: list[Exception] = []

        def end(error: Exception) -> None:
            fatal.append(error)
            consortium.control.stop.set()

        shared = Shared(
            consortium=consortium,
            note=self._note,
            keys=StudyKeys(links, consortium.setup.signer),
            rpc=self._chain.rpc or SharedRpc(consortium.setup.rpc),
            turns=Turns(),
            end=end,
            members=lambda: self._members(links),
            waiving=self._chain.waiving,
            ask_for_blocks=partial(self._chain.keep_awake, links),
            wake_runner=self._woken.set,
        )
        over, self._checked_at = threading.Event(), time.monotonic()
        tending = threading.Thread(target=self._tend, args=(shared, over), name="studies", daemon=True)
        tending.start()
        try:
            with watching(self._book.home, self._woken.set):
                yield
        finally:
            over.set()
            self._woken.set()
            tending.join()
            self._stop_all(consortium.control.stop)
            if fatal:
                raise fatal[0]

    def _tend(self, shared: Shared, over: threading.Event) -> None:
        while not over.is_set():
            try:
                self._look(shared)
            except Exception as error:  # noqa: BLE001 - this thread serves all studies, and tries again
                shared.consortium.control.tell.once("trouble", f"studies cannot be started: {error}")
            over.wait(burst_seconds(len(shared.keys.links.peers)))
            self._woken.wait(min(LONGEST_WAIT, AWAKE_SECONDS))
            self._woken.clear()

    def _look(self, shared: Shared) -> None:
        own = shared.consortium.setup.signer.address
        records = self._book.read()
        for name, node in tuple(self._nodes.items()):
            node.tend(records.get(name))
            if node.is_over:
                del self._nodes[name]
        for name, record in records.items():
            if name not in self._nodes and is_due(record, own):
                self._nodes[name] = StudyNode(record.folder, shared)
        self._check_next()
        is_counted = any(node.counts_blocks for node in self._nodes.values())
        if is_counted and time.monotonic() - self._awake_at >= AWAKE_SECONDS:
            self._awake_at = time.monotonic()
            self._chain.keep_awake(shared.keys.links)

    def _check_next(self) -> None:
        """Begin the next check, once the last one has ended and a pause has passed."""
        now = time.monotonic()
        if self._checked is not None:
            if self._checked.thread.is_alive() and now - self._checked_at < LONGEST_CHECK_SECONDS:
                return
            self._checked, self._checked_at = None, now
        unchecked = [node for node in self._nodes.values() if node.needs_check]
        if unchecked and now - self._checked_at >= CHECK_SECONDS:
            self._checked, self._checked_at = unchecked[-1], now  # the newest is likeliest to have work left
            self._checked.check()

    def _members(self, links: ZenohTransport) -> frozenset[bytes]:
        """Return the consortium's members. Its file has only confirmed epochs, and may lack a newcomer."""
        path = self._book.home / FOUNDED
        stamp, listed = self._listed
        if (written := file_stamp(path)) != stamp:
            listed = read_federation_file(path).addresses
            self._listed = written, listed
        return frozenset((*listed, *(peer.address for peer in links.peers)))

    def _stop_all(self, is_ending: threading.Event) -> None:
        """Stop all threads. One that does not end in time keeps its study from starting until it has."""
        began = time.monotonic()
        for node in self._nodes.values():
            node.stop()
        for node in self._nodes.values():
            while node.thread.is_alive():
                if time.monotonic() - began >= (STOP_SECONDS if is_ending.is_set() else RECONNECT_SECONDS):
                    return
                node.thread.join(STOP_SECONDS / 6)
            node.stop()  # only now can it close its lane
        self._nodes.clear()
