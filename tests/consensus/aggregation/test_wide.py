"""Matrices in limbs are the Python integers that they stand for."""

from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from ledgerfed.consensus.aggregation.wide import Wide, weighted_sum
from ledgerfed.errors import InvalidValueError

numbers = st.integers(-3, 3) | st.integers(-(1 << 200), 1 << 200)
matrices = st.lists(st.lists(numbers, min_size=3, max_size=3), min_size=2, max_size=2)


@given(matrices, st.lists(numbers, min_size=3, max_size=3))
def test_a_matrix_and_its_products_are_exact(rows, vector):
    matrix = Wide.from_integers(rows)
    assert matrix.integers() == rows
    assert matrix.times(vector) == [sum(a * b for a, b in zip(row, vector, strict=True)) for row in rows]
    assert matrix.diagonal() == [rows[0][0], rows[1][1]]
    assert matrix.columns(1, 3).integers() == [row[1:] for row in rows]


@given(st.lists(st.tuples(st.integers(0, 130), st.integers(-(1 << 53), 1 << 53)), min_size=1, max_size=9))
def test_matrices_at_any_shifts_add_up(parts):
    by_shift = dict(parts)
    found = Wide.of({shift: np.array([[value]], np.int64) for shift, value in by_shift.items()})
    assert found.integers() == [[sum(value << shift for shift, value in by_shift.items())]]


@given(st.lists(st.tuples(matrices, st.integers(0, 1 << 20)), max_size=5), st.integers(0, 1 << 130))
def test_a_weighted_sum_is_exact(pairs, diagonal):
    expected = [
        [sum(w * rows[i][j] for rows, w in pairs) + diagonal * (i == j) for j in range(3)] for i in range(2)
    ]
    found = weighted_sum(((Wide.from_integers(rows), w) for rows, w in pairs), diagonal, (2, 3))
    assert found.integers() == expected


def test_the_largest_limbs_and_weights_do_not_wrap():
    rows = [[(1 << 192) - 1, -(1 << 192)]] * 2
    most = (1 << 37) - 1
    found = weighted_sum([(Wide.from_integers(rows), most)] * 2, 0, (2, 2))
    assert found.integers() == [[2 * most * value for value in row] for row in rows]
    with pytest.raises(InvalidValueError, match="weight"):
        weighted_sum([(Wide.from_integers(rows), most)] * 3, 0, (2, 2))
    wide = Wide.from_integers([[(1 << 192) - 1] * 1024])
    assert wide.times([(1 << 192) - 1] * 1024) == [1024 * ((1 << 192) - 1) ** 2]
