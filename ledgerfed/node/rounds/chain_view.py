"""The federation's state on the ledger, as one node last read it."""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.words import NUMBERED, Names
from ledgerfed.transport import InProcessTransport


@dataclass(slots=True, eq=False)
class ChainView:
    """What the member `index` knows of the ledger; only `NodeContext.follow` changes it.

    `head` is the newest block read. `obstacle` says why the configuration of the epoch in force cannot be
    followed, empty if it can; `config` is the last one that can. `name` calls a member in messages.
    """

    index: int
    config: FederationConfig
    view: FederationState
    head: int = 0
    obstacle: str = ""
    name: Names = NUMBERED

    @property
    def is_validator(self) -> bool:
        """Whether this node is on the committee and was not removed from it."""
        return self.index in self.view.active_validators

    def is_light(self, transport: InProcessTransport) -> bool:
        """Return whether this node is outside the committee, and gets only the messages that it needs."""
        return self.index not in self.view.committee and not transport.has_released_member

    def rank(self, index: int | None = None) -> int:
        """Return the place of `index` (this node) in the order of turns; 0 is the relayer."""
        return self.view.turns.index(self.index if index is None else index)
