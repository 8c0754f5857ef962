"""The integer step from bounded sums agrees with floats, and survives any total."""

import numpy as np
import pytest

from ledgerfed.consensus.aggregation.bounded_step import RADIUS, Bounds, probes_of, stepped, symmetric
from ledgerfed.consensus.aggregation.cholesky import UNIT, at_least, exact, root
from ledgerfed.data.regression import model_to_precision, model_to_theta
from ledgerfed.errors import FitError
from ledgerfed.node.training.bounded_update import Whitening, floats, integers
from ledgerfed.protocol.model import genesis_model
from ledgerfed.protocol.score import ONE

D = 12
GENESIS = genesis_model(bytes(32), D, 64, 30, 16)


def fixed(values):
    return exact(np.vectorize(int, [object])(np.asarray(values) * UNIT))


def information(seed, rows=60):
    """Return X'X of correlated columns whose scales differ a thousandfold."""
    rng = np.random.default_rng(seed)
    X = (rng.normal(size=(rows, D)) + rng.normal(size=(rows, 1))) * np.geomspace(0.03, 30, D)
    return X.T @ X


def opened(bounds, gradients, matrices, floor=0):
    whitening = Whitening(bounds)
    sent = [integers(*whitening.blocks(g, H)) for g, H in zip(gradients, matrices, strict=True)]
    found = bounds.opened(np.sum(sent, 0).tolist(), len(sent) * ONE, floor)
    return floats(found.gradient), floats(found.information)


def relative(found, true):
    return np.abs((found - true) / np.sqrt(np.outer(np.diag(true), np.diag(true)))).max()


def test_a_factor_gives_its_matrix_back_and_solves_with_it():
    matrix, right = information(0), np.arange(D) - 4.0
    factor = root(fixed(matrix))
    assert relative(floats(factor.square()), matrix) < 1e-7
    assert floats(factor.divide(fixed(right))) == pytest.approx(np.linalg.solve(matrix, right), rel=1e-5)


def test_the_floor_raises_the_low_eigenvalues_and_leaves_the_others():
    vectors, values = np.linalg.qr(np.random.default_rng(1).normal(size=(D, D)))[0], np.linspace(-5, 6, D)
    found = floats(at_least(fixed(vectors * values @ vectors.T), fixed(np.eye(D) / 2)))
    assert found == pytest.approx(vectors * np.maximum(values, 0.5) @ vectors.T, abs=1e-5)


def test_updates_within_their_radii_open_to_their_sum_and_give_the_newton_step():
    matrices = [information(seed) for seed in range(5)]
    gradients = [H @ np.linspace(-0.02, 0.02, D) for H in matrices]
    gradient, matrix = opened(Bounds(fixed(information(9)), 30 * ONE, 8 * ONE), gradients, matrices)
    assert relative(matrix, sum(matrices)) < 1e-4
    model = stepped(GENESIS, fixed(matrix), fixed(gradient), 5)
    assert model_to_theta(model) == pytest.approx(np.linspace(-0.02, 0.02, D), abs=1e-4)
    assert relative(model_to_precision(model), sum(matrices)) < 1e-3


def test_a_sketch_is_exact_on_its_probes_and_its_diagonal():
    matrix, probes = information(2), probes_of(b"seed", D, 4)
    bounds = Bounds(fixed(information(9)), ONE, 30 * ONE, probes=probes)
    assert bounds.blocks[1].size == 5 * D
    found, V = opened(bounds, [np.zeros(D)], [matrix])[1], probes.astype(float)
    seen = matrix @ V
    nystrom = seen @ np.linalg.solve(V.T @ seen, seen.T)
    assert relative(found, nystrom + np.diag(np.diag(matrix - nystrom))) < 1e-2
    assert np.diag(found) == pytest.approx(np.diag(matrix), rel=1e-3)


def test_a_claim_of_negative_information_is_raised_to_the_floor():
    metric = information(3)
    found = opened(Bounds(fixed(metric), ONE, 99 * ONE), [np.zeros(D)], [-5 * metric], ONE // 4)[1]
    assert relative(found, metric / 4) < 1e-3


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("probes", [None, probes_of(b"seed", D, 4)], ids=["whole", "sketch"])
def test_sum_after_sum_of_lies_leaves_a_model_with_a_positive_definite_precision(probes):
    rng, model = np.random.default_rng(4), GENESIS
    for _ in range(60):
        bounds = Bounds(symmetric(model.precision.values, 16), 999 * ONE, 999 * ONE, probes=probes)
        lies = (rng.normal(size=b.size) * (rng.random(b.size) < rng.random()) * 9 for b in bounds.blocks)
        found = bounds.opened([20 * value for value in integers(*lies)], 20 * ONE, 0)
        model = stepped(model, found.information, found.gradient, 20)
        assert np.linalg.cholesky(model_to_precision(model)).diagonal().min() > 0


def test_a_block_is_clipped_to_its_radius_and_a_number_that_is_not_finite_is_refused():
    sent = integers(np.array([3.0, -4.0]), np.array([0.5]))
    assert (RADIUS - 3) ** 2 < sent[0] ** 2 + sent[1] ** 2 <= RADIUS**2
    assert sent[2] == RADIUS // 2 - 1
    with pytest.raises(FitError, match="not finite"):
        integers(np.array([np.inf]))
