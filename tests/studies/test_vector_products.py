"""Exact products and weighted means of vectors: equal to Python's integers, at every extreme."""

from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.robust_rows import TOP, Case, cases

from ledgerfed.aggregation.rules.weights import WEIGHT_ONE
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.fixedpoint import divide_half_even, shift_half_even
from studies.vectors.products import SPAN, coarsened, combine, gram, mixed_rows


@given(cases(), st.integers(1, 5))
def test_a_gram_matrix_equals_pythons_integers_whatever_the_block(case: Case, block):
    assert np.array_equal(gram(case.values), case.gram)
    assert np.array_equal(gram(case.values, block), case.gram)


@pytest.mark.parametrize("block", [None, 1000, SPAN])
def test_rows_longer_than_a_float64_can_sum_stay_exact(block):
    d = SPAN + 30
    values = np.full((2, d), TOP, np.int32)
    values[1] = -TOP
    values[1, 0] = TOP - 1
    square = d * TOP * TOP
    assert square > 1 << 53
    mixed = (TOP - 1) * TOP - (d - 1) * TOP * TOP
    assert gram(values, block).tolist() == [[square, mixed], [mixed, square - TOP * TOP + (TOP - 1) ** 2]]


@pytest.mark.parametrize("block", [0, -1, SPAN + 1])
def test_a_block_that_could_round_is_refused(block):
    with pytest.raises(InvalidValueError, match="a block has 1 to 524287 columns"):
        gram(np.zeros((2, 2), np.int32), block)


def test_many_rows_give_the_integers_of_an_integer_product():
    values = np.random.default_rng(1).integers(-TOP, TOP + 1, (70, 5000)).astype(np.int32)
    wide = values.astype(np.int64)
    expected = wide @ wide.T
    for block in (None, 1, 77, 4999, 5000, 100_000):
        assert np.array_equal(gram(values, block), expected)


@given(st.lists(st.integers(-(1 << 62), 1 << 62), min_size=1, max_size=9))
def test_a_gram_matrix_that_is_too_large_is_shifted_as_a_whole(values):
    excess = max(0, (max(abs(v) for v in values) - 1).bit_length() - 52)
    found = coarsened(np.array([values], np.int64))
    assert found.tolist() == [[shift_half_even(value, excess) for value in values]]
    assert max(abs(v) for v in found[0].tolist()) <= 1 << 52


@given(cases(), st.data())
def test_mixed_rows_are_sums_of_rows(case, data):
    n = len(case.values)
    mix = data.draw(st.lists(st.lists(st.integers(0, 1), min_size=n, max_size=n), min_size=n, max_size=n))
    matrix = np.array(mix, np.int64)
    found = mixed_rows(case.values, matrix)
    assert found.dtype == np.int32
    assert np.array_equal(found, matrix @ case.values)


def plainly(values: np.ndarray, weights: list[int]) -> list[int]:
    columns = values.T.tolist()
    return [
        divide_half_even(sum(w * q for w, q in zip(weights, column, strict=True)), sum(weights))
        for column in columns
    ]


@given(cases(), st.data())
def test_a_combination_is_rounded_once_half_to_even(case: Case, data):
    weight = st.one_of(st.integers(0, WEIGHT_ONE), st.sampled_from([0, 1, 2, WEIGHT_ONE]))
    n = len(case.values)
    weights = data.draw(st.lists(weight, min_size=n, max_size=n).filter(any))
    expected = plainly(case.values, weights)
    assert combine(case.values, weights).tolist() == expected
    assert combine(case.values.astype(np.int64), weights).tolist() == expected
    order = data.draw(st.permutations(range(n)))
    rows = np.ascontiguousarray(case.values[order])
    assert combine(rows, [weights[i] for i in order]).tolist() == expected


@pytest.mark.parametrize("n", [1, 2, 100, 1000])
def test_many_rows_at_the_ends_of_the_grid_do_not_wrap(n):
    for end in (TOP, -TOP):
        values = np.full((n, 3), end, np.int32)
        assert combine(values, [WEIGHT_ONE] * n).tolist() == [end] * 3
        assert combine(values, [WEIGHT_ONE - i for i in range(n)]).tolist() == [end] * 3


def test_more_columns_than_a_block_are_combined_alike():
    generator = np.random.default_rng(5)
    values = generator.integers(-TOP, TOP + 1, (40, 30_000)).astype(np.int32)
    weights = generator.integers(0, WEIGHT_ONE, 40).tolist()
    picked = np.flatnonzero(generator.random(30_000) < 0.01)
    assert combine(values, weights)[picked].tolist() == plainly(values[:, picked], weights)


def test_values_beyond_the_grid_are_combined_as_integers():
    values = np.array([[1 << 25, -5], [3, 1 << 28]], np.int32)
    assert combine(values, [3, 5]).tolist() == plainly(values, [3, 5])
    wide = values.astype(np.int64) << 20
    assert combine(wide, [3, 5]).tolist() == plainly(wide, [3, 5])


@pytest.mark.parametrize(
    ("weights", "message"),
    [([1], "as many weights"), ([1, -1], "none negative"), ([0, 0], "not all zero"), ([1 << 44, 1], "int64")],
)
def test_weights_that_cannot_combine_are_refused(weights, message):
    with pytest.raises(InvalidValueError, match=message):
        combine(np.full((2, 1), 1 << 20, np.int64), weights)
