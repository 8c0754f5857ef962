"""Gives an honest update enough error of its own that validators do not take it for a copy.

An update is a member's information, R and z (`regression.information`). They are scaled so that sampling
error gives each entry of z the variance 1. Gate V6, the check for copies, rejects an update that is too near
another member's (its *twin*), or too near the base model θ, by ‖z − Rθ‖² per coefficient.

So the gate relies on sampling error. An honest update has too little if it claims a small share of its rows,
if it is made from the predictions of a model with few parameters, or if its residuals are mostly a pattern
that the regression misses and that other members have too. Rules:

1. If the residuals repeat or are mostly a few events, or the sampling error is too small for so few columns,
   an error is added. It is that of pseudo-residuals, as in a wild bootstrap (Wu 1986, Annals of Statistics
   14), and less than the stated one.
2. Pseudo-residuals are a fast wave in the real ones, each spread over all rows first: members with noise or a
   few events of their own get independent errors, and the same rows in another unit, or slightly rounded, get
   the same error and remain copies.
3. An update that is still too near the base model moves away from it, in the direction that it measured.
4. All other updates stay as they are.
"""

from __future__ import annotations

import math
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.data.regression.design import Design
from ledgerfed.data.regression.information import Information
from ledgerfed.data.series.arrays import Booleans, Floats

TWINS: Final = 1 / 256
"""The largest distance below which a new federation's gate V6 calls two updates twins (`twin_distance`)."""
FROM_BASE: Final = 1 / 16
"""The least distance from the base model, per coefficient; gate V6 asks for 3/128."""
CHANCE: Final = 1e-5
"""How often two members may come as near as TWINS, unless that takes more error than MOST."""
MOST: Final = 1 / 4
"""The largest variance that is added, as a share of the stated one."""
MOST_FOR_NOISE: Final = 1 / 16
"""The same where the residuals are noise: such members are seldom twins, and their fit stays exact."""
REPEATS: Final = 0.6
"""The autocorrelation from which residuals count as a pattern."""
EVENTS: Final = 1 / 8
"""They count as events if their median square is below this share of the mean; for noise it is 0.45."""
GAIN: Final = 60.0
"""Radians of the wave for one standard deviation of the residuals."""
_INFORMED: Final = 0.5
"""The least singular value of R in a direction that rows tell of; in others, only the ridge does."""


def with_own_error(info: Information, train: Design, exact: float = 1.0) -> Information:
    """Return the claimed information of the `train` rows, with an added error if it has too little.

    `exact` is the weight of the observed targets in it, against a local model's predictions.
    """
    X, y = train.sample()
    residuals = y - X @ info.theta()
    noise = float(np.mean(residuals**2))

    # Rule 1. `info.residual` is the residual sum of squares of the claimed rows, in noise variances. Divided
    # by the number of all rows, it is the sampling variance that the update really has.
    is_pattern = np.median(residuals**2) < EVENTS * noise or _residuals_repeat(residuals, train.rows)
    needed_variance = least_variance(info.width)
    if not is_pattern:
        needed_variance = min(needed_variance, MOST_FOR_NOISE)
    has_enough_error = not is_pattern and exact**2 * info.residual >= needed_variance * len(y)
    if not noise or has_enough_error:
        return info

    # Rule 2. Targets that change by e move z in the direction R⁻ᵀXᵀe.
    pseudo_residuals = np.sin(GAIN * _disperse(residuals) / math.sqrt(noise))
    error = np.asarray(np.linalg.solve(info.R.T, X.T @ pseudo_residuals), np.float64)
    return replace(info, z=info.z + _rescale(error, needed_variance))


def apart_from_base(info: Information, theta: Floats) -> Information:
    """Return the information at least FROM_BASE from the base model `theta`, float64 [d]; often itself."""
    miss = info.z - info.R @ theta
    if np.mean(miss**2) >= FROM_BASE:
        return info
    # Rule 3. Stretch the part of the miss that lies in directions of which the rows tell something.
    directions, sizes, _ = np.linalg.svd(info.R)
    informed = directions[:, sizes >= _INFORMED]
    measured = informed @ (informed.T @ miss)
    return replace(info, z=info.z - measured + _rescale(measured, FROM_BASE))


def least_variance(width: int) -> float:
    """Return the variance of the error, per coefficient, with which updates are twins only by CHANCE.

    It is MOST at most; and where the residuals are noise, no more than MOST_FOR_NOISE is added.
    """
    return min(MOST, TWINS / nearest(width, CHANCE))


def nearest(width: int, chance: float) -> float:
    """Return how near two updates with errors of variance 1 come with this `chance`, per coefficient.

    Their distance is 2χ²/d, with d - 1 degrees of freedom since z may be stretched. The quantile is the first
    term of its series, which is a lower bound.
    """
    half = max(1, width - 1) / 2
    return 4 * math.exp((math.log(chance) + math.lgamma(half + 1)) / half) / width


def _disperse(values: Floats) -> Floats:
    """Return the values [n] after an all-pass filter, a chirp, which spreads each of them over all rows."""
    spectrum = np.fft.rfft(values)
    chirp = np.exp(2j * np.pi * np.arange(len(spectrum)) ** 2 / len(values))
    return np.asarray(np.fft.irfft(spectrum * chirp, len(values)), np.float64)


def _residuals_repeat(residuals: Floats, rows: Booleans) -> bool:
    """Return whether the residuals of these `rows`, bool [T], are like those 2 or more rows before."""
    # By FFT, for each lag: the sum of the residuals' products, and the number of pairs of rows behind it.
    on_grid = np.zeros((2, len(rows)))
    on_grid[0, rows], on_grid[1, rows] = residuals, 1
    size = 1 << (2 * len(rows)).bit_length()
    products, pairs = np.fft.irfft(np.abs(np.fft.rfft(on_grid, size)) ** 2)[:, 2 : len(rows)]
    enough = pairs >= len(residuals) / 3  # with few pairs, a high autocorrelation may be chance
    return bool((products[enough] > REPEATS * pairs[enough] * np.mean(residuals**2)).any())


def _rescale(error: Floats, mean_square: float) -> Floats:
    """Return the error in the same direction with this mean square; zeros stay zeros."""
    size = float(np.mean(error**2))
    return error * math.sqrt(mean_square / size) if size else error
