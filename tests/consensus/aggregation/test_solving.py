"""The quick solution is the rational one, whatever the floats propose."""

from __future__ import annotations

from random import Random

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.consensus.rational_solver import eliminate_half_even

from ledgerfed.consensus.aggregation import solving
from ledgerfed.consensus.aggregation.solving import back_substitute, solve_half_even
from ledgerfed.consensus.aggregation.wide import Wide

numbers = st.integers(-50, 50) | st.integers(-(1 << 90), 1 << 90)


def vectors(d):
    return st.lists(numbers, min_size=d, max_size=d)


@st.composite
def systems(draw):
    """AᵀA + least * I, a right side, and least."""
    d, least = draw(st.integers(1, 5)), draw(st.integers(1, 1 << 60))
    a = draw(st.lists(vectors(d), min_size=0, max_size=d + 1))
    gram = [[sum(r[i] * r[j] for r in a) + least * (i == j) for j in range(d)] for i in range(d)]
    return gram, draw(vectors(d)), least


def ordinary(d, seed=0):
    """The sums of squares of some rows of d related columns, at 2^-60, and a right side."""
    rng = np.random.default_rng(seed)
    X = rng.standard_normal((3 * d, d)) + rng.standard_normal((3 * d, 1))
    gram = [[int(v * 2**20) << 40 for v in row] for row in X.T @ X]
    for i in range(d):
        gram[i][i] += 1 << 60
    return gram, [int(v * 2**20) << 40 for v in X.T @ rng.standard_normal(3 * d)], 1 << 59


def solved(system, scale):
    matrix, right, least = system
    return solve_half_even(Wide.from_integers(matrix), right, scale, least)


@given(systems(), st.integers(0, 62))
def test_the_solution_is_the_rational_one_bit_for_bit(system, scale):
    assert solved(system, scale) == eliminate_half_even(*system[:2], scale)


@pytest.mark.parametrize("d", [1, 7, 40])
def test_an_ordinary_system_needs_no_integer_factors(d, monkeypatch):
    expected = eliminate_half_even(*ordinary(d)[:2], 30)
    monkeypatch.delattr(solving, "factorise")
    assert solved(ordinary(d), 30) == expected


@settings(max_examples=50)
@given(st.integers(0, 1 << 32), st.sampled_from([0.0, 1e-12, 1e-3, 1.0, 1e300, float("nan")]))
def test_floats_that_are_wrong_cost_time_and_change_nothing(seed, error):
    rng = np.random.default_rng(seed)
    invert = solving.invert

    def wrong(matrix):
        inverse = invert(matrix)
        inverse.scaled[...] *= 1 + error * rng.standard_normal(inverse.scaled.shape)
        return inverse

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(solving, "invert", wrong)
        assert solved(ordinary(6), 30) == eliminate_half_even(*ordinary(6)[:2], 30)


def ill_conditioned(d, seed=0):
    """Rows of R at scales up to 2^64 apart, as an update may claim them: floats do not know the solution."""
    random = Random(seed)
    rows = [
        [0] * i + [random.randint(-(1 << 11), 1 << 11) << shift for _ in range(d - i)]
        for i, shift in enumerate(random.choices(range(64), k=d))
    ]
    gram = [[sum(r[i] * r[j] for r in rows) + (i == j) for j in range(d)] for i in range(d)]
    return gram, [sum(r[i] * random.randint(-(1 << 11), 1 << 11) for r in rows) for i in range(d)], 1


@pytest.mark.parametrize(
    "system",
    [
        ill_conditioned(12),
        ill_conditioned(30, 1),
        ([[2, 0], [0, 2]], [1, 3], 2),
        ([[3, 1], [1, 3]], [2, 2], 2),
    ],
    ids=["ill-conditioned", "wider", "half-way", "half-way, as a sum"],
)
def test_systems_that_floats_do_not_know_are_solved_too(system):
    expected = [eliminate_half_even(*system[:2], scale) for scale in (0, 30)]
    assert [solved(system, scale) for scale in (0, 30)] == expected


def test_a_solution_half_way_between_two_integers_goes_to_the_even_one():
    assert solved(([[2, 0], [0, 2]], [1, 3], 2), 0) == (0, 2)
    assert solved(([[2, 0], [0, 2]], [-1, -3], 2), 0) == (0, -2)


@given(st.data(), st.integers(1, 5), st.integers(0, 62))
def test_a_triangle_is_solved_like_its_normal_equations(data, d, scale):
    rows = [[data.draw(st.integers(1, 1 << 15)), *data.draw(vectors(d - i - 1))] for i in range(d)]
    right = data.draw(vectors(d))
    full = [[0] * i + row for i, row in enumerate(rows)]
    gram = [[sum(r[i] * r[j] for r in full) for j in range(d)] for i in range(d)]
    moment = [sum(r[i] * b for r, b in zip(full, right, strict=True)) for i in range(d)]
    assert back_substitute(rows, right, scale) == eliminate_half_even(gram, moment, scale)
