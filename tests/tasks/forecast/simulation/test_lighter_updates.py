"""Forecasts and networks name the admitted updates that count for much less."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.score import ONE
from ledgerfed.results import lighter_updates


def test_a_forecast_names_the_members_with_little_weight(monkeypatch):
    rng, days = np.random.default_rng(0), pd.date_range(end="2026-01-01", periods=120)
    tables = [
        pd.DataFrame(
            {"unique_id": name, "ds": days, "y": 5 * np.sin(days.day_of_week) + rng.normal(50, 1, 120)}
        )
        for name in "abcd"
    ]
    with monkeypatch.context() as patch:
        patch.setattr(lighter_updates, "LIGHT", ONE + 1)
        fed = lf.simulate(pd.concat(tables), h=3, rounds=1, privacy="open")
    assert any("half their weight" in note and "a (" in note for note in fed.notes)
    last, name = fed.played.decided[-1], fed.played.names.__getitem__
    for weights, said in (((1, 0.5, 1, 1), []), ((1, 0.4, 0.1, 1), ["c (10%), b (40%)"])):
        verdicts = (Verdict(k, Reason.ADMITTED, weight=round(w * ONE)) for k, w in enumerate(weights))
        lines = lighter_updates.lighter_updates([replace(last, verdicts=tuple(verdicts))], name)
        assert [line.rpartition(": ")[2] for line in lines] == said


class Stepper:
    """A client that moves the model by a step of its own length, in about the same direction as all."""

    def __init__(self, seed, length):
        self.rng, self.length = np.random.default_rng(seed), length

    def get_parameters(self, config):
        return [np.zeros(8, np.float32)]

    def fit(self, parameters, config):
        return [(parameters[0] + self.length * self.rng.normal(1, 0.2, 8)).astype(np.float32)], 10, {}

    def evaluate(self, parameters, config):
        return float(np.mean((parameters[0] - 10) ** 2)), 10, {}


@pytest.mark.parametrize(("length", "ends"), [(0.1, []), (1.0, ["'d' (2)"])])
def test_a_network_names_clipped_updates(length, ends):
    clients = {name: Stepper(seed, 0.1) for seed, name in enumerate("abc")} | {"d": Stepper(3, length)}
    notes = lf.simulate_network(clients, rounds=2).notes
    assert [note.rpartition(": ")[2] for note in notes if "clipped" in note] == ends
