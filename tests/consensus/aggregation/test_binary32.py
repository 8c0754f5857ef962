"""Float32's arithmetic in integers gives the bits that the processor's does."""

from __future__ import annotations

import operator
from fractions import Fraction

import numpy as np
import pytest
from support.consensus.exact_optimizers import nearest

from ledgerfed.consensus.aggregation.binary32 import Floats, from_integers, from_ratio, unpacked


def codes(values):
    return abs(values).view(np.int32).astype(np.int64) * np.sign(values).astype(np.int64)


def drawn(seed):
    """Return numbers of all sizes, with zeros, powers of two, their neighbours, and few bits, which tie."""
    rng, n = np.random.default_rng(seed), 40_000
    edges = rng.choice([0, 1 << 23, (1 << 23) + 1, (1 << 24) - 1, 3 << 22], n)
    mantissas = np.where(rng.random(n) < 0.5, edges, rng.integers(1 << 23, 1 << 24, n))
    return (mantissas * rng.choice([-1, 1], n) * 2.0 ** rng.integers(-45, -5, n)).astype(np.float32)


@pytest.mark.parametrize("operation", [operator.add, operator.sub, operator.mul])
def test_sums_and_products_are_rounded_half_to_even(operation):
    a, b = drawn(1), drawn(2)
    assert np.array_equal(operation(unpacked(codes(a)), unpacked(codes(b))).packed(), codes(operation(a, b)))


def test_quotients_and_roots_are_rounded_half_to_even():
    a, b = drawn(1), abs(drawn(2))
    assert np.array_equal(unpacked(codes(b)).root().packed(), codes(np.sqrt(b)))
    b[b == 0] = 1
    assert np.array_equal(unpacked(codes(a)).over(unpacked(codes(b))).packed(), codes(a / b))


def test_a_mantissa_that_was_rounded_up_to_a_power_of_two_is_a_number_like_any_other():
    four = from_integers(np.array([(1 << 26) - 1]), -24)
    assert four.mantissas.tolist() == [1 << 24]
    results = [
        four * four,
        four + four,
        four - four,
        four.root(),
        four.over(four),
        four.over(from_ratio(1, 2)),
    ]
    assert [found.integers(0).item() for found in results] == [16, 8, 0, 2, 1, 8]


def test_integers_of_every_length_come_and_go():
    rng = np.random.default_rng(0)
    values = rng.integers(-(1 << 53), 1 << 53, 5000) >> rng.integers(0, 54, 5000)
    assert np.array_equal(from_integers(values, -20).packed(), codes((values / 2**20).astype(np.float32)))
    assert np.array_equal(unpacked(codes(drawn(1))).integers(12), np.rint(drawn(1).astype(float) * 2**12))


@pytest.mark.parametrize(
    "ratio", [(0, 7), (9, 10), (1, 10**30), (10**40, 3), ((1 << 24) + 1, 1), (2**90 + 2**66 + 1, 8)]
)
def test_a_ratio_of_long_integers_is_rounded_once(ratio):
    found = from_ratio(*ratio)
    exponent = max(found.exponents.item(), -999)
    assert found.mantissas.item() * Fraction(2) ** exponent == nearest(Fraction(*ratio))


def test_what_float32_cannot_hold_is_stored_as_zero_or_as_its_largest_number():
    numbers = Floats(np.array([1, 1, -1, -1]) << 23, np.array([-149, -150, 104, 9000]))
    tiny, largest = np.finfo(np.float32).tiny, np.finfo(np.float32).max
    assert np.array_equal(numbers.packed(), codes(np.array([tiny, 0, -(2.0**127), -largest], np.float32)))
    assert numbers.integers(30).tolist() == [0, 0, -1 << 45, -1 << 45]
