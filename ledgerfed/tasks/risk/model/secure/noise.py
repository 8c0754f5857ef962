"""The distributed discrete Gaussian mechanism (Kairouz, Liu and Steinke 2021), with OpenDP.

OpenDP accounts for one discrete Gaussian (Canonne, Kamath and Steinke 2020). Two things differ here, and the
accounting leaves a MARGIN for each:
- a sum of n discrete Gaussians is none. Its concentrated epsilon is larger by at most
  10 n sqrt(d) exp(-pi^2 sigma^2). A member's sigma is at least 64, so that is below 10^-17000;
- noise that would not fit the proved radius is drawn again. For up to 2^16 members that adds at most
  2^16 (1 + e^epsilon) exp(-TAIL^2 / 2) to delta, which is below 10^-23.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from functools import lru_cache
from math import isqrt
from numbers import Real
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.series.arrays import Floats
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.protocol.fixedpoint import dot
from ledgerfed.protocol.noise import CLIP, LEAST_SCALE, MOST_SCALE, SENSITIVITY, Noise
from ledgerfed.tasks.risk.model.cases.units import decimal

DELTA: Final = 1e-6
RANGES: Final = {"epsilon": (0.1, 32.0), "delta": (1e-12, 1e-3)}
MARGIN: Final = 1 - 2**-20
_SCALE_STEP: Final = 1 << 6
"""The standard deviation of the noise is searched in steps of this size."""
_CUT: Final = 1 << 23
"""Up to 2^16 squares of numbers this large have a sum in int64."""


def noise_terms(epsilon: float, delta: float | None = None) -> Noise:
    """Return the terms with the least noise that gives (epsilon, delta)-differential privacy.

    Raises:
        InvalidValueError: a value is no number, or out of range.
        ConfigurationError: OpenDP is not installed.
    """
    if delta is None:
        delta = DELTA
    epsilon_text = _check_and_spell("epsilon", epsilon)
    delta_text = _check_and_spell("delta", delta)
    _import_opendp()  # a cached scale would not notice that OpenDP is missing
    # The scale is found for the texts, since those are what the members check.
    scale = _find_least_scale(float(epsilon_text), float(delta_text))
    return Noise(epsilon=epsilon_text, delta=delta_text, scale=scale)


@lru_cache(maxsize=64)
def _find_least_scale(epsilon: float, delta: float) -> int:
    """Return the least standard deviation that gives both; each look at a proposal asks for it again."""
    scales = range(LEAST_SCALE, MOST_SCALE + 1, _SCALE_STEP)
    first_sufficient = bisect_left(scales, True, key=lambda scale: epsilon_of(scale, delta) <= epsilon)
    return scales[first_sufficient]


def require_guarantee(noise: Noise) -> None:
    """Check that the terms give the privacy that they state.

    Raises:
        InvalidValueError: they state a value out of range.
        ConfigurationError: they do not give it, or OpenDP is not installed.
    """
    _check_and_spell("epsilon", float(noise.epsilon))
    _check_and_spell("delta", float(noise.delta))
    achieved = epsilon_of(noise.scale, float(noise.delta))
    if achieved > float(noise.epsilon):
        raise ConfigurationError(
            f"the federation states epsilon {noise.epsilon}, but its noise only gives {achieved:.6g}; this "
            "member sends nothing. Ask the founder to found it again with `ledgerfed init --epsilon`"
        )


def epsilon_of(scale: int, delta: float) -> float:
    """Return the epsilon for one patient of a sum with noise of this standard deviation."""
    profile = _import_opendp().c.make_zCDP_to_approxDP(gaussian(scale * MARGIN)).map(SENSITIVITY)
    return float(profile.epsilon(delta * MARGIN))


def clipped(vectors: Floats) -> npt.NDArray[np.int64]:
    """Return each row [patients, numbers] times CLIP, as integers with a norm of at most CLIP."""
    bounded = np.clip(np.nan_to_num(vectors), -_CUT / CLIP, _CUT / CLIP)
    integers = (bounded * CLIP).astype(np.int64)
    # Norms are rounded up and values towards zero, all in integers, so no rounding takes a row over CLIP.
    squared_norms = (integers**2).sum(1).tolist()
    divisors = np.array([max(CLIP, isqrt(square) + 1) for square in squared_norms], np.int64)
    return np.asarray(np.sign(integers) * (np.abs(integers) * CLIP // divisors[:, None]))


def shortened(values: Sequence[int], radius: int) -> list[int]:
    """Return the nearest point within a radius, rounded towards zero.

    Before the rounding, no two points are further apart than they were, so a sensitivity still holds.
    """
    squared_norm = dot(values, values)
    if squared_norm <= radius**2:
        return list(values)
    nearest = []
    for value in values:
        magnitude = isqrt((value * radius) ** 2 // squared_norm)
        nearest.append(magnitude if value > 0 else -magnitude)
    return nearest


def member_noise(noise: Noise, honest: int, size: int) -> list[int]:
    """Return a member's noise, from the system's generator, if so many members must give the guarantee."""
    require_guarantee(noise)
    sample = gaussian(noise.member_scale(honest))
    while True:
        drawn: list[int] = sample([0] * size)
        # Longer noise would not fit the radius that the member must prove, and is drawn again.
        if dot(drawn, drawn) <= noise.longest(honest, size) ** 2:
            return drawn


def _check_and_spell(name: str, value: object) -> str:
    """Return epsilon or delta as a decimal text; InvalidValueError: it is no number, or out of range."""
    least, most = RANGES[name]
    # The last comparison is negated so that it refuses NaN too.
    if isinstance(value, bool) or not isinstance(value, Real) or value < least or not value <= most:
        raise InvalidValueError(
            f"{name} is a number from {least:g} to {most:g}, and a smaller one hides more; got {value!r}"
        )
    return decimal(float(value))


def gaussian(scale: float) -> Any:
    """Return OpenDP's measurement that adds discrete Gaussian noise to each of a list of integers."""
    dp = _import_opendp()
    return dp.m.make_gaussian(
        dp.vector_domain(dp.atom_domain(T="i64")), dp.l2_distance(T="i64"), float(scale)
    )


def _import_opendp() -> Any:
    try:
        import opendp.prelude as dp
    except ImportError as error:
        raise ConfigurationError(
            'differential privacy (epsilon) needs OpenDP; install it with: pip install "ledgerfed[noise]"'
        ) from error
    dp.enable_features("contrib")  # OpenDP's name for what has not finished its review, as its Gaussian
    return dp
