"""Lets `simulate_risk` take `attacks`, which is now `byzantine`.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Any

from ledgerfed.compat.python.calls import besides, require_one_spelling
from ledgerfed.tasks.risk.simulation import simulate as _module

_today = _module.simulate_risk


@besides(_today, "simulate_risk(attacks=...)", "byzantine=", lambda *_, **named: "attacks" in named)
def _simulate_risk(
    outcomes: Any, modalities: Any = None, member_col: str = "member", *, attacks: Any = None, **others: Any
) -> Any:
    require_one_spelling("attacks", "byzantine", others)
    return _today(outcomes, modalities, member_col, byzantine=attacks, **others)


vars(_module)["simulate_risk"] = _simulate_risk
