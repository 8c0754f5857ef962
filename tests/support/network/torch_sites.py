"""Sites of unlike sizes and event rates with a `TorchClient` each; one may have reversed its labels."""

from __future__ import annotations

import numpy as np

import ledgerfed as lf

FEATURES = 8
CLASSES = ("healthy", "ill")


def patients(seed, rows, event_rate=0.5):
    """Return inputs [rows, FEATURES] and labels; at equal rates, the best possible accuracy is 0.92."""
    rng = np.random.default_rng(seed)
    labels = (rng.random(rows) < event_rate).astype(np.int64)
    return (rng.normal(size=(rows, FEATURES)) + labels[:, None] - 0.5).astype(np.float32), labels


def site(seed, rows=300, is_reversed=False):
    import torch

    torch.manual_seed(0)
    layers = torch.nn.Linear(FEATURES, 32), torch.nn.ReLU(), torch.nn.Linear(32, len(CLASSES))
    inputs, labels = patients(seed, rows, event_rate=0.3 + 0.1 * seed)
    data = inputs, 1 - labels if is_reversed else labels
    return lf.TorchClient(torch.nn.Sequential(*layers), data, class_names=CLASSES)


def accuracy(parameters):
    """Return a model's accuracy on patients that no site has."""
    inputs, labels = patients(99, 2000)
    first, first_bias, second, second_bias = parameters
    logits = np.maximum(0, inputs @ first.T + first_bias) @ second.T + second_bias
    return float((logits.argmax(axis=1) == labels).mean())
