"""The table of analyses: for each kind, how it is planned, answered and checked.

It has a row for each of `protocol.statistics.analysis_plan.KINDS`, and no default.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ledgerfed.protocol.statistics.analysis_plan import Analysis, Curves, Describe, Regression
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.tasks.statistics.kinds import curves, describe, regression, validation
from ledgerfed.tasks.statistics.kinds.kind import Kind

KINDS: Final[Mapping[type, Kind[Any]]] = {
    Describe: describe.KIND,
    Curves: curves.KIND,
    Regression: regression.KIND,
    Validation: validation.KIND,
}


def kinds_by_name() -> dict[str, Kind[Any]]:
    """Return the row for each value that `kind` can have in an `[[analysis]]`."""
    return {name: kind for kind in KINDS.values() for name in kind.keys}


def kind_of(analysis: Analysis) -> Kind[Any]:
    """Return the row of an analysis."""
    return KINDS[type(analysis)]
