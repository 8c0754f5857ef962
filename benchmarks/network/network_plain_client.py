"""A client for benchmarks of nodes: it moves generated weights towards 1, and sleeps as it is told."""

from __future__ import annotations

import time

import numpy as np


class PlainClient:
    """Has so many `values`; `fit` and `evaluate` sleep so many seconds, give or take 15 %.

    From the second round on, both take `slower` times as long. With `rows`, `evaluate` is real: it runs a
    dense layer of all values on so many generated rows.
    """

    def __init__(self, seed=0, values=1000, fit=0.0, evaluate=0.0, slower=1.0, rows=0):
        self._seed, self._values, self._slower = int(seed), int(values), float(slower)
        self._fit, self._evaluate = float(fit), float(evaluate)
        self._rows = np.random.default_rng(1).standard_normal((int(rows), 1000), np.float32)
        self._rng = np.random.default_rng(self._seed)

    def get_parameters(self, config):
        return [np.random.default_rng(0).standard_normal(self._values, np.float32) * np.float32(0.05)]

    def fit(self, parameters, config):
        self._sleep(self._fit, config)
        moved = self._rng.random(self._values, np.float32)
        moved *= np.float32(0.02)
        moved += parameters[0]
        return [moved], 100, {}

    def evaluate(self, parameters, config):
        self._sleep(self._evaluate, config)
        if len(self._rows):
            outputs = np.tanh(self._rows @ parameters[0].reshape(1000, -1))
            return float(np.mean((outputs - 1) ** 2)), len(self._rows), {}
        return float(np.mean((parameters[0][:1000] - 1) ** 2)), 100, {}

    def _sleep(self, seconds, config):
        factor = self._slower if config["server_round"] > 1 else 1.0
        time.sleep(seconds * factor * self._rng.uniform(0.85, 1.15))
