"""How many scales from the centre a member needs, if it runs at another operating point than the founder.

Rules:
- the founder's limit is there for typing errors. A member that would cut more than a quarter of a variable's
  values cuts all its columns at a wider limit, a power of two, and declares that. Only a modality's first
  statistic counts: a founder with two machines has not seen how their initial values or trends vary;
- a model's limit is the widest among its members', and holds for every prediction (`Fit.limit`).

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.protocol.risk_basis import WIDEST_LIMIT, RiskBasis, Shape
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.totals import in_units
from ledgerfed.tasks.risk.model.units import standardised

FEWEST_VALUES: Final = 20
HEADROOM: Final = 1.5


def needed_limit(cohort: Cohort, basis: RiskBasis) -> int:
    """Return the basis's limit, or the wider one that the member's values need."""
    recorded, farthest = cohort.design.recorded, 0.0
    if recorded is None or not basis.limit:
        return basis.limit
    first: dict[str, int] = {}
    for column, values in zip(basis.columns, recorded.T, strict=True):
        is_measured = column.shape is Shape.LINEAR and not column.flag
        if is_measured and first.setdefault(column.modality, column.group) == column.group:
            known = np.abs(standardised(column, values[~np.isnan(values)]))
            if len(known) >= FEWEST_VALUES and 4 * (known > basis.limit).sum() > len(known):
                farthest = max(farthest, float(np.quantile(known, 3 / 4)))
    if farthest <= basis.limit:
        return basis.limit
    return int(min(WIDEST_LIMIT, 2 ** np.ceil(np.log2(HEADROOM * farthest))))


def widened(cohort: Cohort, basis: RiskBasis, most: int = WIDEST_LIMIT) -> tuple[Cohort, RiskBasis]:
    """Return the cohort and the basis at the limit that the member needs, or at the `most`."""
    own = replace(basis, limit=min(needed_limit(cohort, basis), max(most, basis.limit)))
    return in_units(cohort, own), own
