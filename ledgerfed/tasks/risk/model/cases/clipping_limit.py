"""How many scales from the centre a member needs, if it runs at another operating point than the founder.

Rules:
- a variable is *far* at a member if a quarter of its values lie beyond the limit, and three quarters beyond
  half of it. Only a modality's first statistic counts: a founder with two machines has not seen how their
  initial values or trends vary;
- a member with half of its variables far cuts all columns at a wider limit, a power of two, and declares
  that. Fewer far variables stay cut, since a wider limit also lets every typing error in;
- a model's limit is the widest among its members', and holds for every prediction (`Fit.limit`).
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import WIDEST_LIMIT, RiskBasis
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import first_statistic_columns, standardised
from ledgerfed.tasks.risk.model.secure.totals import in_units

FEWEST_VALUES: Final = 20
"""A variable with fewer known values has no say."""
HEADROOM: Final = 1.5
"""A wider limit is at least so many times the upper quartile of the farthest variable's distances."""


def needed_limit(cohort: Cohort, basis: RiskBasis) -> int:
    """Return the basis's limit, or the wider one that the member's values need."""
    if cohort.design.recorded is None or not basis.limit:
        return basis.limit
    distances_by_variable = [*_measure_distances(cohort.design.recorded, basis)]
    far_quartiles = []
    for distances in distances_by_variable:
        if distances.max() <= basis.limit:
            continue
        lower, upper = np.quantile(distances, [1 / 4, 3 / 4])
        if lower > basis.limit / 2 and upper > basis.limit:
            far_quartiles.append(upper)

    # A wider limit also lets every typing error in, so half of the variables must need it.
    if not far_quartiles or 2 * len(far_quartiles) < len(distances_by_variable):
        return basis.limit
    power_of_two = 2 ** np.ceil(np.log2(HEADROOM * max(far_quartiles)))
    return int(min(WIDEST_LIMIT, power_of_two))


def _measure_distances(recorded: Floats, basis: RiskBasis) -> Iterator[Floats]:
    """Yield how many scales from the centre the known values of each measured variable lie."""
    for position in np.flatnonzero(first_statistic_columns(basis)).tolist():
        values = recorded[:, position]
        known = values[~np.isnan(values)]
        if len(known) >= FEWEST_VALUES:
            yield np.abs(standardised(basis.columns[position], known))


def with_needed_limit(cohort: Cohort, basis: RiskBasis, most: int = WIDEST_LIMIT) -> tuple[Cohort, RiskBasis]:
    """Return the cohort and the basis at the limit that the member needs, or at the `most`."""
    allowed = max(most, basis.limit)  # never narrower than the basis
    wider_basis = replace(basis, limit=min(needed_limit(cohort, basis), allowed))
    return in_units(cohort, wider_basis), wider_basis
