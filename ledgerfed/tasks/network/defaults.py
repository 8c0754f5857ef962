"""The default configuration of a new network federation."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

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
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.basis import NetworkBasis, Training
from ledgerfed.protocol.network.vector import MAX_PAYLOAD_BYTES
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.rule import NETWORK_RULES, Aggregation
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.update import Exchange
from ledgerfed.protocol.versions import RULES

NETWORK_GATES: Final = replace(
    GATES,
    max_payload_bytes=MAX_PAYLOAD_BYTES,
    stale_rounds=8,
    stale_discount=7 * ONE // 8,
    copy_memory=8,
    step_memory=8,
    norm_bound=ONE << 20,
    outlier_factor=4 * ONE,
    score_floor=-63 * ONE // 64,
    regret_limit=ONE // 5,
)
"""An update from a member five times slower keeps half of its weight. The two scores stand for a loss about
64 times, and a quarter above, that of the usual update (`network.clients.scoring`)."""
NETWORK_WINDOWS: Final = replace(WINDOWS, score=300, certify=120)
"""Shards travel and are evaluated within `score`, and are combined within `certify`."""
_USUAL: Final = Training()


def network_config(
    name: str,
    basis: NetworkBasis,
    members: int,
    *,
    rule: str | None = None,
    training: Training = _USUAL,
    limits: Mapping[str, int] | None = None,
    rules: int = RULES.version,
) -> FederationConfig:
    """Return the configuration of a new network federation with so many members.

    `rule` is one of NETWORK_RULES, by default the first. `limits` replaces thresholds by name.

    Raises:
        InvalidValueError: there is no such rule, it cannot work with `training`, or members are too few.
    """
    committee = min(members, MAX_COMMITTEE)
    return FederationConfig(
        name=name,
        basis=basis.to_bytes(),
        width=basis.size,
        depth=max(1, (members - 1).bit_length()),
        committee=tuple(range(committee)),
        min_updates=_fewest(members, committee),
        windows=NETWORK_WINDOWS,
        gates=replace(NETWORK_GATES, **(limits or {})),
        genesis_reputation=Reputation(EARNED, EARNED),
        prior=PRIOR,
        theta_scale=THETA_SCALE,
        precision_scale=PRECISION_SCALE,
        aggregation=Aggregation(str(NETWORK_RULES[0] if rule is None else rule)),
        exchange=Exchange.VECTOR,
        training=training,
        rules=rules,
    )


def network_resized(config: FederationConfig, committee: tuple[int, ...], members: int) -> FederationConfig:
    """Return the configuration for this committee among so many members; rule and gates stay."""
    return replace(config, committee=committee, min_updates=_fewest(members, len(committee)))


def _fewest(members: int, committee: int) -> int:
    return updates_among(members, min(members, fewest_updates(committee)))
