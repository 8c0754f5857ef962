"""How much a member's own cases weigh in the global model, so that its validation can take them out."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from ledgerfed.consensus.newton.gradient_steps import Allowance
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.risk.descent import WEIGHT_BITS, Descent
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.score import ONE

IN_SUMS: Final = 0.5
"""Clipped updates and damped steps leave a case about half the pull that it has in a converged fit. Taking
out all of it understated the AUROC by 0.04 to 0.07 on ICU and liver data; half is within 0.01."""


def own_weight(newest_first: Iterable[Manifest], index: int | None, privacy: SecureSum | None) -> float:
    """Return the weight of a member's cases in the newest model, from 0 to 1.

    An open round fits all cases again, and so does a fit by descent. The sums of one pass add up, so any of
    them counts. The precision of a model with noise cannot take cases out, and the weight is 0.
    """
    if privacy is not None and privacy.noise is not None:
        return 0.0
    for manifest in newest_first:
        if manifest.fit is not None and manifest.sums is not None and manifest.sums.descent is not None:
            return _weigh_in_descent(manifest.sums.descent, manifest.fit, index)
        weight = sum(verdict.weight for verdict in manifest.verdicts if verdict.index == index)
        if privacy is None:
            return weight / ONE
        if weight and manifest.fit is not None:
            return weight / ONE * IN_SUMS
    return 0.0


def _weigh_in_descent(descent: Descent, fit: Fit, index: int | None) -> float:
    """Return the share by which the member's cases count, times what clipping left of all members' cases."""
    if index is None or index not in descent.members or fit.information is None:
        return 0.0
    counted_cases = [Allowance.of(descent, cases).cases for cases in descent.cases]
    share = counted_cases[descent.members.index(index)] / descent.cases_of(index)
    unclipped_information = sum(counted_cases) * descent.weight / (1 << WEIGHT_BITS)
    left_by_clipping = min(1.0, fit.information / ONE / unclipped_information)
    return share * left_by_clipping
