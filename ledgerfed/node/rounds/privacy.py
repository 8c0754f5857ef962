"""The privacy mode of a federation: who sees an update, and what that changes in a node's round.

Rules:
- there are two modes, open updates and secure sums, and the configuration in force says which applies;
- a node's roles ask the mode, and never the configuration's `privacy`;
- `node.rounds.secure` is imported when the first secure federation needs it, so an open one runs without
  HPKE.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cache
from typing import Protocol

from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.opened_sum import OpenedSum


class ModeSteps:
    """The steps that hidden updates add to a round; a `NodeTask` that hides its updates subclasses this."""

    def before_opening(self) -> None:
        """Do what precedes the member's opening, once other members confirm the seal."""

    def while_scored(self) -> None:
        """Do a validator's further part after the scores are anchored."""


class Mode(Protocol):
    """What the roles of a node ask of the privacy mode."""

    hides_updates: bool
    """Whether nobody sees a single update, so that none can be compared with an earlier one."""
    reveals_at_once: bool
    """Whether a validator publishes its scores with their commitment, since nobody gains by copying them."""

    def anchorable(self, config: FederationConfig, scores: RoundEvidence) -> RoundEvidence:
        """Return those of the collected score commitments and reveals that a relayer may anchor."""

    def is_complete(self, opened: OpenedSum | None) -> bool:
        """Return whether a round's evidence may be proposed with this opened sum, or without one."""

    def extra_bytes(self, config: FederationConfig) -> int:
        """Return an upper limit for the bytes that the mode adds to a round's evidence."""


class OpenUpdates:
    """The `Mode` in which every member sees every update after the seal."""

    hides_updates = False
    reveals_at_once = False

    def anchorable(self, config: FederationConfig, scores: RoundEvidence) -> RoundEvidence:
        del config
        return replace(scores, reveals=())

    def is_complete(self, opened: OpenedSum | None) -> bool:
        del opened
        return True

    def extra_bytes(self, config: FederationConfig) -> int:
        del config
        return 0


def mode_of(config: FederationConfig) -> Mode:
    """Return the privacy mode of a configuration."""
    if config.privacy is None:
        return OpenUpdates()
    return _secure_sum()


@cache
def _secure_sum() -> Mode:
    from ledgerfed.node.rounds.secure.mode import SecureSum

    return SecureSum()
