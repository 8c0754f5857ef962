"""Merged cells: every cell that is asked for holds a passing level or window."""

from __future__ import annotations

from itertools import pairwise
from random import Random

import pytest

from ledgerfed.consensus.totals.statistics.cells import cells_of_levels, cuts, passing_in_all, windows
from ledgerfed.consensus.totals.statistics.figures import figure


def test_windows_run_by_length_and_end_with_the_whole():
    assert windows(5) == ((0, 1), (1, 2), (2, 3), (3, 4), (4, 5), (0, 2), (2, 4), (0, 4), (0, 5))


@pytest.mark.parametrize("bins", [1, 7, 32, 63, 64])
def test_no_bin_is_in_enough_windows_to_average_their_noise_out(bins):
    assert max(sum(start <= k < end for start, end in windows(bins)) for k in range(bins)) <= 7


def test_no_cell_between_two_cuts_is_small():
    rng = Random(0)
    for _ in range(300):
        counts = [rng.choice([0, 0, 1, 2, 4, 9]) for _ in range(rng.randint(1, 64))]
        candidates = windows(len(counts))
        passing = [sum(counts[a:b]) >= 5 and rng.random() < 0.7 for a, b in candidates]
        found = cuts(candidates, passing, len(counts))
        assert (found[:1], found[-1:]) == (((0,), (len(counts),)) if any(passing) else ((), ()))
        assert all(sum(counts[a:b]) >= 5 for a, b in pairwise(found))


def test_bins_that_all_pass_are_not_merged():
    assert cuts(windows(4), [True] * 7, 4) == (0, 1, 2, 3, 4)


def test_a_failed_level_joins_its_neighbour():
    assert cells_of_levels([False, True, False, True, True, False]) == (0, 0, 0, 1, 2, 2)
    assert cells_of_levels([False, False]) == ()


def test_a_cell_passes_only_in_every_group():
    assert passing_in_all([1, 1, 0, 1, 0, 0], 2) == (True, False, False)


@pytest.mark.parametrize(
    ("above", "below", "text"),
    [(2, 6, "33333333333333333e-17"), (-5, 2, "-250000000000000000e-17"), (10**30, 1, f"{10**17}e13")],
)
def test_a_figure_has_the_digits_of_a_float(above, below, text):
    assert figure(above, below) == text
    assert float(text) == above / below
