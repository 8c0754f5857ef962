"""Times a convolutional network's epochs and evaluations, for `network_cost.py --images`."""

from __future__ import annotations

import gzip
import time
from collections import Counter
from pathlib import Path

import numpy as np
import torch
from torch import nn

import ledgerfed as lf

IMAGES = 5000
"""Of each member, with those that it holds out."""


def lenet() -> nn.Module:
    torch.manual_seed(0)
    return nn.Sequential(
        *(nn.Conv2d(1, 6, 5), nn.ReLU(), nn.MaxPool2d(2), nn.Conv2d(6, 16, 5), nn.ReLU(), nn.MaxPool2d(2)),
        *(nn.Flatten(), nn.Linear(256, 120), nn.ReLU(), nn.Linear(120, 84), nn.ReLU(), nn.Linear(84, 10)),
    )


def timed_calls(folder: Path, members: int, rounds: int, held_out: int) -> dict[str, float]:
    """Return a member's mean CPU seconds in a round after the first, and its number of `evaluations`.

    The seconds are those of its `epoch`, of all calls of `evaluate`, and of one `plain` call without scoring,
    which a round of FedAvg makes too. With no images `held_out`, the clients have no `validation`.
    """
    sums: Counter[str] = Counter()
    has_warmed_up: list[bool] = []

    def timed(name, call, *arguments):
        began = time.process_time()
        result = call(*arguments)
        sums[name] += time.process_time() - began
        return result

    class Timed(lf.TorchClient):
        def fit(self, parameters, config):
            return timed("epoch", super().fit, parameters, config)

        def evaluate(self, parameters, config):
            sums["evaluations"] += 1
            return timed("evaluate", super().evaluate, parameters, config)

    def after_round(_, weights):
        for client in clients:
            timed("plain", lf.TorchClient.evaluate, client, weights, {})
        if not has_warmed_up:
            has_warmed_up.append(True)
            sums.clear()
        counted.update(sums)  # without the last model's own evaluation, which follows the rounds

    def read(name, header):
        content = gzip.decompress((folder / f"train-{name}-ubyte.gz").read_bytes())
        return np.frombuffer(content[header:], np.uint8)

    torch.set_num_threads(1)
    images, labels = read("images-idx3", 16).reshape(-1, 1, 28, 28), read("labels-idx1", 8).astype(np.int64)
    clients, counted = [], {}
    for first in range(0, members * IMAGES, IMAGES):
        x, y = images[first : first + IMAGES] / np.float32(255), labels[first : first + IMAGES]
        validation = (x[:held_out], y[:held_out]) if held_out else None
        clients.append(Timed(lenet(), (x[held_out:], y[held_out:]), validation))
    lf.simulate_network(clients, 1 + rounds, on_round=after_round)
    return {name: total / (members * rounds) for name, total in counted.items()}
