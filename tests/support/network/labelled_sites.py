"""Sites with generated binary labels and a logistic regression; a worker can load this file."""

import numpy as np

from ledgerfed.tasks.network.clients.scoring_metrics import scoring_metrics

SLOPES = np.array([2.0, -1.5, 1.0])


class Site:
    """A client with a `fault`: reversed, one class, no metric, percent, climbs, fit or evaluate fails."""

    def __init__(self, seed=0, fault="", rows=400, intercept=0.0):
        rng = np.random.default_rng(seed)
        self.x = rng.normal(size=(rows, len(SLOPES)))
        self.y = (self.x @ SLOPES + intercept + rng.logistic(size=rows) > 0).astype(int)
        self.y = {"reversed": 1 - self.y, "one class": 0 * self.y}.get(fault, self.y)
        self.fault, self.weights = fault, rng.normal(0, 0.1, len(SLOPES)).astype(np.float32)
        self.starts, self.configs = [], []

    def get_parameters(self, config):
        return [self.weights]

    def fit(self, parameters, config):
        if self.fault == "fit fails":
            raise ValueError("patient P023 has no label")
        self.starts.append(parameters[0].copy())
        errors = 1 / (1 + np.exp(-self.x @ parameters[0])) - self.y
        if self.fault == "climbs":
            errors = -errors
        self.weights[:] = parameters[0] - errors @ self.x / len(self.y)
        return [self.weights], len(self.y), {}

    def evaluate(self, parameters, config):
        if self.fault == "evaluate fails" and config.get("cross_site"):
            raise ValueError("patient P023 has no label")
        self.configs.append(config)
        self.weights[:] = parameters[0]
        logits = self.x @ self.weights
        metrics = scoring_metrics(logits, self.y, kind="logits")
        metrics = {"no metric": {}, "percent": {"agreement": 61.0}}.get(self.fault, metrics)
        return float(np.mean(np.logaddexp(0, logits) - self.y * logits)), len(self.y), metrics


class PersonalSite(Site):
    def get_personal(self):
        return {"head": np.ones(1)}

    def set_personal(self, arrays):
        pass
