"""Chooses the rules of the next secure sum."""

from __future__ import annotations

from ledgerfed.consensus.information.sums import FORECAST
from ledgerfed.consensus.newton.noisy_sums import NOISY_RISK
from ledgerfed.consensus.newton.sums import RISK
from ledgerfed.consensus.newton.totals import TOTALS, totals_are_due
from ledgerfed.consensus.secure.rules import Before, SumRules


def sum_rules(before: Before) -> SumRules:
    """Return the rules of the batch that follows."""
    if before.config.risk is None:
        return FORECAST
    if before.privacy.noise is not None:
        return NOISY_RISK
    return TOTALS if totals_are_due(before) else RISK
