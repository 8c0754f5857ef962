"""The released order of the fields of the tasks' settings; today they take keywords only.

Internal: it may change in any release.
"""

from __future__ import annotations

from functools import wraps
from typing import Any, Final

from ledgerfed.compat.notes import warn

_SHARED: Final = "topology degree anchor_every anchor_chain fork_depth closed leaves_on_chain"
_ORDERS: Final = {
    "Decisions": "name target unit step columns flags rows horizon every members most min_series logarithm "
    f"magnitude {_SHARED} observed encodings rule country yearly privacy",
    "RiskDecisions": f"name target members basis most {_SHARED} privacy",
    "NetworkDecisions": "name members plan basis commit_seconds score_seconds certify_seconds target horizon "
    f"country most {_SHARED} privacy",
}


def keep_positions(settings: Any) -> None:
    """Let a class take positional arguments in the order that it had in a release."""
    order, today = _ORDERS[settings.__name__].split(), settings.__init__

    @wraps(today)
    def initialise(self: object, *args: Any, **named: Any) -> None:
        if len(args) > len(order):
            raise TypeError(f"{settings.__name__} takes {len(order)} arguments, got {len(args)}")
        if args:
            warn(f"{settings.__name__} with arguments by position", "keywords")
        today(self, **dict(zip(order, args, strict=False)), **named)

    for name, value in (("__init__", initialise), ("__match_args__", tuple(order))):
        setattr(settings, name, value)
