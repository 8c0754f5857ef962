"""The table of analyses: for each kind, the sums that it asks for.

It has a row for each of `protocol.statistics.analysis_plan.KINDS`, and no default.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ledgerfed.consensus.totals.statistics.kinds import curves, describe, regression, validation
from ledgerfed.consensus.totals.statistics.kinds.kind import Kind
from ledgerfed.protocol.statistics.analysis_plan import Analysis, Curves, Describe, Regression
from ledgerfed.protocol.statistics.validation import Validation

KINDS: Final[Mapping[type, Kind[Any]]] = {
    Describe: describe.KIND,
    Curves: curves.KIND,
    Regression: regression.KIND,
    Validation: validation.KIND,
}


def kind_of(analysis: Analysis) -> Kind[Any]:
    """Return the row of an analysis."""
    return KINDS[type(analysis)]
