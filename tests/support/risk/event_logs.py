"""Generated survival times with a Weibull hazard, and their true risks."""

from dataclasses import dataclass

import numpy as np
import pandas as pd

HORIZON = 100
FALLING, CONSTANT, RISING = (0.35, 0.22), (1.0, 0.15), (4.0, 0.002)
"""The shape, and the usual risk in the first horizon."""


@dataclass(frozen=True)
class Study:
    log: pd.DataFrame
    patients: pd.DataFrame
    shape: float
    first: np.ndarray

    @property
    def modalities(self):
        return {"patients": self.patients}

    def risk(self, since_entry):
        """Return each patient's true risk within the horizon, if it has had no event so far."""
        start = since_entry / HORIZON
        return -np.expm1(-self.first * ((start + 1) ** self.shape - start**self.shape))

    def at(self, time):
        return self.log[["unique_id"]].assign(ds=time)


def study(hazard, count=2000, watched=(200, 500), members=4, seed=0):
    """Return patients with a `load` and a rare `severe` state, each censored at a time within `watched`."""
    (shape, usual), random = hazard, np.random.default_rng(seed)
    load, severe = random.normal(size=count), random.random(count) < 0.1
    first = -np.log1p(-usual) * np.exp(0.6 * load + 1.5 * severe - 0.35)
    life = HORIZON * (random.exponential(size=count) / first) ** (1 / shape)
    end, ids = random.uniform(*watched, count), np.arange(count)
    log = pd.DataFrame({"unique_id": ids, "ds": np.minimum(life, end), "y": 1 * (life <= end)})
    patients = pd.DataFrame({"unique_id": ids, "load": load, "severe": 1 * severe})
    return Study(log.assign(member=[f"m{k}" for k in ids % members]), patients, shape, first)
