"""What a running node notes down about its state, for whoever looks into its directory.

A thread of its own writes the note, so that it stays true while the node waits for its chain, hangs with it,
or trains.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import asdict
from pathlib import Path
from typing import Any, Final, Self

from ledgerfed.errors import ChainUnreachableError, LedgerFedError
from ledgerfed.network.peers_note import PeersNote
from ledgerfed.network.zenoh_transport import LONGEST_PAUSE, MANY
from ledgerfed.node.reporting import HELD_BACK, OLD_ROWS
from ledgerfed.released import keep_released
from ledgerfed.runtime.chain.embedded import BLOCK_SECONDS
from ledgerfed.runtime.chain.watch import ChainWatch
from ledgerfed.runtime.control import Control
from ledgerfed.runtime.health.attendance import Attendance, roster_summary
from ledgerfed.runtime.health.standing import LedgerSummary, Turnout, read_sight
from ledgerfed.runtime.node_setup import NodeSetup
from ledgerfed.runtime.running import DutyStep, Running

LOOK_SECONDS: Final = 0.5
AWAY_SECONDS: Final = 2 * LONGEST_PAUSE
"""A member that has said nothing for so long has missed a question, and is not counted on."""


class StateReporter:
    """The state of the node in the directory `home`, from before its chain answers until it ends."""

    def __init__(self, home: Path, setup: NodeSetup, control: Control) -> None:
        self._control = control
        self._stack = ExitStack()
        self._watch = ChainWatch(setup.rpc, is_embedded=setup.file.federation.chain_id in BLOCK_SECONDS)
        self._note = PeersNote(home, None)
        self._lock = threading.Lock()
        self._over = threading.Event()
        before = read_sight(home)
        self._standing = None if before is None else before.standing
        self._turnout: Turnout | None = None
        self._wanted_since = before.turnout.since if before and before.turnout else None
        self._unread = self._held_back = ""
        self._under_way: Mapping[str, Any] = {}
        self._obstacle = ""
        self._block = -1
        self._is_refused = False
        self._contacts = () if setup.links is None else setup.links.contacts
        self._index: int | None = None
        self._unheard_since: dict[int, float] = {}

    def __enter__(self) -> Self:
        self._stack.enter_context(self._watch.running())
        writer = threading.Thread(target=self._keep_noting, name="condition", daemon=True)
        writer.start()
        self._stack.callback(writer.join)
        self._stack.callback(self._over.set)
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    @contextmanager
    def duty(self, running: Running) -> Iterator[DutyStep]:
        """Note what the node sees of the ledger and of the others."""
        agent = running.agent
        last_certified = None if self._standing is None else self._standing.last_certified
        attendance = Attendance(agent.node, wanted=(self._wanted_since, last_certified))

        def look() -> None:
            if agent.view.block != self._block:  # a step need not have asked the chain
                self._block = agent.view.block
                self._watch.saw(self._block)
            turnout = attendance.look()
            standing = LedgerSummary.of(agent.view, attendance.verdicts(), roster_summary(agent.node))
            self._standing, self._turnout, self._wanted_since = standing, turnout, turnout.since
            self._obstacle = agent.node.chain.obstacle
            self._under_way = agent.under_way()
            self._unread = agent.node.reporter.hindrances.get(OLD_ROWS, (0, ""))[1]
            self._held_back = agent.node.reporter.hindrances.get(HELD_BACK, (0, ""))[1]

        self._watch.url = running.setup.rpc
        self._note.transport = running.transport
        self._index = agent.index
        try:
            yield look
        finally:
            self._write()
            with self._lock:
                self._note.transport = None
                self._unheard_since = {}

    def failed(self, error: LedgerFedError) -> None:
        """Is called in the node's own thread after each step that has failed."""
        if isinstance(error, ChainUnreachableError):
            self._watch.failed(error)

    def _keep_noting(self) -> None:
        self._write()
        while not self._over.wait(LOOK_SECONDS):
            self._write()
        self._write(stopped=True)

    def _write(self, *, stopped: bool = False) -> None:
        """Bring the note up to date; a disk that refuses is told of once, and ends nothing."""
        with self._lock:
            chain = self._watch.sight()
            standing, turnout = self._standing, self._turnout
            facts = {
                "stopped": stopped,
                "standing": None if standing is None else asdict(standing),
                "turnout": None if turnout is None else asdict(turnout),
                "unread": self._unread,
                "held_back": self._held_back,
                "away": self._away(),
                "obstacle": self._obstacle,
                "chain_is_away": chain.is_away,
            }
            besides = {"chain": asdict(chain), "index": self._index, "contacts": self._contacts}
            try:
                self._note.look(self._under_way, facts, besides)
            except OSError as error:
                if not self._is_refused:
                    self._control.tell("warning", f"the node cannot note down its state: {error.strerror}")
                self._is_refused = True

    def _away(self) -> list[int]:
        """Return the members that are not heard; one that never was gets as long to answer as the others."""
        transport = self._note.transport
        now = time.monotonic()
        sights = () if transport is None else transport.sights()
        limit = AWAY_SECONDS * max(1.0, (len(sights) + 1) / MANY)
        away = []
        for sight in sights:
            silent = sight.silent
            if silent is None:
                silent = now - self._unheard_since.setdefault(sight.index, now)
            if silent > limit:
                away.append(sight.index)
        return away


keep_released(__name__)
