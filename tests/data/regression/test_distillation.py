"""A distilled update keeps a model that suits the rows, and adds back what an unsuitable one misses."""

from __future__ import annotations

import numpy as np

from ledgerfed.data.regression.distillation import missed_share

RNG = np.random.default_rng(0)
X, NOISE = RNG.standard_normal((400, 6)), RNG.standard_normal(400)
UNEXPLAINED = NOISE - X @ np.linalg.lstsq(X, NOISE)[0]


def test_errors_that_the_basis_explains_no_more_than_by_chance_add_nothing():
    assert missed_share(X, UNEXPLAINED + 0.05 * X[:, 0]) == 0


def test_the_more_the_basis_explains_the_more_is_added_back():
    some, most = (missed_share(X, UNEXPLAINED + effect * X[:, 0]) for effect in (0.15, 1.0))
    assert 0 < some < 0.9
    assert 0.99 < most < 1


def test_predictions_with_a_gap_are_left_for_the_update_to_report():
    assert missed_share(X, np.append(NOISE[1:], np.nan)) == 0
