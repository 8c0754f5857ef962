"""Estimates a column's quartiles for Table 1 from its histogram, and from its exact mean and variance.

It uses only totals that the members have already added up. Of the histogram, only the counts of its cells are
known, and a cell can be several neighbouring bins with few rows (`describe`). The cells in the tails are
wide, and their rows are far from even. So rows are spread within each cell by the density of maximum entropy
that has the cells' counts, the mean and the variance: it is proportional to exp(a·z + b·z²) in standard units
z. A quartile stays in its cell.

The *tilt* (a, b) minimises the convex dual of that problem, whose gradient is 0 where the density has the
right mean and variance. The density is computed on a grid of narrow *slices*.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import floor, log10
from typing import Final

import numpy as np
from numpy.typing import NDArray

Floats = NDArray[np.float64]
_SLICES_PER_BIN: Final = 16
"""Each bin is divided into so many slices of even density."""
_MOST_STEPS: Final = 30
"""Bounds the steps of Newton's method, and also the lengths that are tried for each step."""
_RIDGE: Final = 1e-3
"""Keeps a and b near 0 where the cells are so narrow that the moments say little more."""
_PLACES: Final = 3
"""Quartiles are rounded to about a thousandth of the SD; many more digits would differ between machines."""


def quartiles_of(
    edges: Sequence[float], cell_of: Sequence[int], counts: Sequence[int], *, mean: float, sd: float
) -> list[float]:
    """Return the lower quartile, the median and the upper quartile.

    Args:
        edges: the edges of the bins, in ascending order.
        cell_of: for each bin, the index of its cell; the indices ascend.
        counts: the rows in each cell.
        mean: the rows' mean.
        sd: their standard deviation, which must be above 0.
    """
    places_in_bins = np.arange(len(cell_of) * _SLICES_PER_BIN + 1) / _SLICES_PER_BIN
    slice_edges = np.interp(places_in_bins, range(len(edges)), edges)
    z = ((slice_edges[:-1] + slice_edges[1:]) / 2 - mean) / sd
    moments = np.column_stack([z, z * z - 1])  # [slices, 2]; both have the mean 0 under the right density
    cell_of_slice = np.repeat(cell_of, _SLICES_PER_BIN)
    cell_shares = np.array(counts, np.float64) / sum(counts)

    masses = _fit_density(moments, cell_of_slice, cell_shares)

    quartiles = np.interp([0.25, 0.5, 0.75], np.append(0, np.cumsum(masses)), slice_edges)
    decimals = _PLACES - floor(log10(min(sd, edges[-1] - edges[0])))
    return [round(float(quartile), decimals) for quartile in quartiles]


def _fit_density(moments: Floats, cell_of_slice: NDArray[np.int64], cell_shares: Floats) -> Floats:
    """Return each slice's *mass*, its share of all rows, by Newton's method from an even spread."""
    tilt: Floats = np.zeros(2)
    dual, masses = _evaluate_tilt(tilt, moments, cell_of_slice, cell_shares)
    for _ in range(_MOST_STEPS):
        step = _compute_newton_step(tilt, moments, cell_of_slice, cell_shares, masses)
        for halvings in range(_MOST_STEPS):
            new_tilt = tilt - step / 2**halvings
            new_dual, new_masses = _evaluate_tilt(new_tilt, moments, cell_of_slice, cell_shares)
            if new_dual < dual:
                tilt, dual, masses = new_tilt, new_dual, new_masses
                break
        else:  # no step lowers the dual any more
            break
    return masses


def _evaluate_tilt(
    tilt: Floats, moments: Floats, cell_of_slice: NDArray[np.int64], cell_shares: Floats
) -> tuple[float, Floats]:
    """Return the dual's value, and the masses; those of a cell's slices add up to the cell's share."""
    exponents = moments @ tilt
    first_slices = np.searchsorted(cell_of_slice, range(len(cell_shares)))
    log_sums = np.logaddexp.reduceat(exponents, first_slices)  # one for each cell
    dual = float(cell_shares @ log_sums + _RIDGE * tilt @ tilt / 2)
    return dual, cell_shares[cell_of_slice] * np.exp(exponents - log_sums[cell_of_slice])


def _compute_newton_step(
    tilt: Floats, moments: Floats, cell_of_slice: NDArray[np.int64], cell_shares: Floats, masses: Floats
) -> Floats:
    """Return the step to subtract from the tilt.

    Apart from the ridge, the dual's gradient is the mean of the moments, and its Hessian is their covariance
    within the cells.
    """
    first_slices = np.searchsorted(cell_of_slice, range(len(cell_shares)))
    cell_sums = np.add.reduceat(masses[:, None] * moments, first_slices)
    cell_means = cell_sums / np.where(cell_shares > 0, cell_shares, 1)[:, None]
    centred = moments - cell_means[cell_of_slice]
    hessian = (centred.T * masses) @ centred + _RIDGE * np.eye(2)
    gradient = cell_sums.sum(axis=0) + _RIDGE * tilt
    step: Floats = np.linalg.lstsq(hessian, gradient)[0]
    return step
