"""The privacy mode in which only the sum of the members' updates is opened."""

from __future__ import annotations

from dataclasses import replace

from ledgerfed.consensus.secure.roster import roster_of
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.opened_sum import OpenedSum
from ledgerfed.protocol.privacy import sharing_threshold


class SecureSum:
    """The `Mode` of secure sums: scores are receipts for shares, and the evidence has the opened sum."""

    hides_updates = True
    reveals_at_once = True

    def anchorable(self, config: FederationConfig, scores: RoundEvidence) -> RoundEvidence:
        """Return the commitments that have their receipts; there are none until those make a roster."""
        if not roster_of(config, scores.reveals):
            return replace(scores, commitments=(), reveals=())
        revealed = {receipt.index for receipt in scores.reveals}
        return replace(scores, commitments=tuple(one for one in scores.commitments if one.index in revealed))

    def is_complete(self, opened: OpenedSum | None) -> bool:
        return opened is not None

    def extra_bytes(self, config: FederationConfig) -> int:
        return config.gates.max_payload_bytes * 2 * sharing_threshold(len(config.committee))
