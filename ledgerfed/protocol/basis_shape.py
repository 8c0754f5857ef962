"""Reads a configuration's basis for each scheme: its lags and columns, or its plan of sums."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import parse_canonical
from ledgerfed.protocol.hashing import require_range
from ledgerfed.protocol.messages import MessagePlan
from ledgerfed.protocol.model import (
    TOTALS_WIDTH,
)
from ledgerfed.protocol.network.basis import read_network_basis
from ledgerfed.protocol.payload import MAX_WIDTH
from ledgerfed.protocol.risk.basis import read_risk_basis
from ledgerfed.protocol.statistics.analysis_plan import MAX_LEVELS_7, MAX_TERMS_7, AnalysisPlan, read_plan
from ledgerfed.protocol.totals import (
    MAX_SIZE_7,
    DeclaredSize,
    FixedPlan,
)
from ledgerfed.protocol.update import Exchange
from ledgerfed.protocol.versions import (
    RULES_7,
    RULES_8,
    RULES_10,
)


@lru_cache(maxsize=16)
def plan_in(basis: bytes) -> FixedPlan | AnalysisPlan | MessagePlan:
    """Return the plan that is a basis of the scheme `sum`; InvalidValueError: it is none."""
    document = parse_canonical(basis)
    if document.get("plan") == MessagePlan.CONSTANTS["plan"]:
        return MessagePlan.from_document(document)
    is_fixed = document.get("plan") == FixedPlan.CONSTANTS["plan"]
    return FixedPlan.from_document(document) if is_fixed else read_plan(basis)


def rules_for(basis: bytes, roster: Sequence[DeclaredSize] = ()) -> int:
    """Return the first version of the rules that allows this plan of sums and this roster.

    Raises:
        InvalidValueError: `basis` is no plan.
    """
    plan = plan_in(basis)
    if isinstance(plan, MessagePlan):
        return RULES_10.version
    if isinstance(plan, AnalysisPlan) and plan.rules is not None:
        return plan.rules

    # Version 7 has lower limits, and its analyses first test for small cells by noisy flags.
    plan_fits_7 = isinstance(plan, FixedPlan) or (
        plan.has_flags
        and all(len(variable.levels) <= MAX_LEVELS_7 for variable in plan.variables)
        and all(len(regression.terms) <= MAX_TERMS_7 for regression in plan.regressions)
    )
    if plan_fits_7 and all(declared.size <= MAX_SIZE_7 for declared in roster):
        return RULES_7.version
    return RULES_8.version


@lru_cache(maxsize=64)
def read_shape(basis: bytes, width: int, exchange: Exchange) -> tuple[tuple[int, ...], int]:
    """Return a basis's lags, which only an autoregression has, and its number of columns.

    Raises:
        InvalidValueError: the basis is malformed, or does not have this `width`.
    """
    return _SHAPES[exchange](basis, width)


def _require_width(columns: int, width: int) -> int:
    if columns != width:
        raise InvalidValueError(f"the basis has {columns} columns, the width says {width}")
    return width


def _count_plan_columns(basis: bytes, width: int) -> int:
    """Return the width of the scheme `sum`, which is a constant, after a check of the plan."""
    plan_in(basis)
    return require_range("the width of the scheme sum", width, TOTALS_WIDTH, TOTALS_WIDTH)


def _count_probe_columns(probe: bytes, width: int) -> int:
    """Return the number of columns of the probe, in the retired scheme `predictions`."""
    document = parse_canonical(probe)
    rows, burn = document.get("rows"), document.get("burn")
    if not isinstance(rows, list) or not all(isinstance(row, list) for row in rows):
        raise InvalidValueError("the probe document needs a list of rows")
    if not isinstance(burn, int) or len(rows) - burn != width or burn < 0:
        raise InvalidValueError(
            f"the probe has {len(rows)} rows with a burn-in of {burn}, the width says {width} predictions"
        )
    columns = {len(row) for row in rows}
    if len(columns) != 1 or not 0 < min(columns) <= MAX_WIDTH:
        raise InvalidValueError(f"the rows of the probe must have one width, got {sorted(columns)}")
    return columns.pop()


def _read_lags(basis: bytes, width: int) -> tuple[int, ...]:
    """Return the lags of a forecast's target, after a check that they ascend."""
    target = parse_canonical(basis).get("target")
    lags = target.get("lags") if isinstance(target, dict) else None
    if not isinstance(lags, list) or len(lags) > width:
        raise InvalidValueError(f"the basis document needs a list of at most {width} lags, got {lags!r}")
    previous = 0
    for lag in lags:
        previous = require_range("a lag of the basis", lag, previous + 1, 1 << 16)
    return tuple(lags)


_SHAPES: Mapping[Exchange, Callable[[bytes, int], tuple[tuple[int, ...], int]]] = {
    Exchange.INFORMATION: lambda basis, width: (_read_lags(basis, width), width),
    Exchange.PREDICTIONS: lambda basis, width: ((), _count_probe_columns(basis, width)),
    Exchange.NEWTON: lambda basis, width: ((), _require_width(read_risk_basis(basis).width, width)),
    Exchange.VECTOR: lambda basis, width: ((), _require_width(read_network_basis(basis).size, width)),
    Exchange.SUM: lambda basis, width: ((), _count_plan_columns(basis, width)),
}
