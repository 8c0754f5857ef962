"""Flags: a total proves that a cell is large, and hides the count of a small one."""

import numpy as np
import pytest
from scipy import stats

from ledgerfed.consensus.totals.quantities import MAX_WEIGHT
from ledgerfed.node.training.flags import MOST_NOISE, NOISE_SHAPE, flags_of

CELLS = 20_000


def total(counts, least):
    """Return the totals of many cells, in each of which the members have these counts."""
    return sum(
        flags_of(np.full(CELLS, count), least=least, members=len(counts), seed=bytes([member]))
        for member, count in enumerate(counts)
    )


@pytest.mark.parametrize("members", [4, 30])
def test_the_noise_of_all_members_is_negative_binomial_however_many_they_are(members):
    noise = -total([0] * members, least=5)
    expected = stats.nbinom(NOISE_SHAPE, 1 / 6).cdf(np.arange(60))
    assert np.abs((noise[:, None] <= np.arange(60)).mean(axis=0) - expected).max() < 0.015


def test_a_cell_below_the_threshold_is_never_raised():
    assert total([1, 0, 2, 1], least=5).max() == 4


def test_one_member_with_enough_rows_always_raises_a_cell():
    assert total([5, 0, 0, 0], least=5).min() >= 5


def test_small_members_raise_a_large_cell_together():
    assert (total([2] * 30, least=5) >= 5).mean() > 0.99


def test_a_weight_says_nothing_of_the_count():
    assert (total([5, 0, 0, 0], least=5) == total([900, 0, 0, 0], least=5)).all()


@pytest.mark.parametrize(("least", "is_raised"), [(0, True), (1, False)])
def test_a_threshold_below_two_has_no_noise(least, is_raised):
    found = total([0, 0, 0, 0], least)
    assert (found > 0).all() if is_raised else not found.any()


@pytest.mark.parametrize("count", [0, 1024])
def test_flags_keep_their_bound_at_the_largest_threshold(count):
    flags = flags_of(np.full(CELLS, count), least=1024, members=3, seed=b"")
    assert flags.min() >= -MOST_NOISE
    assert flags.max() < MAX_WEIGHT
