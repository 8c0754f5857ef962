"""A numpy client with a million weights: softmax regression on generated rows."""

import numpy as np

FEATURES, CLASSES, ROWS = 100_000, 10, 40


class MillionClient:
    def __init__(self, seed=0):
        centres = np.random.default_rng(99).standard_normal((CLASSES, FEATURES), np.float32)
        self.y = np.arange(ROWS) % CLASSES
        noise = np.random.default_rng(int(seed)).standard_normal((ROWS, FEATURES), np.float32)
        self.X = (centres[self.y] + noise) / np.float32(FEATURES**0.5)

    def get_parameters(self, config):
        return [np.zeros((FEATURES, CLASSES), np.float32)]

    def fit(self, parameters, config):
        (weights,) = parameters
        error = self._probabilities(weights) - np.eye(CLASSES, dtype=np.float32)[self.y]
        return [weights - 5 * self.X.T @ error / ROWS], ROWS, {}

    def evaluate(self, parameters, config):
        right = self._probabilities(parameters[0])[np.arange(ROWS), self.y]
        return float(-np.log(right).mean()), ROWS, {}

    def _probabilities(self, weights):
        raised = np.exp(self.X @ weights)
        return raised / raised.sum(axis=1, keepdims=True)
