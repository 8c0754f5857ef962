"""Estimates quartiles from a merged histogram and the exact mean and variance; nothing more is opened.

Disclosure control merges a histogram's thin tails into wide cells, in which rows are far from even. So rows
are spread within each cell by the density of maximum entropy that has the cells' counts, the mean and the
variance: proportional to exp(a·z + b·z²) in standard units z. A quartile stays in its cell.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import floor, log10
from typing import Final

import numpy as np
from numpy.typing import NDArray

Floats = NDArray[np.float64]
_PARTS: Final = 16
"""Each bin is divided into so many parts of even density."""
_STEPS: Final = 30
_RIDGE: Final = 1e-3
"""Keeps a and b near 0 where the cells are so narrow that the moments say little more."""
_PLACES: Final = 3
"""Quartiles are rounded to about a thousandth of the SD; many more digits would differ between machines."""


def quartiles_of(
    edges: Sequence[float], cell_of: Sequence[int], counts: Sequence[int], *, mean: float, sd: float
) -> list[float]:
    """Return the three quartiles of rows with an `sd` above 0.

    The bins between `edges` lie in the cells `cell_of`, which ascend and hold `counts`.
    """
    grid = np.interp(np.arange(len(cell_of) * _PARTS + 1) / _PARTS, range(len(edges)), edges)
    z = ((grid[:-1] + grid[1:]) / 2 - mean) / sd
    moments, cells = np.column_stack([z, z * z - 1]), np.repeat(cell_of, _PARTS)
    shares = np.array(counts, np.float64) / sum(counts)
    tilt = np.zeros(2)
    loss, mass = _spread(tilt, moments, cells, shares)
    for _ in range(_STEPS):  # Newton's method on the convex dual, with halved steps where it would rise
        step = _newton_step(tilt, moments, cells, shares, mass)
        tried = (
            (at, *_spread(at, moments, cells, shares)) for at in (tilt - step / 2**k for k in range(_STEPS))
        )
        if (better := next((one for one in tried if one[1] < loss), None)) is None:
            break
        tilt, loss, mass = better
    found = np.interp([0.25, 0.5, 0.75], np.append(0, np.cumsum(mass)), grid)
    places = _PLACES - floor(log10(min(sd, edges[-1] - edges[0])))
    return [round(float(quartile), places) for quartile in found]


def _spread(tilt: Floats, moments: Floats, cells: NDArray[np.int64], shares: Floats) -> tuple[float, Floats]:
    """Return the dual's value, and the share of the rows in each part."""
    exponents = moments @ tilt
    sums = np.logaddexp.reduceat(exponents, np.searchsorted(cells, range(len(shares))))
    return float(shares @ sums + _RIDGE * tilt @ tilt / 2), shares[cells] * np.exp(exponents - sums[cells])


def _newton_step(
    tilt: Floats, moments: Floats, cells: NDArray[np.int64], shares: Floats, mass: Floats
) -> Floats:
    sums = np.add.reduceat(mass[:, None] * moments, np.searchsorted(cells, range(len(shares))))
    centred = moments - (sums / np.where(shares > 0, shares, 1)[:, None])[cells]
    curvature = (centred.T * mass) @ centred + _RIDGE * np.eye(2)
    step: Floats = np.linalg.lstsq(curvature, sums.sum(axis=0) + _RIDGE * tilt)[0]
    return step
