"""Clients in numpy whose losses and calls show how the training loop goes."""

import json
import os
from pathlib import Path

import numpy as np

from support.network.networks import TinyClient


class Overshooting(TinyClient):
    """Each `fit` raises the mean of the biases by one, and the loss is lowest where that is `best`.

    `fits` has each call's config; with a `log`, a line of that file has it too, and the process's id.
    """

    def __init__(self, seed=0, best=2, fails_in=(), log=None):
        super().__init__(seed)
        self.best, self.fails_in, self.log, self.fits = best, fails_in, log, []

    def fit(self, parameters, config):
        self.fits.append(config)
        if self.log is not None:
            with Path(self.log).open("a") as file:
                file.write(json.dumps({**config, "pid": os.getpid()}) + "\n")
        if len(self.fits) in self.fails_in:
            raise OSError("no data")
        weights, bias = self.trained(parameters, self.y)
        return [weights, bias + 1], len(self.y), {}

    def evaluate(self, parameters, config):
        return 10 + abs(float(parameters[1].mean()) - self.best), len(self.y), {}


def schedule(number):
    return {"lr": np.float32(1) / number, "number": number}
