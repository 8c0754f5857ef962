"""The default configuration of a federation that opens only sums."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.quorum import faults_among

HOLDERS: Final = 7
"""The default committee: two of them may conspire, or fail."""
MAX_ENTRY_BYTES = 1 << 22
"""Enough for the largest update, of 2^16 numbers; the terms of a batch fix the exact size."""


def with_privacy(config: FederationConfig, privacy: SecureSum) -> FederationConfig:
    """Return an open federation's configuration with hidden updates; a sum needs 2f + 1 of them."""
    return replace(
        config,
        privacy=privacy,
        min_updates=max(config.min_updates, 2 * config.faults + 1),
        gates=replace(config.gates, max_payload_bytes=MAX_ENTRY_BYTES, stale_rounds=0, copy_memory=1),
    )


def with_holders(config: FederationConfig, holders: int) -> FederationConfig:
    """Return a new federation's configuration with its first members as holders, and 2f + 1 updates a sum."""
    faults = faults_among(holders)
    return replace(
        config,
        committee=tuple(range(holders)),
        min_updates=2 * faults + 1,
        aggregation=replace(config.aggregation, hostile=min(config.aggregation.hostile, faults)),
    )
