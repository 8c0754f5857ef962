"""Clients in numpy that real nodes load by name."""

from __future__ import annotations

import time
from pathlib import Path

import numpy as np

from support.network.networks import CLASSES, TinyClient, probabilities


class HangsOnRequest(TinyClient):
    """Its `fit` never returns while the file `hang` is in the folder where it runs."""

    def fit(self, parameters, config):
        while Path("hang").exists():
            time.sleep(1000)
        return super().fit(parameters, config)


class NeedsProximalWeight(TinyClient):
    """Its `fit` fails unless the federation's `proximal_mu` of 0.25 reaches it."""

    def fit(self, parameters, config):
        assert config["proximal_mu"] == config["proximal-mu"] == 0.25
        return super().fit(parameters, config)


class Wider(TinyClient):
    def get_parameters(self, config):
        return [np.zeros((9, CLASSES), np.float32), np.zeros(CLASSES, np.float32)]


class Distilling:
    """Softmax regression on `width` fixed random features, so members differ in their shapes."""

    def __init__(self, seed, width):
        self.own = TinyClient(seed, steps=20)
        self.mixing = np.random.default_rng(seed).normal(size=(self.own.X.shape[1], width)) / 3
        self.own.X = self.features(self.own.X)
        self.arrays = [np.zeros((width, CLASSES), np.float32), np.zeros(CLASSES, np.float32)]

    def features(self, x):
        return np.tanh(x @ self.mixing)

    def get_parameters(self, config):
        return self.arrays

    def set_parameters(self, parameters):
        self.arrays = parameters

    def fit(self, parameters, config):
        return self.own.fit(parameters, config)

    def evaluate(self, parameters, config):
        return self.own.evaluate(parameters, config)

    def predict(self, x):
        return probabilities(self.arrays, self.features(x))

    def distil(self, x, targets, config):
        error = (self.predict(x) - targets) / len(x)
        steps = self.features(x).T @ error, error.sum(axis=0)
        self.arrays = [(a - step).astype(np.float32) for a, step in zip(self.arrays, steps, strict=True)]
