"""Weights and differences that are small beside the grid, and a model of one value."""

from __future__ import annotations

import numpy as np
import pytest

import ledgerfed as lf
from ledgerfed.errors import FitError
from ledgerfed.tasks.network.clients.clients import basis_of, found


class Line:
    """Least squares on generated features of a given size, whose right weights are 0.1 / size."""

    def __init__(self, seed, size):
        self.x = np.random.default_rng(seed).standard_normal((40, 8)) * size
        self.y, self.size = self.x @ np.full(8, 0.1 / size), size

    def get_parameters(self, config):
        return [np.zeros(8)]

    def fit(self, parameters, config):
        return [parameters[0] - 0.5 / self.size**2 * self.x.T @ self.error(parameters) / 40], 40, {}

    def evaluate(self, parameters, config):
        return float(np.mean(self.error(parameters) ** 2)), 40, {}

    def error(self, parameters):
        return self.x @ parameters[0] - self.y


class FineLine(Line):
    weight_resolution = 1e-9


class OneValue:
    def __init__(self, seed):
        self.rng = np.random.default_rng(seed)

    def get_parameters(self, config):
        return [np.ones((1, 1))]

    def fit(self, parameters, config):
        return [parameters[0] + self.rng.uniform(0.5, 1)], 1, {}

    def evaluate(self, parameters, config):
        return 0.5, 1, {}


def run(clients, rounds):
    return lf.simulate_network(clients, rounds, on_progress=lambda _: None)


@pytest.mark.parametrize(
    ("arrays", "scale"),
    [
        ({"w": np.zeros((2, 2))}, 20),
        ({"w": np.ones((2, 2)), "conv.bias": np.full(2, 1e-9)}, 20),
        ({"w": np.ones((2, 2)), "small": np.full((2, 2), 2.0**-21)}, 29),
        ({"w": np.full(2, 1e-7)}, 30),
        ({"w": np.full((2, 2), 2.0**-19), "count": np.array(2**14)}, 23),
    ],
)
@pytest.mark.filterwarnings("error")
def test_small_first_weights_get_a_finer_grid_that_leaves_room_for_the_large(arrays, scale):
    assert basis_of(arrays)[0].scale == scale


@pytest.mark.parametrize(
    ("small", "grid"), [(np.full((2, 2), 1e-12), "2\\^-30"), (np.full(2, 1e-7), "2\\^-20")]
)
def test_weights_that_the_grid_loses_are_named(small, grid):
    with pytest.warns(
        UserWarning, match=rf"^the values of 'small' are at most 1e-\d+, and are rounded .*{grid}"
    ):
        basis_of({"w": np.ones((2, 2)), "small": small})


@pytest.mark.parametrize("value", [0, -1e-9, "fine", np.nan])
def test_a_resolution_is_a_positive_number(value):
    client = Line(0, 1)
    client.weight_resolution = value
    with pytest.raises(FitError, match=r"weight_resolution is .*; give a number above 0"):
        found(client)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore")
def test_small_differences_are_named_and_the_remedy_works():
    coarse, fine = (run([kind(seed, 3e4) for seed in range(4)], 6) for kind in (Line, FineLine))
    assert any(
        "multiples of 9.5e-07 (2^-20)" in note and "weight_resolution" in note for note in coarse.notes
    )
    assert not any("multiples" in note for note in fine.notes)
    assert fine.evaluate().loss.max() < 1e-3 < coarse.evaluate().loss.min()


def test_differences_that_round_to_nothing_are_named_as_such():
    with pytest.raises(FitError, match=r"changes of the weights are below 7\.6e-06, and are rounded to"):
        run([Line(seed, 1e9) for seed in range(4)], 1)


def test_a_model_of_one_value_trains():
    fed = run([OneValue(seed) for seed in range(4)], 8)
    assert set(fed.verdicts().verdict) == {"admitted"}
    assert 5 < fed.parameters()[0].item() < 9
