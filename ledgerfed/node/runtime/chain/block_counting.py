"""Says whether the members of a contract count blocks, so that the embedded chain must not rest.

They do during a round and before an epoch. After a first leaf they do for a window; after more than f leaves
for as long as they may pause between two attempts.

Internal: it may change in any release.
"""

from __future__ import annotations

from ledgerfed.node.rounds import NodeAgent
from ledgerfed.node.rounds.round_trigger import LONGEST_PAUSE
from ledgerfed.protocol.quorum import at_least
from ledgerfed.protocol.transcript import Phase


class BlockCounting:
    """Follows one agent; for its own thread."""

    def __init__(self) -> None:
        self._state: object = None
        self._since = 0

    def goes_on(self, agent: NodeAgent) -> bool:
        """Return whether some members count blocks now."""
        view = agent.view
        leaves = frozenset(agent.node.inbox.notebook.leaves)
        if (state := (view.transcript, view.next_epoch, leaves)) != self._state:
            self._state, self._since = state, view.block
        is_busy = view.phase is not Phase.OPEN or view.next_epoch is not None
        is_called_for = at_least(agent.node.chain.config.faults + 1, view.epoch.present).is_met(leaves)
        windows = LONGEST_PAUSE + 1 if is_busy or is_called_for else 1
        return (is_busy or bool(leaves)) and view.block < self._since + windows * view.window
