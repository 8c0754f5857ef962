"""The privacy mode of a federation: who sees an update, and what that changes in a node's round.

In every round, members commit to their updates and then reveal ("open") them. Validators commit to their
scores; the relayer anchors these commitments on the ledger; then the scores are revealed. The relayer
proposes the evidence, for the validators to compute the outcome from.

- With *open updates* that is all.
- Under *secure aggregation* members give validators secret shares of their updates. The "scores" are receipts
  for these shares, and the validators open only the sum, which becomes part of the evidence.

The configuration in force says which mode applies. A node's roles ask the `Mode`, and never the
configuration's `privacy`. `node.rounds.secure` is imported when the first secure federation needs it, so an
open one runs without the library that encrypts shares (HPKE).
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from functools import cache
from typing import Protocol

from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.opened_sum import OpenedSum


class ModeSteps:
    """The steps that hidden updates add to a round; a `NodeTask` that hides its updates subclasses this."""

    def before_opening(self) -> None:
        """Do what must precede the member's opening, once others confirm that all commitments are fixed."""

    def while_scored(self) -> None:
        """Do a validator's further part after the scores are anchored."""

    def listen(self) -> None:
        """Store the messages of these steps that have arrived."""

    def milestones(self) -> Iterable[str]:
        """Return the names of the sets of those messages that are complete (`node.rounds.milestones`)."""
        return ()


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
    """The `Mode` in which every member can see every update, once all commitments are fixed."""

    hides_updates = False
    reveals_at_once = False

    def anchorable(self, config: FederationConfig, scores: RoundEvidence) -> RoundEvidence:
        """Return the commitments alone: scores are revealed only after they are anchored."""
        del config
        return replace(scores, reveals=())

    def is_complete(self, opened: OpenedSum | None) -> bool:
        """Return True: there is no sum to wait for."""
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
    """Return the mode of secure aggregation, importing it at the first call."""
    from ledgerfed.node.rounds.secure.mode import SecureSum

    return SecureSum()
