"""The scheme `newton`: updates are Newton steps of a ridge logistic regression."""

from functools import partial
from typing import Final

from ledgerfed.consensus.contributions import copies_by_information
from ledgerfed.consensus.newton import decision, gates
from ledgerfed.consensus.newton.descent import DESCENT
from ledgerfed.consensus.newton.noisy_sums import NOISY_STEPS
from ledgerfed.consensus.newton.sums import ONE_PASS
from ledgerfed.consensus.newton.totals import TOTALS, totals_are_due
from ledgerfed.consensus.open_rules import OpenRules
from ledgerfed.consensus.secure.rules import BatchStart, SumRules

OPEN: Final = OpenRules(
    check_values=gates.check_values,
    copies=partial(copies_by_information, gates.copies),
    decision=decision.decision,
    private_scores=False,
    scores_from_updates=True,
)


def sum_rules(before: BatchStart) -> SumRules:
    """Return the rules of the next secure sum: with noise, for the shared units, or for a step."""
    if before.privacy.noise is not None:
        return NOISY_STEPS
    if totals_are_due(before):
        return TOTALS
    return DESCENT if before.config.has_descent else ONE_PASS
