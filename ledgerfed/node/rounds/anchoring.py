"""Writes the newest certificate to a second chain, and compares what stands there with the ledger.

Rules (ADR 46):
- an anchor is the certificate of the newest round that can no longer be challenged; it is due when `every`
  rounds have been certified since the last anchor;
- the committee members take turns: each waits PATIENCE seconds longer than the one before, so that usually
  one transaction is sent. A member that cannot pay on the second chain reports it once and leaves it to the
  others;
- an anchor signed by a quorum that contradicts the ledger is reported: the ledger was rewritten, or restored
  from a backup. The node goes on, since only people can decide which history holds;
- a second chain that does not answer delays no round: anchoring runs in a thread of its own.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.ledger.anchors import AnchorChain
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.protocol.anchor import Anchor, AnchorPlace
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.certificates import contradiction, is_signed
from ledgerfed.protocol.replay.rounds import CertifiedRound
from ledgerfed.released import keep_released

PATIENCE: Final = 60.0
POLL_SECONDS: Final = 10.0


@dataclass(eq=False)
class Anchoring:
    """Keeps the anchors of a federation up to date.

    `connect` connects to the chain that the configuration names for them; `clock` returns monotonic seconds.
    """

    _node: NodeContext
    _connect: Callable[[AnchorPlace], AnchorChain]
    _clock: Callable[[], float] = time.monotonic
    _place: AnchorPlace | None = None
    _anchors: AnchorChain | None = None
    _unseen: list[Anchor] = field(default_factory=list)
    _last: int = 0
    _due: tuple[int, float] | None = None
    _told: str = ""

    def check_anchors(self) -> None:
        """Compare new anchors with the ledger; write one if it is due and this node's turn."""
        config, view = self._node.chain.config, self._node.chain.view
        if config.anchors is None or view.genesis is None:
            return
        if self._anchors is None or self._place != config.anchors:
            self._anchors, self._unseen, self._last = self._connect(config.anchors), [], 0
            self._place = config.anchors
        self._compare(view, self._anchors.read())
        newest = self._due_round(view, config.anchors.every)
        if newest is not None and self._is_my_turn(config):
            anchor = Anchor(newest.round, newest.transcript, newest.signatures)
            mined = self._anchors.write(self._node.ports.signer, anchor)
            self._last, self._told = newest.round, ""
            told = f"all rounds up to {newest.round} are written down on chain {config.anchors.chain_id}"
            self._node.reporter.report("anchor", told, mined.gas_used)

    def run(self, stop: threading.Event) -> None:
        """Call `check_anchors` every LOOK_SECONDS until `stop` is set; report each error once."""
        while not stop.wait(POLL_SECONDS):
            try:
                self.check_anchors()
            except LedgerFedError as error:
                self._tell_once("no anchor", f"{error}; trying again")

    @contextmanager
    def running(self) -> Iterator[None]:
        """Call `run` in a thread while the `with` block lasts."""
        stop = threading.Event()
        thread = threading.Thread(target=self.run, args=(stop,), name="anchors", daemon=True)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()

    def _compare(self, view: FederationState, written: Sequence[Anchor]) -> None:
        """Check the new anchors, and older ones whose round the ledger had not reached yet."""
        ahead = []
        for anchor in (*self._unseen, *written):
            if anchor.round >= view.round:  # its committee may not be known yet
                ahead.append(anchor)
                continue
            if not is_signed(view, anchor):
                continue
            if (wrong := contradiction(view, anchor)) is not None:
                self._tell_once(
                    "rewritten", f"{wrong}: it was rewritten, or comes from a backup; ask who runs the chain"
                )
            self._last = max(self._last, anchor.round)
        self._unseen = ahead

    def _due_round(self, view: FederationState, every: int) -> CertifiedRound | None:
        """Return the newest round beyond challenge, if at least `every` such rounds are not anchored yet."""
        contestable = view.contestable(view.block + 1) is not None
        certified = view.certified[:-1] if contestable else view.certified
        new = [done for done in certified if done.round > self._last]
        return new[-1] if len(new) >= every else None

    def _is_my_turn(self, config: FederationConfig) -> bool:
        if self._due is None or self._due[0] != self._last:
            self._due = self._last, self._clock()
        size, own = len(config.committee), self._node.index
        in_turn = own in config.committee
        rank = (config.committee.index(own) - self._last) % size if in_turn else size + own
        return self._clock() >= self._due[1] + rank * PATIENCE

    def _tell_once(self, step: str, detail: str) -> None:
        if detail != self._told:
            self._told = detail
            self._node.reporter.report(step, detail)


keep_released(__name__)
