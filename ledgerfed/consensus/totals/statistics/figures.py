"""What all tables share: their status, their first keys, and how they write a fraction."""

from __future__ import annotations

from collections.abc import Sequence
from math import gcd
from typing import Any, Final

from ledgerfed.protocol.fixedpoint import divide_half_even
from ledgerfed.protocol.statistics.analysis_plan import Analysis

RUNNING: Final = "running"
DONE: Final = "done"
ROUGH: Final = "rough"
"""The estimate stands, but the sums ran out before it had all its digits."""
TOO_FEW: Final = "too-few"
TOO_MANY_COLUMNS: Final = "too-many-columns"
TOO_FEW_SITES: Final = "too-few-sites"
COLLINEAR: Final = "collinear"
SEPARATION: Final = "separation"
NO_CONVERGENCE: Final = "no-convergence"
INCONSISTENT: Final = "inconsistent"
"""No rows give these totals, so a member has not answered from rows."""
_DIGITS: Final = 17

Table = dict[str, Any]


def table_of(
    analysis: Analysis, status: str, *, about: str = "", rows: int | None = None, left_out: int | None = None
) -> Table:
    """Return the keys of every finished table; `about` is the cell or term to which a failure is due."""
    named = {"name": analysis.name, "kind": analysis.kind, "status": status}
    return named | {"about": about, "rows": rows, "left_out": left_out}


def figure(numerator: int, denominator: int) -> str:
    """Return a fraction with a positive denominator as a decimal text of 17 or 18 digits, half to even."""
    common = gcd(numerator, denominator)
    above, below = numerator // common, denominator // common
    exponent = len(str(abs(above))) - len(str(below)) - _DIGITS
    digits = divide_half_even(above * 10 ** max(0, -exponent), below * 10 ** max(0, exponent))
    return f"{digits}e{exponent}"


def pieces[Item](values: Sequence[Item], size: int) -> list[Sequence[Item]]:
    """Return the values cut into runs of that size."""
    return [values[start : start + size] for start in range(0, len(values), size)]
