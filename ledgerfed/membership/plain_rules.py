"""The rules of a federation whose rounds do not matter: a consortium, or a trial deployment."""

from __future__ import annotations

from ledgerfed.membership.defaults import (
    EARNED,
    GATES,
    MAX_COMMITTEE,
    PRECISION_SCALE,
    PRIOR,
    THETA_SCALE,
    WINDOWS,
    fewest_updates,
    updates_among,
)
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.rule import Aggregation
from ledgerfed.protocol.versions import RULES


def plain_configuration(name: str, members: int) -> FederationConfig:
    """Return the smallest valid configuration for so many members."""
    committee = min(members, MAX_COMMITTEE)
    return FederationConfig(
        name=name,
        basis=canonical_json({"target": {"lags": [1]}}),
        width=2,
        depth=max(1, (members - 1).bit_length()),
        committee=tuple(range(committee)),
        min_updates=updates_among(members, fewest_updates(committee)),
        windows=WINDOWS,
        gates=GATES,
        genesis_reputation=Reputation(EARNED, EARNED),
        prior=PRIOR,
        theta_scale=THETA_SCALE,
        precision_scale=PRECISION_SCALE,
        aggregation=Aggregation(hostile=0),
        rules=RULES.version,
    )
