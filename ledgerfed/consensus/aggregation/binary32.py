"""Floating-point arithmetic with the 24 bits of IEEE 754 binary32, computed in integers.

A neural network's server optimiser, such as FedAdam, keeps its moments as floats, and all validators must
get the same bits. The operations work on whole arrays.

Rules:
- each operation gives its exact result, rounded half to even to 24 significant bits;
- only `packed` limits the exponents, so there is no infinity, NaN, subnormal number or negative zero;
- no integer on the way reaches 2^55.

So the results are those of float32, but no compiler, processor or flush-to-zero mode can change a bit.

A quotient or a root is computed to a few more bits than are kept, and gets a last *sticky* bit, which is 1
if anything remained. So the rounding can tell an exact half from a little more.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

import numpy as np

from ledgerfed.consensus.aggregation.integers import Integers

BITS: Final = 24
"""The significant bits of a float32."""
_LEADING: Final = 1 << BITS - 1
"""The highest bit of a mantissa, which a float32 does not store."""
_ZERO_EXPONENT: Final = -1 << 20
"""The exponent of zero: so low that zero is the smaller summand, also after a product or a root."""
_GUARD: Final = BITS + 4
"""A summand that is so many bits below the other cannot change it."""
_BIAS: Final = 127 + BITS - 1
"""What a float32 adds to an exponent: 127, and 23 more since our mantissas are whole numbers."""
_LARGEST_CODE: Final = 0x7F7FFFFF
"""The bits of the largest finite float32."""
_MOST_SHIFT: Final = 22
"""`integers` shifts a mantissa left by at most this, to between 2^45 and 2^46."""


@dataclass(frozen=True, slots=True, eq=False)
class Floats:
    """The numbers `mantissas * 2^exponents`. An array of one number combines with one of any length.

    Attributes:
        mantissas: int64 [n] or [1]; each is 0, or 2^23 to 2^24 in size.
        exponents: int64, of the same shape.
    """

    mantissas: Integers
    exponents: Integers

    def __add__(self, other: Floats) -> Floats:
        larger_exponents = np.maximum(self.exponents, other.exponents)
        return from_integers(
            self._align_to(larger_exponents) + other._align_to(larger_exponents), larger_exponents - _GUARD
        )

    def __sub__(self, other: Floats) -> Floats:
        return self + Floats(-other.mantissas, other.exponents)

    def __mul__(self, other: Floats) -> Floats:
        return _round_to_floats(
            self.mantissas * other.mantissas, self.exponents + other.exponents, 2 * BITS - 1
        )

    def over(self, other: Floats) -> Floats:
        """Return the quotients by numbers above zero."""
        quotients, rests = np.divmod(self.mantissas << BITS + 2, other.mantissas)
        with_sticky_bit = quotients << 1 | (rests != 0)
        return _round_to_floats(with_sticky_bit, self.exponents - other.exponents - (BITS + 3), BITS + 3)

    def root(self) -> Floats:
        """Return the square roots of numbers that are not negative."""
        shifts = BITS + 2 + (self.exponents & 1)  # leaves an even exponent, which the root halves
        squares = self.mantissas << shifts
        roots = (squares >> BITS + 2) + (1 << BITS)  # at most 7 % too large, so Newton needs three steps
        for _ in range(3):
            roots = roots + squares // roots >> 1
        roots -= roots * roots > squares  # Newton's result may be one too large
        with_sticky_bit = (roots << 1 | (roots * roots != squares)) * (squares != 0)  # the root of 0 is 0
        return _round_to_floats(with_sticky_bit, (self.exponents - shifts >> 1) - 1, BITS + 2)

    def times_sign(self, other: Floats) -> Floats:
        """Return these numbers times the signs, -1, 0 or 1, of the others."""
        signs = other.mantissas.clip(-1, 1)
        return Floats(self.mantissas * signs, np.where(signs == 0, _ZERO_EXPONENT, self.exponents))

    def integers(self, scale: int) -> Integers:
        """Return the numbers times 2^scale, rounded half to even; beyond ±2^45 they only stay beyond it."""
        shifts = self.exponents + scale
        return _shift_half_even(
            self.mantissas << shifts.clip(-1, _MOST_SHIFT) + 1, (-shifts).clip(1, BITS + 2)
        )

    def packed(self) -> Integers:
        """Return the 31 bits of each size as a float32, with the number's sign.

        Below 2^-126 that is 0, and beyond float32's range it is its largest number.
        """
        # The mantissa's leading bit carries into the exponent's field, and so adds the 1 that is left out.
        codes = (self.exponents + (_BIAS - 1) << BITS - 1) + abs(self.mantissas)
        signed_codes: Integers = (
            np.minimum(codes, _LARGEST_CODE) * (codes >= _LEADING) * self.mantissas.clip(-1, 1)
        )
        return signed_codes

    def _align_to(self, larger_exponents: Integers) -> Integers:
        """Return the mantissas in units of 2^(larger_exponents - _GUARD), for an addition.

        One that is more than _GUARD bits smaller comes out too large, but cannot change the rounded sum.
        """
        shifts: Integers = np.maximum(self.exponents - larger_exponents + _GUARD, 0)
        return self.mantissas << shifts


def from_integers(values: Integers, exponents: Integers | int) -> Floats:
    """Return the numbers nearest to `values * 2^exponents`, for values below 2^54 in size."""
    # Set all bits below the highest one, so that their count is the bit length.
    ones = abs(values)
    for shift in 1, 2, 4, 8, 16, 32:
        ones |= ones >> shift
    excess = np.bitwise_count(ones).astype(np.int64) - BITS
    mantissas = _shift_half_even(values << np.maximum(1 - excess, 0), np.maximum(excess, 1))
    return Floats(mantissas, np.where(values == 0, _ZERO_EXPONENT, exponents + excess))


def from_ratio(numerator: int, denominator: int) -> Floats:
    """Return the one number nearest to a ratio of integers of any size; the denominator is above zero."""
    shift = BITS + 2 + denominator.bit_length() - numerator.bit_length()
    quotient, rest = divmod(numerator << max(shift, 0), denominator << max(-shift, 0))
    return from_integers(np.array([quotient << 1 | (rest != 0)], np.int64), -shift - 1)


def unpacked(codes: Integers) -> Floats:
    """Return the numbers that `Floats.packed` wrote."""
    sizes = abs(codes)
    mantissas = (sizes & _LEADING - 1 | _LEADING) * codes.clip(-1, 1)
    return Floats(mantissas, np.where(codes == 0, _ZERO_EXPONENT, (sizes >> BITS - 1) - _BIAS))


def _round_to_floats(values: Integers, exponents: Integers, bits: int) -> Floats:
    """Return `from_integers` sooner, for values that are 0, or 2^(bits - 1) to 2^(bits + 1) in size."""
    excess = np.minimum(abs(values) >> bits, 1) + (bits - BITS)
    return Floats(_shift_half_even(values, excess), exponents + excess)


def _shift_half_even(values: Integers, shifts: Integers) -> Integers:
    """Return `values / 2^shifts`, rounded half to even; each shift is at least 1."""
    # Add just under a half, and one more if the quotient is odd; then round down.
    rounded: Integers = values + (1 << shifts - 1) - 1 + (values >> shifts & 1) >> shifts
    return rounded
