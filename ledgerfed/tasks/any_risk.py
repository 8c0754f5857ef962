"""Opens a directory whose federation predicts risks, with the linear model or with the Transformer."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.protocol.task import RISK
from ledgerfed.tasks.risk.member import RiskMember, require_risk_node

if TYPE_CHECKING:
    from ledgerfed.tasks.transformer.risk_member import TransformerRiskMember


def open_any_risk(directory: str | Path, tell: Reporter | None = None) -> RiskMember | TransformerRiskMember:
    """Open the directory of a risk node; NotFoundError: no node has run there, or one with another task."""
    if require_risk_node(directory).task_name == RISK:
        return RiskMember(Path(directory), tell)
    from ledgerfed.tasks.transformer.risk_member import TransformerRiskMember

    return TransformerRiskMember(Path(directory), tell)
