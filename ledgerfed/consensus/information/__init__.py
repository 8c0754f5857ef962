"""The scheme `information`: updates are the sufficient statistics of a regression on lags.

The retired scheme `predictions` has the same gates and the same decision, on predictions for a probe.

Internal: it may change in any release.
"""

from functools import partial
from typing import Final

from ledgerfed.consensus.contributions import copies_by_information
from ledgerfed.consensus.information import decision, gates
from ledgerfed.consensus.information.sums import LEAST_SQUARES
from ledgerfed.consensus.open_rules import OpenRules
from ledgerfed.consensus.secure.rules import BatchStart, SumRules

OPEN: Final = OpenRules(
    check_values=gates.check_values,
    copies=partial(copies_by_information, gates.copies),
    decision=decision.decision,
    private_scores=True,
)


def sum_rules(before: BatchStart) -> SumRules:
    """Return the rules of the next secure sum; all sums have the same."""
    del before
    return LEAST_SQUARES
