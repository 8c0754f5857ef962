"""The released `consensus.task.task_of`.

Internal: it may change in any release.
"""

from __future__ import annotations

from ledgerfed.consensus.open_rules import OpenRules
from ledgerfed.consensus.scheme import rules_for_open_updates
from ledgerfed.protocol.configuration import FederationConfig


def task_of(config: FederationConfig) -> OpenRules:
    """Return the rules for the open updates of a federation's scheme."""
    return rules_for_open_updates(config)
