"""The released place of `exchange` among the arguments of `FederationConfig`, before `aggregation`."""

from __future__ import annotations

from typing import Any, Final

from ledgerfed.compat.python.calls import amends, besides
from ledgerfed.protocol.configuration import FederationConfig, Gates, Windows
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.rule import Aggregation
from ledgerfed.protocol.update import Exchange

__all__ = ["FederationConfig"]
_BEFORE: Final = 13


def _has_exchange(_self: object, *args: Any, **_: Any) -> bool:
    return len(args) > _BEFORE and isinstance(args[_BEFORE], str)


@amends(FederationConfig)
class _Config:
    @besides(FederationConfig.__init__, "`exchange` by position", "exchange=", _has_exchange)
    def __init__(
        self: Any,
        name: str,
        basis: bytes,
        width: int,
        depth: int,
        committee: tuple[int, ...],
        min_updates: int,
        windows: Windows,
        gates: Gates,
        genesis_reputation: Reputation,
        prior: int,
        theta_scale: int,
        precision_scale: int,
        leaves_on_chain: bool = False,
        exchange: Exchange = Exchange.INFORMATION,
        aggregation: Aggregation = Aggregation(),
    ) -> None:
        rules = (name, basis, width, depth, committee, min_updates, windows, gates, genesis_reputation)
        scales = (prior, theta_scale, precision_scale)
        FederationConfig.__init__(self, *rules, *scales, leaves_on_chain, aggregation, exchange=exchange)
