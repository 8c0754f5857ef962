"""Tests whether an autoregression is stable, and contracts one that is not.

The forecasts of x_t = sum a_l x_{t-l} grow without end if its characteristic polynomial has a root outside
the unit circle. So gate V5 rejects an update with a root beyond a bound. A sum of stable updates can still be
unstable, so the global model is tested too, and contracted if it fails. Bounds and factors are Q16 integers,
in which 65536 stands for 1.

The test is Schur-Cohn by the step-down recursion (Levinson-Durbin run backwards; Monahan, Biometrika 71,
1984): all roots lie inside the unit circle if and only if every reflection coefficient does. Each division is
rounded half to even at scale 2^-48, so the answer is the same on every machine.

The contraction a_l <- rho^l a_l multiplies every root by rho, whichever lags the model has, and leaves the
roots' angles, and so the seasons, unchanged (docs/tasks/forecasts-reference.md).
"""

from __future__ import annotations

from collections.abc import Sequence

from ledgerfed.protocol.fixedpoint import FixedVector, divide_half_even, shift_half_even

_GRID = 16
"""The fractional bits of the factor rho."""
_SCALE = 48
"""The fractional bits of the numbers in the recursion."""
_UNIT = 1 << _SCALE


def is_stable(coefficients: Sequence[int], scale: int, lags: Sequence[int], root_bound: int) -> bool:
    """Return whether every root of x_t = sum a_l x_{t-l} has a modulus below root_bound (Q16).

    `coefficients` are a_l as integers at 2^-scale, one for each of the ascending lags. Scaling the roots by
    the inverse of root_bound turns the question into stability.
    """
    # One coefficient for every lag up to the largest: a_l / root_bound^l, or 0 where the model has none.
    dense = [0] * (lags[-1] if lags else 0)
    for coefficient, lag in zip(coefficients, lags, strict=True):
        dense[lag - 1] = divide_half_even(coefficient << (_SCALE + 16 * lag), root_bound**lag << scale)
    # Each step takes the order down by one; the last coefficient of an order is its reflection coefficient.
    while dense:
        reflection = dense.pop()
        if abs(reflection) >= _UNIT:
            return False
        denominator = _UNIT * _UNIT - reflection * reflection
        dense = [
            divide_half_even(((a << _SCALE) + reflection * b) << _SCALE, denominator)
            for a, b in zip(dense, reversed(dense), strict=True)
        ]
    return True


def stabilise(theta: FixedVector, lags: Sequence[int], root_bound: int) -> tuple[FixedVector, int | None]:
    """Return coefficients whose autoregression has every root below `root_bound`, and the factor rho.

    The coefficients of the lags come first in `theta`; the others never change. A stable `theta` is returned
    as it is, with None. Otherwise rho is the largest stable factor that bisection finds (Q16).
    """
    lag_coefficients, others = theta.values[: len(lags)], theta.values[len(lags) :]
    if is_stable(lag_coefficients, theta.scale, lags, root_bound):
        return theta, None
    stable, unstable = 0, 1 << _GRID
    while unstable - stable > 1:
        middle = (stable + unstable) >> 1
        if is_stable(_contract(lag_coefficients, lags, middle), theta.scale, lags, root_bound):
            stable = middle
        else:
            unstable = middle
    return FixedVector((*_contract(lag_coefficients, lags, stable), *others), theta.scale), stable


def _contract(coefficients: Sequence[int], lags: Sequence[int], rho: int) -> tuple[int, ...]:
    """Return a_l * rho^l, each rounded half to even; rho is Q16."""
    pairs = zip(coefficients, lags, strict=True)
    return tuple(divide_half_even(a * rho**lag, 1 << _GRID * lag) for a, lag in pairs)


def largest_coefficient(theta: FixedVector) -> int:
    """Return max |theta_i| in Q16, rounded half to even."""
    return shift_half_even(max(abs(value) for value in theta.values), theta.scale - 16)
