"""Sites that train a network on a real set through `lf.TorchClient`, with its default optimizer, Adam."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import torch
from network_accuracy_clients import Array, Parameters, Rows
from network_faults_sites import Layout, Table, split_by_site
from torch import nn

import ledgerfed as lf


@dataclass(frozen=True, slots=True)
class TorchSet:
    """How to `read` a set, and the `network` and learning `rate` that suit it."""

    read: Callable[[Path], Table]
    network: Callable[[], nn.Module]
    rate: float

    def layout(self, directory: Path, seed: int) -> Layout:
        """Return the sites from the largest down."""

        def client(index: int, rows: Rows, rate: float) -> lf.TorchClient:
            validation, training = ((part.x, part.y) for part in rows.hold_out())
            torch.manual_seed(seed)
            return lf.TorchClient(self.network(), training, validation, learning_rate=rate, seed=seed)

        sites, test = split_by_site(self.read(directory), seed)
        judge = client(0, test, self.rate)

        def predict(parameters: Parameters, x: Array) -> Array:
            judge.set_parameters(parameters)
            with torch.no_grad():
                return judge.module.eval()(torch.from_numpy(x)).numpy()

        return Layout(sites, test, client, self.rate, predict)
