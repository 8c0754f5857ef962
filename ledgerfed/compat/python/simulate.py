"""Lets `simulate` take `hostile`, `ledger` and `directory`, which are now `byzantine` and `workspace`.

Internal: it may change in any release.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

from ledgerfed.compat.python.calls import besides, require_one_spelling
from ledgerfed.errors import InvalidValueError
from ledgerfed.sdk import simulate as _module

WORKSPACE: Final = "ledgerfed-simulation"
_today = _module.simulate


@besides(
    _today,
    "simulate(hostile=..., ledger=..., directory=...)",
    "byzantine= and workspace=",
    lambda *_, **named: bool(named.keys() & {"hostile", "ledger", "directory"}),
)
def _simulate(
    df: Any,
    h: int,
    hostile: Any = None,
    *,
    ledger: bool = False,
    directory: str | Path | None = None,
    **others: Any,
) -> Any:
    if hostile is not None:
        require_one_spelling("hostile", "byzantine", others)
        others["byzantine"] = hostile
    if ledger or directory is not None:
        require_one_spelling("ledger" if ledger else "directory", "workspace", others)
        if not ledger:
            raise InvalidValueError("only the ledger needs a directory; give workspace= in its place")
        others["workspace"] = directory or WORKSPACE
    return _today(df, h, **others)


vars(_module)["simulate"] = _simulate
