"""Opens a node's directory for its member, whatever the task."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from ledgerfed.protocol.network_basis import NETWORK
from ledgerfed.tasks.any_risk import open_any_risk
from ledgerfed.tasks.forecast.member import Member, open_node
from ledgerfed.tasks.network.member import NetworkMember, open_network
from ledgerfed.tasks.products import is_risk, product_in
from ledgerfed.tasks.risk.member import RiskMember

if TYPE_CHECKING:
    from ledgerfed.tasks.transformer.risk_member import TransformerRiskMember


def open_member(directory: str | Path) -> Member | RiskMember | TransformerRiskMember | NetworkMember:
    """Open a node's directory, whether the node runs or not.

    A risk federation's gives a `RiskMember`, or with the Transformer a `TransformerRiskMember`; that of
    members with their own clients a `NetworkMember`.
    Raises:
        NotFoundError: no node has run there.
        ConfigurationError: the directory's record is damaged.
    """
    if product_in(directory) == NETWORK:
        return open_network(directory)
    return open_any_risk(directory) if is_risk(directory) else open_node(directory)
