"""What four clinics train: a plan for each task and privacy mode, with the files that it needs."""

from __future__ import annotations

import re
import shutil
from dataclasses import dataclass

FOUNDER, *PARTNERS = NAMES = ("north", "south", "east", "west")
FORECAST, RISK, CLIENT = "forecast", "risk", "client"
SECURE = ("--privacy", "secure-sum")
REGRESSION = '''\
"""A linear regression on generated rows, with the methods of Flower's NumPyClient."""

import numpy as np


class Regression:
    def __init__(self, seed):
        random = np.random.default_rng(seed)
        self.x = random.normal(size=(80, 12))
        self.y = self.x @ np.linspace(-1, 1, 12) + 0.5 + random.normal(size=80) / 10

    def get_parameters(self, config):
        return [np.zeros(12, np.float32), np.zeros(1, np.float32)]

    def fit(self, parameters, config):
        slopes, level = parameters
        error = self.x @ slopes + level - self.y
        trained = slopes - 0.1 * self.x.T @ error / len(error), level - 0.1 * error.mean()
        return [array.astype(np.float32) for array in trained], len(error), {}

    def evaluate(self, parameters, config):
        slopes, level = parameters
        return float(np.mean((self.x @ slopes + level - self.y) ** 2)), len(self.y), {}
'''


@dataclass(frozen=True)
class Plan:
    """`inputs` says what members bring: the tutorial's generated tables, its liver patients, or a client.

    `decided` are the founder's further arguments of `init`, and `own` those of every member.
    """

    inputs: str = FORECAST
    decided: tuple[str, ...] = ()
    own: tuple[str, ...] = ()

    @property
    def is_secure(self):
        return SECURE[1] in self.decided

    @property
    def is_transformer(self):
        return "transformer" in self.decided

    @property
    def is_network(self):
        return self.inputs == CLIENT or self.is_transformer

    def lay_out(self, tutorial, folder):
        """Put every member's files into a folder."""
        if self.inputs == CLIENT:
            (folder / "client.py").write_text(REGRESSION)
        elif self.inputs == RISK:
            shutil.copytree(tutorial / "risk", folder / "tables")
        else:
            for name in NAMES:
                shutil.copy(tutorial / f"{name}.csv", folder)

    def arguments(self, name, folder):
        """Return what a member tells `init` or `join`; west has no laboratory values."""
        if self.inputs == CLIENT:
            files = ["--client", f"{folder}/client.py:Regression", "--option", f"seed={NAMES.index(name)}"]
        elif self.inputs == RISK:
            tables = folder / "tables" / name
            kinds = [kind for kind in ("labs", "patients") if (tables / f"{kind}.csv").exists()]
            files = [tables / "outcomes.csv", *(f"--modality={kind}={tables / kind}.csv" for kind in kinds)]
        elif name == FOUNDER:
            files = [folder / f"{name}.csv", "--target", "visits"]
        else:
            files = ["--data", folder / f"{name}.csv"]
        return *files, *self.own, *(self.decided if name == FOUNDER else ())

    def edited(self, decisions, port):
        """Return the text of federation.toml with the founder's name and port, and with few features."""
        values = {
            "member": f'"{FOUNDER}"',
            "address": f'"127.0.0.1:{port}"',
            "statistics": '["last"]',
        }
        for key, value in values.items():
            decisions = re.sub(f"(?m)^{key} = .*", f"{key} = {value}", decisions)
        return decisions


_OF_RISK, _TRANSFORMER, _SHORT = ("--task", "risk"), ("--client", "transformer"), ("--option", "steps=5")
PLANS = {
    "forecast": Plan(),
    "forecast-sums": Plan(FORECAST, SECURE),
    "risk": Plan(RISK, (*_OF_RISK, "--publish-units")),
    "risk-sums": Plan(RISK, (*_OF_RISK, *SECURE)),
    "risk-noise": Plan(RISK, (*_OF_RISK, *SECURE, "--epsilon", "8")),
    "network": Plan(CLIENT, ("--name", "regression")),
    "forecast-transformer": Plan(FORECAST, _TRANSFORMER, _SHORT),
    "risk-transformer": Plan(RISK, (*_OF_RISK, "--publish-units", *_TRANSFORMER), _SHORT),
}
