"""A simulation reports the clients that fail while it chooses the scoring loss."""

import numpy as np
import pytest

import ledgerfed as lf


class Client:
    def __init__(self, index, *, fails_once):
        self.index, self.fails_once = index, fails_once

    def get_parameters(self, _config):
        return [np.zeros(2)]

    def fit(self, parameters, _config):
        return [parameters[0] + [0.1, 0.2 + self.index / 100]], 2, {}

    def evaluate(self, parameters, _config):
        if self.fails_once:
            self.fails_once = False
            raise RuntimeError("not ready")
        return 1.0, 2, lf.scoring_metrics(parameters[0], [2.0, 6.0])


@pytest.mark.parametrize(
    ("failing", "asked", "is_plain"), [(4, None, True), (1, None, False), (4, "refitted", False)]
)
def test_a_failure_on_the_first_model_is_noted(failing, asked, is_plain):
    clients = [Client(index, fails_once=index < failing) for index in range(4)]
    notes = lf.simulate_network(clients, 1, scoring_loss=asked).notes
    failures = [note.split(":")[0] for note in notes if "RuntimeError: not ready" in note]
    assert failures == [f"'{index}' could not score the first model" for index in range(failing)]
    assert any("the committee scores by the plain loss" in note for note in notes) == is_plain
