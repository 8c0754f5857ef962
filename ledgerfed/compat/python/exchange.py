"""The released sixth parameter of `Design`, `standing`; today that place is for `weights`."""

from __future__ import annotations

from typing import Any

from ledgerfed.compat.python.calls import amends, besides
from ledgerfed.data.regression.basis import Basis
from ledgerfed.data.regression.design import Design
from ledgerfed.data.series.arrays import Booleans, Floats, Times


def _ends_with_standing(*args: Any, **_: Any) -> bool:
    """Return whether the sixth argument after `self` has two axes; weights have one."""
    return len(args) == 7 and getattr(args[6], "ndim", 1) == 2


@amends(Design)
class _Design:
    @besides(Design.__init__, "`standing` as the sixth argument of Design", "standing=", _ends_with_standing)
    def __init__(
        self: Any, basis: Basis, times: Times, X: Floats, y: Floats, rows: Booleans, standing: Booleans
    ) -> None:
        Design.__init__(self, basis, times, X, y, rows, standing=standing)
