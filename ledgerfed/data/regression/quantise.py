"""Converts information to the integers of a payload, and a global model's integers back to floats.

Row i of R and z_i share one power of two, the largest with which both fit their bits; rounding is half to
even. A value that does not fit is an error, never clipped.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from functools import lru_cache
from typing import Final

import numpy as np

from ledgerfed.data.regression.information import Information
from ledgerfed.data.series.arrays import Booleans, Floats
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.bitfields import SIGNIFICANT_BITS
from ledgerfed.protocol.fixedpoint import round_significant
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import (
    BITS_MAX,
    BITS_MIN,
    EXPONENT_MAX,
    EXPONENT_MIN,
    RESIDUAL_SCALE,
    S2_SCALE,
    Z_BITS,
    Update,
)

_SMOOTH: Final = 2.0**12
"""A column's mean square over the noise variance from which 12 bits are too few. Rounding R then adds 2 % to
the noise of a model with Σθ² = 60, as one that extrapolates four lags has."""


def bits_needed(info: Information) -> int:
    """Return the bits of a mantissa with which rounding R stays below the noise that `info` states.

    A very smooth series has little noise and large coefficients, which multiply the rounding errors. With too
    few bits its update understates its error, and gates V7 and V8 may refuse it.
    """
    return BITS_MAX if (info.R**2).sum(axis=0).max() > _SMOOTH * info.n else BITS_MIN


def quantise(
    info: Information,
    *,
    schema: bytes,
    base_model: bytes,
    family: bytes,
    bits: int = BITS_MIN,
    drift: bool = False,
) -> Update:
    """Return the update that carries `info`, relative to `base_model`, on the basis `schema`.

    Args:
        family: the tag of the native family (`family_tag`).
        bits: of a mantissa of R, from 12 to 16.
        drift: whether the node's detector fired.

    Raises:
        InvalidValueError: a row of R or a value of z is too large or too small for its integers.
    """
    r_max, z_max = (1 << bits - 1) - 1, (1 << Z_BITS - 1) - 1
    d, z = info.width, info.z.tolist()
    exponents = np.array([_exponent(i, info.R[i, i:], z[i], r_max, z_max) for i in range(d)])
    upper = np.ldexp(info.R, exponents[:, None])[_upper(d)]
    return Update(
        schema=schema,
        base_model=base_model,
        family=family,
        n_samples=info.n,
        s2=_small_float(info.s2, S2_SCALE),
        residual=_small_float(info.residual, RESIDUAL_SCALE),
        exponents=tuple(exponents.tolist()),
        upper=_integers(upper),
        z=_integers(np.ldexp(info.z, exponents)),
        bits=bits,
        drift=drift,
    )


def dequantise(update: Update) -> Information:
    """Return the information that an update carries, exactly."""
    exponents = -np.array(update.exponents)
    return Information(
        update.n_samples,
        math.ldexp(update.s2, -S2_SCALE),
        np.ldexp(_triangle(update.width, update.upper), exponents[:, None]),
        np.ldexp(np.array(update.z, dtype=np.float64), exponents),
        math.ldexp(update.residual, -RESIDUAL_SCALE),
    )


def model_to_theta(model: GlobalModel) -> Floats:
    """Return the coefficients of a global model, float64 [d], nearest to its integers."""
    return np.array([math.ldexp(value, -model.theta.scale) for value in model.theta.values])


def model_to_precision(model: GlobalModel) -> Floats:
    """Return the precision Λ of a global model, float64 [d, d], symmetric, nearest to its integers."""
    values = [math.ldexp(value, -model.precision.scale) for value in model.precision.values]
    upper = _triangle(model.width, values)
    return upper + np.triu(upper, 1).T


@lru_cache(maxsize=16)
def _upper(d: int) -> Booleans:
    """Return which entries of a matrix are in its upper triangle, bool [d, d]."""
    return np.triu(np.ones((d, d), np.bool_))


def _triangle(d: int, values: Sequence[float]) -> Floats:
    """Return an upper triangular matrix, float64 [d, d], from its values row by row."""
    matrix = np.zeros((d, d))
    matrix[_upper(d)] = values
    return matrix


def _exponent(i: int, row: Floats, z: float, r_max: int, z_max: int) -> int:
    largest = float(np.abs(row).max())
    exponent = min(_fitting(largest, r_max), _fitting(abs(z), z_max), EXPONENT_MAX)
    if exponent < EXPONENT_MIN:
        raise InvalidValueError(
            f"row {i} of the information reaches {max(largest, abs(z))}; rescale the panel"
        )
    if round(math.ldexp(float(row[0]), exponent)) < 1:
        raise InvalidValueError(
            f"R[{i},{i}] = {row[0]} vanishes beside {largest} in its row; raise the ridge"
        )
    return exponent


def _fitting(value: float, limit: int) -> int:
    if value == 0:
        return EXPONENT_MAX
    exponent = limit.bit_length() - math.frexp(value)[1]
    return exponent - 1 if round(math.ldexp(value, exponent)) > limit else exponent


def _integers(values: Floats) -> tuple[int, ...]:
    return tuple(np.rint(values).astype(np.int64).tolist())


def _small_float(value: float, scale: int) -> int:
    return round_significant(round(math.ldexp(value, scale)), SIGNIFICANT_BITS)
