"""Encodes a member's counts as flags, whose total says whether a cell holds `least` rows, and little more.

Rules:
- a member with `least` rows in a cell sends a secret weight of 2^10 to 2^20, and any other its count;
- every member subtracts a Polya draw. Together they are negative binomial noise of shape NOISE_SHAPE and
  mean NOISE_SHAPE * least. Noise only lowers a total, so one of `least` or more proves so many rows;
- with a `least` of 0 or 1 no count is small, and there is no noise;
- weights and noise follow from a seed, so a question that is asked again gets the same answer.

Internal: it may change in any release.
"""

from __future__ import annotations

from hashlib import shake_256
from typing import Final

import numpy as np
from numpy.typing import NDArray

NOISE_SHAPE: Final = 2
MOST_NOISE: Final = 1 << 9
"""A member's share of the noise is cut here, so that its flags stay within their bound."""
WEIGHT_BITS: Final = 10, 20
_UNIFORM_BITS: Final = 48
"""Few enough that a weight stays below 2^20 after rounding."""


def flags_of(counts: NDArray[np.int64], *, least: int, members: int, seed: bytes) -> NDArray[np.int64]:
    """Return what one of so many `members` sends for its `counts` [cells]; `seed` is its secret."""
    drawn = np.frombuffer(shake_256(seed).digest(16 * len(counts)), "<u8") >> (64 - _UNIFORM_BITS)
    for_weight, for_noise = np.ldexp(drawn.astype(np.float64), -_UNIFORM_BITS).reshape(-1, 2).T
    low, high = WEIGHT_BITS
    weights = np.exp2(low + (high - low) * for_weight).astype(np.int64)
    flags = np.where(counts >= least, weights, counts)
    if least <= 1:
        return flags
    return flags - np.searchsorted(_polya_cdf(NOISE_SHAPE / members, least), for_noise, side="right")


def _polya_cdf(shape: float, odds: int) -> NDArray[np.float64]:
    """Return P(X <= j) for each j below MOST_NOISE, for a negative binomial X of mean shape * odds."""
    p = odds / (odds + 1)
    j = np.arange(MOST_NOISE - 1)
    ratios = np.concatenate([[(1 - p) ** shape], p * (j + shape) / (j + 1)])
    return np.cumsum(np.cumprod(ratios))
