"""The released members of `NodeNetwork`.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Any

from ledgerfed.compat.notes import warn
from ledgerfed.compat.python.calls import amends
from ledgerfed.tasks.network.learner import NodeNetwork


@amends(NodeNetwork)
class _Network:
    def is_evaluating(self: Any) -> bool:
        """The released name of `has_more_to_tell`."""
        warn("NodeNetwork.is_evaluating", "has_more_to_tell")
        return bool(self.has_more_to_tell())
