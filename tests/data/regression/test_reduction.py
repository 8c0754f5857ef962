"""Many rows, reduced to a triangle a block at a time, give what the whole matrix gives."""

from importlib import import_module

import numpy as np
import pytest

from ledgerfed.data.regression.design import Design
from ledgerfed.data.regression.information import exact_noise, information, reduced
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.families.least_squares import nested_order, sample_of

MODULE = import_module("ledgerfed.data.regression.information")


def rows(rng, *, is_collinear):
    X = rng.normal(size=(rng.integers(100, 400), rng.integers(5, 25)))
    if is_collinear:
        X[:, 2], X[:, -1] = X[:, 0] - 2 * X[:, 1], 0
    return X, X[:, :4] @ rng.uniform(1, 2, 4) + rng.normal(size=len(X))


@pytest.mark.parametrize("is_collinear", [False, True])
@pytest.mark.parametrize("is_weighted", [False, True])
@pytest.mark.parametrize("seed", range(10))
def test_the_reduction_changes_no_statistic(monkeypatch, seed, is_weighted, is_collinear):
    rng = np.random.default_rng(seed)
    X, y = rows(rng, is_collinear=is_collinear)
    X.flags.writeable = y.flags.writeable = False
    weights = rng.uniform(0.01, 1, len(y)) if is_weighted else None
    arguments = X, y, y + rng.normal(size=len(y)), rng.choice([0, 0.4, 1])
    plain, noise, order = information(*arguments, weights=weights), exact_noise(X, y), nested_order(X, y, 1)

    monkeypatch.setattr(MODULE, "BLOCK_ROWS", int(rng.integers(3, 99)))  # also fewer than the columns
    assert len(reduced(X, y, np.ones(len(y)))[0]) == X.shape[1] + 1
    blocked = information(*arguments, weights=weights)

    assert blocked.n == plain.n
    assert (blocked.s2, blocked.residual) == pytest.approx((plain.s2, plain.residual), rel=1e-10)
    np.testing.assert_allclose(blocked.R, plain.R, atol=1e-9)
    np.testing.assert_allclose(blocked.z, plain.z, atol=1e-9)
    assert exact_noise(X, y) == pytest.approx(noise, rel=1e-10)
    assert nested_order(X, y, 1) == order


def test_a_combination_of_columns_still_needs_a_ridge(monkeypatch):
    monkeypatch.setattr(MODULE, "BLOCK_ROWS", 50)
    X, y = rows(np.random.default_rng(0), is_collinear=True)
    with pytest.raises(InvalidValueError, match="column 2 is a combination"):
        information(X, y, y, 1.0, ridge=0)


@pytest.mark.parametrize("is_weighted", [False, True])
def test_a_sample_of_some_columns_is_that_of_all_and_leaves_the_design_alone(is_weighted):
    rng = np.random.default_rng(0)
    X, y = rows(rng, is_collinear=False)
    X.flags.writeable = y.flags.writeable = False
    weights = rng.uniform(0.1, 1, len(y)) if is_weighted else None
    design = Design(None, None, X, y, rng.random(len(y)) < 0.8, weights)
    some, target = sample_of(design, [3, 0, 2])
    np.testing.assert_array_equal(some, design.sample()[0][:, [3, 0, 2]])
    np.testing.assert_array_equal(target, design.sample()[1])
