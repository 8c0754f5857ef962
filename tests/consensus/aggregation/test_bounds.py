"""What the bounds call apart is apart, for whatever integers an update may hold."""

from __future__ import annotations

from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ledgerfed.consensus.aggregation.bounds import directions, unit
from ledgerfed.consensus.aggregation.information import ExactInformation, distance, least_distances
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.payload import Update, row_start
from ledgerfed.protocol.score import ONE

D = 4
ZERO = bytes(32)
mantissas = st.integers(-3, 3) | st.integers(-(1 << 15), (1 << 15) - 1)
vectors = st.lists(st.integers(-9, 9) | st.integers(-(1 << 90), 1 << 90), min_size=D, max_size=D)


@st.composite
def updates(draw):
    upper = draw(st.lists(mantissas, min_size=10, max_size=10))
    for i in range(D):
        upper[row_start(i, D)] = draw(st.integers(1, (1 << 15) - 1))
    exponents = draw(st.lists(st.integers(-24, 40), min_size=D, max_size=D))
    z = draw(st.lists(mantissas, min_size=D, max_size=D))
    return Update(ZERO, ZERO, bytes(4), 60, 1, 1, tuple(exponents), tuple(upper), tuple(z), 16)


@given(
    st.lists(updates(), min_size=1, max_size=3),
    st.lists(st.lists(st.integers(-(1 << 50), 1 << 50), min_size=D, max_size=D), min_size=1, max_size=3),
    st.integers(0, 62),
)
def test_no_distance_is_below_its_bound(sent, thetas, scale):
    models = [FixedVector(tuple(theta), scale) for theta in thetas]
    infos = [ExactInformation(update) for update in sent]
    for info, least in zip(infos, least_distances(infos, models), strict=True):
        assert all(0 <= b <= distance(info, m) for b, m in zip(least.tolist(), models, strict=True))


@pytest.mark.parametrize("off", [1, 10, 1000])
def test_an_ordinary_distance_is_hardly_above_its_bound(off):
    upper = (1 << 12, 5, -7, 9, 1 << 12, 3, 1, 1 << 12, 0, 1 << 12)
    update = Update(ZERO, ZERO, bytes(4), 60, 1, 1, (8,) * D, upper, (50,) * D, 16)
    model = FixedVector((off << 22,) * D, 30)
    (least,) = least_distances([ExactInformation(update)], [model])
    exact = distance(ExactInformation(update), model)
    assert 0.99 * exact - 2 <= least[0] <= exact


@given(vectors, vectors, st.fractions(0, 2))
def test_vectors_within_an_angle_are_never_called_apart(left, right, sine):
    ours, theirs = directions([unit(left)]), directions([unit(right)])
    (chords,) = ours.chords(theirs)
    product = sum(a * b for a, b in zip(left, right, strict=True))
    norms = sum(a * a for a in left) * sum(b * b for b in right)
    within = product > 0 and 1 - Fraction(product * product, norms) < sine
    if within:
        assert chords[0] <= ours.reach(sine.numerator, sine.denominator)


def test_vectors_clearly_beyond_an_angle_are_called_apart():
    ours, theirs = directions([unit([ONE, 0])]), directions([unit([ONE, ONE // 100]), unit([-ONE, 0])])
    (chords,) = ours.chords(theirs)
    assert (chords <= ours.reach(1, 9000)).tolist() == [True, False]
    assert (chords <= ours.reach(1, 11000)).tolist() == [False, False]
