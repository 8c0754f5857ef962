"""Decides when it is a member's turn to act, and how long a node waits for slow members.

The relayer of the turn acts first; the other committee members only in the second half of a window, one after
the other, so that none of them can stall a round. In an idle round the turn goes round instead.
"""

from __future__ import annotations

from typing import Final

from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.inbox import Inbox
from ledgerfed.protocol.transcript import Phase

SPARE: Final = 8
"""Validators stop waiting for updates when this part of the window is left."""


class Timing:
    """Turns and waiting times within the current phase, in blocks.

    `quorum_since`: the block from which on a quorum of validators is here, the newest if too few are.
    """

    def __init__(self, chain: ChainView, inbox: Inbox) -> None:
        self._chain = chain
        self._inbox = inbox
        self.quorum_since = 0
        self._receives: tuple[tuple[bytes, Phase], int] | None = None

    def is_idle(self) -> bool:
        """Return whether a transaction sent now finds the round idle."""
        return self._chain.view.is_idle(self._chain.head + 1)

    def may_relay(self) -> bool:
        """Return whether this member may now send the transaction that ends the phase.

        A transaction sent now is mined in the next block at the earliest. When the second half of the window
        has fewer blocks than the committee has members, the last members share its last block. A suspended
        member never may.
        """
        chain = self._chain
        if chain.index in chain.view.suspended:
            return False
        if self.is_idle():
            return chain.rank() == 0
        return self.relays_from() <= chain.head < chain.view.end + chain.view.window

    def relays_from(self, index: int | None = None) -> int:
        """Return the block from which on `index` (this node) may end a phase that is not idle."""
        window, rank = self._chain.view.window, self._chain.rank(index)
        wait = 0 if rank == 0 else min(window // 2 + rank - 1, window - 1)
        return self._chain.view.end + wait

    def may_propose(self, index: int | None = None) -> bool:
        """Return whether `index` (this node) may now propose evidence and send the certificate.

        The member that anchored the scores may at once; the others follow one by one after a quarter of the
        window, so that two proposals seldom compete.
        """
        return self._chain.head >= self.proposes_from(index)

    def proposes_from(self, index: int | None = None) -> int:
        """Return the block from which on `index` (this node) may propose."""
        chain = self._chain
        window, rank = chain.config.windows.certify, chain.rank(index)
        patience = window // 4
        turn = max(1, (window - patience) // (2 * len(chain.config.committee)))
        return self._scored_in() + min(rank and patience + rank * turn, window - 1)

    def should_wait(self, eighths: int = 2, ahead: int = 0, spare: int | None = None) -> bool:
        """Return whether to wait for slow members: less than `eighths`/8 of the phase's window is over.

        `ahead`: whether that will still hold so many blocks later. A node that joined the phase late waits as
        much longer, but at most half a window: what it waits for must reach the ledger in time. With `spare`
        it waits as much longer as a quorum of validators was late, until one block and 1/`spare` of the
        window are left; for a fixed roster, of which no member can be left out, it waits until then anyway.
        In an idle round the wait begins when the node first asks.
        """
        chain = self._chain
        scored = chain.view.phase is Phase.SCORED
        begun = self._scored_in() if scored else chain.view.end
        window = chain.config.windows.certify if scored else chain.view.window
        late, patience = self._receives_since() - begun, window * eighths // 8
        if self.is_idle():
            over = late + patience
        elif spare is None:
            over = min(max(0, late), window // 2) + patience
        elif chain.config.roster and spare == SPARE:
            over = window - 1 - window // spare
        else:
            over = min(max(0, late, self.quorum_since - begun) + patience, window - 1 - window // spare)
        return chain.head + ahead < begun + over

    def waits_since(self) -> int:
        """Return the block from which on this node and a quorum of validators could exchange updates."""
        return max(self._chain.view.end, self._receives_since(), self.quorum_since)

    def _receives_since(self) -> int:
        """Return the block from which on this node could use the phase's messages.

        In the sealed phase it needs the sealed leaves first: openings are checked against them.
        """
        chain = self._chain
        if chain.view.phase is Phase.SEALED and self._inbox.notebook.sealed is None:
            return chain.head
        phase = chain.view.opened_at, chain.view.phase
        if self._receives is None or self._receives[0] != phase:
            self._receives = phase, chain.head
        return self._receives[1]

    def _scored_in(self) -> int:
        return self._chain.view.end - self._chain.config.windows.certify
