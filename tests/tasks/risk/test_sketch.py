"""What a member puts into a sketch, and what the exact whitening makes of it."""

from dataclasses import replace

import numpy as np
import pytest
from support.histories.sum_walk import of_risks

from ledgerfed.consensus.aggregation.cholesky import exact
from ledgerfed.consensus.newton.whitening import BITS, WHOLE, Whitening, whitened
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.risk.descent import Descent
from ledgerfed.tasks.risk.model.secure.sketch import in_whitened, is_correlated, sketch_of, sketched_columns

FIRST = of_risks().risk
BASIS = replace(FIRST, columns=tuple(replace(FIRST.columns[0], feature=f"x{k}") for k in range(24)))


def rows(twins=3, apart=0.05, cases=400):
    rng = np.random.default_rng(0)
    X = rng.normal(size=(cases, len(BASIS.columns)))
    X[:, 1:twins] = X[:, :1] + apart * X[:, 1:twins]
    return X


@pytest.mark.parametrize(
    ("X", "asks"),
    [
        (rows(), True),
        (rows(twins=2), True),
        (rows(twins=24, apart=0.4), True),
        (rows(twins=2, apart=0.2), False),
        (rows(twins=2, apart=0), False),
        (rows(twins=1), False),
        (rows(cases=19), False),
    ],
    ids=["three twins", "two", "one factor", "two at .98", "a copy", "independent", "few cases"],
)
def test_who_asks_for_a_sketch(X, asks):
    assert is_correlated(X, BASIS) is asks


def test_only_the_twins_are_sketched_and_whitened():
    X = rows()
    assert np.flatnonzero(sketched_columns(X, BASIS)).tolist() == [0, 1, 2]
    total = np.ldexp(sketch_of(X, BASIS, 60, np.random.default_rng(1)), BITS).astype(int).ravel().tolist()
    unexplained, axes = whitened(BASIS, total, cases=400, usual=400, ridge=0)
    whitening = Whitening.of(BASIS, Descent(1, EMPTY, unexplained=unexplained, axes=axes))
    assert max(unexplained[:3]) < WHOLE / 200
    white = in_whitened(X, whitening)
    assert np.array_equal(white[:, 3:], X[:, 3:])
    assert np.linalg.cond(X.T @ X) > 3000
    assert np.linalg.cond(white.T @ white) < 5
    # a member's floats and the validators' integers are the same map
    coefficients = np.random.default_rng(2).integers(-(2**30), 2**30, X.shape[1])
    exactly = whitening.times(exact(coefficients.tolist())).astype(float)
    assert np.allclose(X @ exactly, white @ coefficients, atol=2**30 * 1e-5)
    gradient = whitening.transposed_times(exact(coefficients.tolist())).astype(float)
    assert np.allclose(gradient, in_whitened(coefficients.astype(float), whitening), atol=2**30 * 1e-5)


def test_an_unusual_case_gets_no_factor_of_its_own():
    X = rows(twins=24, apart=0.05, cases=100)
    X[0, 5] += 3
    sketch = sketch_of(X, BASIS, 96, np.random.default_rng(1))
    assert np.mean((sketch[5] - sketch[6]) ** 2) < np.mean((X[:, 5] - X[:, 6]) ** 2) / 2


def test_like_statistics_of_independent_variables_ask_for_no_sketch():
    basis = replace(BASIS, columns=tuple(replace(c, group=j // 4) for j, c in enumerate(BASIS.columns)))
    X = rows(twins=1)
    assert not is_correlated(np.tile(X[:, :4], 6) + 0.3 * X[:, ::-1], basis)
