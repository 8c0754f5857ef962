"""Decides when it is a member's turn to act, and how long a node waits for slow members.

Time is counted in blocks: `chain.head` is the newest, and `chain.view` the contract's state. A round's three
phases are each ended by one transaction, and limited by a window:

- open, until the seal. Its window, the *commit window*, begins at the block `view.end`, when the last
  certificate can no longer be challenged. After the window the round is idle, and can still be sealed;
- sealed, until the validators' commitments to their scores are anchored. Its window, the *score window*,
  begins at `view.end`, when no member can add its leaf any more;
- scored, until the certificate. Here `view.end` is the window's last block.

The committee's members take turns to send these transactions, and a member's *rank* is its place in that
order. The relayer has rank 0, and acts first. The others follow one after the other, so that none of them can
stall a round: in the second half of the window, or for the certificate after its first quarter. In an idle
round the turn goes round instead.
"""

from __future__ import annotations

from typing import Final

from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.inbox import Inbox
from ledgerfed.protocol.quorum import quorum
from ledgerfed.protocol.transcript import Phase
from ledgerfed.transport.crowd import AWAY_SECONDS, crowd_factor
from ledgerfed.transport.node_transport import NodeTransport

SPARE: Final = 8
"""Validators stop waiting for updates when 1/SPARE of the window is left, for scoring and anchoring."""


class Timing:
    """Turns and waiting times within the current phase, in blocks.

    Attributes:
        quorum_since: the block from which on more than two thirds of the committee are here; the newest block
            while too few are. `node.rounds.witnesses` sets it.
    """

    def __init__(self, chain: ChainView, inbox: Inbox, transport: object = None) -> None:
        self._chain = chain
        self._transport = transport
        self._inbox = inbox
        self.quorum_since = 0
        # A round and its phase, and the block in which this node first asked about them.
        self._receiving_since: tuple[tuple[bytes, Phase], int] | None = None

    def away(self) -> set[int]:
        """Return the members that are not worth waiting for: they were heard once, and have long been silent.

        There are none in a simulation. Nor are there any without a quorum: the fault may be this node's line.
        """
        peers = self._transport.sights() if isinstance(self._transport, NodeTransport) else ()
        longest = AWAY_SECONDS * crowd_factor(len(peers) + 1)
        silent = {peer.index for peer in peers if peer.silent is not None and peer.silent > longest}
        if silent and not quorum(self._chain.view.committee).without(silent).is_met(
            self._chain.view.committee
        ):
            return set()
        return silent

    def is_idle(self) -> bool:
        """Return whether a transaction sent now finds the round idle."""
        return self._chain.view.is_idle(self._chain.head + 1)

    def may_relay(self) -> bool:
        """Return whether this member may now send the transaction that ends the phase.

        A transaction sent now is mined in the next block at the earliest. When the second half of the window
        has fewer blocks than the committee has members, the last members share its last block. A suspended
        member, one whose round was aborted after it had sealed it, never may.
        """
        chain = self._chain
        if chain.index in chain.view.suspended:
            return False
        if self.is_idle():
            return chain.rank() == 0
        return self.relays_from() <= chain.head < chain.view.end + chain.view.window

    def relays_from(self, index: int | None = None) -> int:
        """Return the block from which on member `index` (by default this one) may seal or anchor."""
        window, rank = self._chain.view.window, self._chain.rank(index)
        wait = 0 if rank == 0 else min(window // 2 + rank - 1, window - 1)
        return self._chain.view.end + wait

    def may_propose(self, index: int | None = None) -> bool:
        """Return whether member `index` (by default this one) may now propose, and send the certificate.

        A proposal is the set of messages from which validators compute the outcome. The member that anchored
        the scores may send it at once; the others follow one by one after a quarter of the window, so that
        two proposals seldom compete.
        """
        return self._chain.head >= self.proposes_from(index)

    def proposes_from(self, index: int | None = None) -> int:
        """Return the block from which on member `index` (by default this one) may propose."""
        chain = self._chain
        window, rank = chain.config.windows.certify, chain.rank(index)
        patience = window // 4
        # All turns fit into half of what is left after that, if each still gets a block.
        turn = max(1, (window - patience) // (2 * len(chain.config.committee)))
        wait = 0 if rank == 0 else patience + rank * turn
        return self._scored_block() + min(wait, window - 1)

    def should_wait(self, eighths: int = 2, ahead: int = 0, spare: int | None = None) -> bool:
        """Return whether to go on waiting for slow members.

        A node that joined the phase late waits as much longer, but at most half a window: what it waits for
        must reach the ledger in time. In an idle round the wait begins when the node first asks.

        Args:
            eighths: how long to wait, in eighths of the phase's window.
            ahead: ask about the block that is so many after the newest.
            spare: if given, the wait is also as much longer as a quorum of validators was late, and is
                limited only by the one block and 1/`spare` of the window that must be left.
        """
        chain = self._chain
        if chain.view.phase is Phase.SCORED:
            start, window = self._scored_block(), chain.config.windows.certify
        else:
            start, window = chain.view.end, chain.view.window
        lateness = self._receives_since() - start  # negative if the node was ready before the window began
        patience = window * eighths // 8
        if self.is_idle():
            wait = lateness + patience
        elif spare is None:
            wait = min(max(0, lateness), window // 2) + patience
        else:
            longest = window - 1 - window // spare
            is_wait_for_updates = spare == SPARE
            if chain.config.roster and is_wait_for_updates:  # a sum over a fixed list of members needs all
                wait = longest
            else:
                wait = min(max(0, lateness, self.quorum_since - start) + patience, longest)
        return chain.head + ahead < start + wait

    def first_deadline(self) -> int:
        """Return the first block after the objections in which a role may stop waiting, or take a turn."""
        view = self._chain.view
        if view.phase is Phase.SCORED:
            return self._scored_block() + self._chain.config.windows.certify // 8
        return view.end + view.window // 8

    def waits_since(self) -> int:
        """Return the block from which on this node and a quorum of validators could exchange updates."""
        return max(self._chain.view.end, self._receives_since(), self.quorum_since)

    def _receives_since(self) -> int:
        """Return the block from which on this node could use the phase's messages.

        In the sealed phase it first needs the list of sealed commitments, to check revealed updates against.
        """
        chain = self._chain
        if chain.view.phase is Phase.SEALED and self._inbox.pool.sealed is None:
            return chain.head
        phase = chain.view.opened_at, chain.view.phase  # `opened_at` is the hash that identifies the round
        if self._receiving_since is None or self._receiving_since[0] != phase:
            self._receiving_since = phase, chain.head
        return self._receiving_since[1]

    def _scored_block(self) -> int:
        """Return the block in which the scores were anchored; only meaningful in the scored phase."""
        return self._chain.view.end - self._chain.config.windows.certify
