"""Floating-point arithmetic with the 24 bits of IEEE 754 binary32, computed in integers.

Rules:
- each operation gives its exact result, rounded half to even to 24 significant bits;
- only `packed` limits the exponents, so there is no infinity, NaN, subnormal number or negative zero;
- no integer on the way reaches 2^55.

So the results are those of float32, but no compiler, processor or flush-to-zero mode can change a bit.

Internal: it may change in any release.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.consensus.aggregation.integers import Integers

BITS: Final = 24
_LEADING: Final = 1 << BITS - 1
_OF_ZERO: Final = -1 << 20
"""The exponent of zero: so low that zero is the smaller summand, also after a product or a root."""
_GUARD: Final = BITS + 4
"""A summand that is so many bits below the other cannot change it."""
_BIAS: Final = 127 + BITS - 1
_LARGEST_CODE: Final = 0x7F7FFFFF
_MOST_SHIFT: Final = 22


@dataclass(frozen=True, slots=True, eq=False)
class Floats:
    """The numbers `mantissas * 2^exponents`, int64 [n] or [1]; a mantissa is 0, or 2^23 to 2^24 in size."""

    mantissas: Integers
    exponents: Integers

    def __add__(self, other: Floats) -> Floats:
        top = np.maximum(self.exponents, other.exponents)
        return from_integers(self._aligned(top) + other._aligned(top), top - _GUARD)

    def __sub__(self, other: Floats) -> Floats:
        return self + Floats(-other.mantissas, other.exponents)

    def __mul__(self, other: Floats) -> Floats:
        return _rounded(self.mantissas * other.mantissas, self.exponents + other.exponents, 2 * BITS - 1)

    def over(self, other: Floats) -> Floats:
        """Return the quotients by numbers above zero."""
        quotients, rests = np.divmod(self.mantissas << BITS + 2, other.mantissas)
        return _rounded(
            quotients << 1 | (rests != 0), self.exponents - other.exponents - (BITS + 3), BITS + 3
        )

    def root(self) -> Floats:
        """Return the square roots of numbers that are not negative."""
        shifts = BITS + 2 + (self.exponents & 1)
        squares = self.mantissas << shifts
        roots = (squares >> BITS + 2) + (1 << BITS)  # at most 7 % too large, so Newton needs three steps
        for _ in range(3):
            roots = roots + squares // roots >> 1
        roots -= roots * roots > squares
        wide = (roots << 1 | (roots * roots != squares)) * (squares != 0)
        return _rounded(wide, (self.exponents - shifts >> 1) - 1, BITS + 2)

    def times_sign(self, other: Floats) -> Floats:
        """Return these numbers times the signs, -1, 0 or 1, of the others."""
        signs = other.mantissas.clip(-1, 1)
        return Floats(self.mantissas * signs, np.where(signs == 0, _OF_ZERO, self.exponents))

    def integers(self, scale: int) -> Integers:
        """Return the numbers times 2^scale, rounded half to even; beyond ±2^45 they only stay beyond it."""
        shifts = self.exponents + scale
        return _half_even(self.mantissas << shifts.clip(-1, _MOST_SHIFT) + 1, (-shifts).clip(1, BITS + 2))

    def packed(self) -> Integers:
        """Return the 31 bits of each size as a float32, with the number's sign.

        Below 2^-126 that is 0, and beyond float32's range it is its largest number.
        """
        codes = (self.exponents + (_BIAS - 1) << BITS - 1) + abs(self.mantissas)
        found: Integers = np.minimum(codes, _LARGEST_CODE) * (codes >= _LEADING) * self.mantissas.clip(-1, 1)
        return found

    def _aligned(self, top: Integers) -> Integers:
        shifts: Integers = np.maximum(self.exponents - top + _GUARD, 0)
        return self.mantissas << shifts


def from_integers(values: Integers, exponents: Integers | int) -> Floats:
    """Return the numbers nearest to `values * 2^exponents`, for values below 2^54 in size."""
    ones = abs(values)
    for shift in 1, 2, 4, 8, 16, 32:
        ones |= ones >> shift
    excess = np.bitwise_count(ones).astype(np.int64) - BITS
    mantissas = _half_even(values << np.maximum(1 - excess, 0), np.maximum(excess, 1))
    return Floats(mantissas, np.where(values == 0, _OF_ZERO, exponents + excess))


def from_ratio(numerator: int, denominator: int) -> Floats:
    """Return the one number nearest to a ratio of integers of any size; the denominator is above zero."""
    shift = BITS + 2 + denominator.bit_length() - numerator.bit_length()
    quotient, rest = divmod(numerator << max(shift, 0), denominator << max(-shift, 0))
    return from_integers(np.array([quotient << 1 | (rest != 0)], np.int64), -shift - 1)


def unpacked(codes: Integers) -> Floats:
    """Return the numbers that `Floats.packed` wrote."""
    sizes = abs(codes)
    mantissas = (sizes & _LEADING - 1 | _LEADING) * codes.clip(-1, 1)
    return Floats(mantissas, np.where(codes == 0, _OF_ZERO, (sizes >> BITS - 1) - _BIAS))


def _rounded(values: Integers, exponents: Integers, bits: int) -> Floats:
    """Return `from_integers` sooner, for values that are 0, or 2^(bits - 1) to 2^(bits + 1) in size."""
    excess = np.minimum(abs(values) >> bits, 1) + (bits - BITS)
    return Floats(_half_even(values, excess), exponents + excess)


def _half_even(values: Integers, shifts: Integers) -> Integers:
    """Return `values / 2^shifts`, rounded half to even; each shift is at least 1."""
    found: Integers = values + (1 << shifts - 1) - 1 + (values >> shifts & 1) >> shifts
    return found
