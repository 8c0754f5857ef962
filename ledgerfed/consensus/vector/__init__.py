"""The scheme `vector`: updates are differences of one long vector, in shards."""

from typing import Final

from ledgerfed.consensus.open_rules import OpenRules
from ledgerfed.consensus.vector import decision, gates
from ledgerfed.protocol.score import ONE

OPEN: Final = OpenRules(
    check_values=gates.check_values,
    copies=gates.copies,
    decision=decision.decision,
    private_scores=False,
    leeway=ONE // 2,
)
"""Members may evaluate on one public test set, and then score alike without colluding; or on unlike data,
and then score far apart without lying."""
