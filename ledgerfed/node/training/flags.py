"""Encodes a member's counts as *flags*, whose total says whether a cell has enough rows, and little more.

A table of statistics may show a cell only if at least `least` rows of all members stand behind it. Adding up
plain counts would show the very counts that are too small. So members add up flags, and a cell passes if
their total reaches `least`. Rules:
1. A member with `least` rows in a cell sends a secret weight of 2^10 to 2^20, and any other its count.
2. Every member subtracts a draw from a Polya distribution, a negative binomial one with a fractional shape.
   Together the draws are negative binomial noise of shape NOISE_SHAPE and mean NOISE_SHAPE * least. Noise
   only lowers a total, so one of `least` or more proves so many rows.
3. With a `least` of 0 or 1 no count is small, and there is no noise.
4. Weights and noise follow from a seed, so a question that is asked again gets the same answer.
"""

from __future__ import annotations

from hashlib import shake_256
from typing import Final

import numpy as np
from numpy.typing import NDArray

NOISE_SHAPE: Final = 2
"""The shape of all members' noise together; each member draws with an equal share of it."""
MOST_NOISE: Final = 1 << 9
"""A member's share of the noise is cut here, so that its flags stay within their bound."""
WEIGHT_BITS: Final = 10, 20
"""A weight's binary logarithm is uniform between these. The least weight outweighs a member's own noise."""
_UNIFORM_BITS: Final = 48
"""The random bits of a uniform draw: few enough that a weight stays below 2^20 after rounding."""


def flags_of(counts: NDArray[np.int64], *, least: int, members: int, seed: bytes) -> NDArray[np.int64]:
    """Return what one of so many `members` sends for its `counts` [cells]; `seed` is its secret."""
    # Two uniform draws in [0, 1) for each cell, from 8 bytes each.
    random_bits = np.frombuffer(shake_256(seed).digest(16 * len(counts)), "<u8") >> (64 - _UNIFORM_BITS)
    for_weight, for_noise = np.ldexp(random_bits.astype(np.float64), -_UNIFORM_BITS).reshape(-1, 2).T
    low, high = WEIGHT_BITS
    weights = np.exp2(low + (high - low) * for_weight).astype(np.int64)
    flags = np.where(counts >= least, weights, counts)  # rule 1
    if least <= 1:  # rule 3
        return flags
    # Rule 2, by inverting the distribution function.
    noise = np.searchsorted(_polya_cdf(NOISE_SHAPE / members, least), for_noise, side="right")
    return np.asarray(flags - noise)


def _polya_cdf(shape: float, odds: int) -> NDArray[np.float64]:
    """Return P(X <= j) for each j below MOST_NOISE, for a negative binomial X of mean shape * odds."""
    p = odds / (odds + 1)
    j = np.arange(MOST_NOISE - 1)
    # P(X = 0), and then each P(X = j + 1) / P(X = j): their running product is the probability function.
    ratios = np.concatenate([[(1 - p) ** shape], p * (j + shape) / (j + 1)])
    return np.cumsum(np.cumprod(ratios))
