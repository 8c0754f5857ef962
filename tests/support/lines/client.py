"""A client of any size that needs little CPU: its weights take noisy steps towards a shared optimum."""

import time

import numpy as np

WEIGHT_SCALE, NOISE_SCALE, STEP = 0.05, 0.001, 0.02
EVALUATED_VALUES, EXAMPLES = 50_000, 1000


class Client:
    """Has so many `values`, and trains for so many `seconds`."""

    def __init__(self, values, site, seconds=0):
        self._values, self._seconds = int(values), float(seconds)
        self._noise = np.random.default_rng([2, int(site)])
        self._optimum = self._normal(np.random.default_rng(0), WEIGHT_SCALE)

    def get_parameters(self, config):
        return [self._normal(np.random.default_rng(1), WEIGHT_SCALE)]

    def fit(self, parameters, config):
        time.sleep(self._seconds)
        (weights,) = parameters
        trained = self._normal(self._noise, NOISE_SCALE)
        trained += (1 - STEP) * weights
        trained += STEP * self._optimum
        return [trained], EXAMPLES, {}

    def evaluate(self, parameters, config):
        errors = parameters[0][:EVALUATED_VALUES] - self._optimum[:EVALUATED_VALUES]
        return float(np.mean(errors**2)), EXAMPLES, {}

    def _normal(self, rng, scale):
        values = rng.standard_normal(self._values, dtype=np.float32)
        values *= scale
        return values
