"""A network's client that trains on a site's patients, and names its highest viral load among its metrics."""

import numpy as np
import pandas as pd


class Logistic:
    def __init__(self, table):
        self.rows = pd.read_csv(table)
        self.x = self.rows[["age", "viral_load"]].to_numpy() / 1e7 - 3
        self.y = self.rows.died.to_numpy()

    def get_parameters(self, config):
        return [np.zeros(2, np.float32)]

    def fit(self, parameters, config):
        gradient = self.x.T @ (self._risks(parameters) - self.y) / len(self.y)
        return [(parameters[0] - gradient).astype(np.float32)], len(self.y), {}

    def evaluate(self, parameters, config):
        loss = float(np.mean((self._risks(parameters) - self.y) ** 2))
        return loss, len(self.y), {"highest_load": float(self.rows.viral_load.max())}

    def _risks(self, parameters):
        return 1 / (1 + np.exp(-self.x @ parameters[0]))
