"""The default configuration of a federation that opens only sums."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.quorum import FEWEST_TOLERANT, faults_among

HOLDERS: Final = 7
"""The default committee: two of them may conspire, or fail."""
MAX_ENTRY_BYTES = 1 << 22
"""Enough for the largest update, of 2^16 numbers; the terms of a batch fix the exact size."""


def fewest_summands(holders: int) -> int:
    """Return how many members a sum needs with so many holders: 2f + 1, but all of two or three."""
    return holders if holders < FEWEST_TOLERANT else 2 * faults_among(holders) + 1


def with_privacy(config: FederationConfig, privacy: SecureSum) -> FederationConfig:
    """Return an open federation's configuration with hidden updates; a sum needs `fewest_summands`."""
    return replace(
        config,
        privacy=privacy,
        min_updates=max(config.min_updates, fewest_summands(len(config.committee))),
        gates=replace(config.gates, max_payload_bytes=MAX_ENTRY_BYTES, stale_rounds=0, copy_memory=1),
    )


def with_holders(config: FederationConfig, holders: int) -> FederationConfig:
    """Return a new federation's configuration with its first members as holders, and the smallest sums."""
    faults = faults_among(holders)
    return replace(
        config,
        committee=tuple(range(holders)),
        min_updates=fewest_summands(holders),
        aggregation=replace(config.aggregation, hostile=min(config.aggregation.hostile, faults)),
    )
