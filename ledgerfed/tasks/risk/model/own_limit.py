"""How many scales from the centre a member needs, if it runs at another operating point than the founder.

Rules:
- a variable is *far* at a member if a quarter of its values lie beyond the limit, and three quarters beyond
  half of it. Only a modality's first statistic counts: a founder with two machines has not seen how their
  initial values or trends vary;
- a member with half of its variables far cuts all columns at a wider limit, a power of two, and declares
  that. Fewer far variables stay cut, since a wider limit also lets every typing error in;
- a model's limit is the widest among its members', and holds for every prediction (`Fit.limit`).

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import WIDEST_LIMIT, RiskBasis
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.totals import in_units
from ledgerfed.tasks.risk.model.units import levels_in, standardised

FEWEST_VALUES: Final = 20
HEADROOM: Final = 1.5


def needed_limit(cohort: Cohort, basis: RiskBasis) -> int:
    """Return the basis's limit, or the wider one that the member's values need."""
    if cohort.design.recorded is None or not basis.limit:
        return basis.limit
    distances = [*_distances(cohort.design.recorded, basis)]
    quartiles = (np.quantile(one, [1 / 4, 3 / 4]) for one in distances)
    far = [upper for lower, upper in quartiles if lower > basis.limit / 2 and upper > basis.limit]
    if not far or 2 * len(far) < len(distances):
        return basis.limit
    return int(min(WIDEST_LIMIT, 2 ** np.ceil(np.log2(HEADROOM * max(far)))))


def _distances(recorded: Floats, basis: RiskBasis) -> Iterator[Floats]:
    """Yield how many scales from the centre the known values of each measured variable lie."""
    for j in np.flatnonzero(levels_in(basis)).tolist():
        if len(known := recorded[~np.isnan(recorded[:, j]), j]) >= FEWEST_VALUES:
            yield np.abs(standardised(basis.columns[j], known))


def widened(cohort: Cohort, basis: RiskBasis, most: int = WIDEST_LIMIT) -> tuple[Cohort, RiskBasis]:
    """Return the cohort and the basis at the limit that the member needs, or at the `most`."""
    own = replace(basis, limit=min(needed_limit(cohort, basis), max(most, basis.limit)))
    return in_units(cohort, own), own
