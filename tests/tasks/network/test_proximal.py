"""`TorchClient` adds FedProx's term to the loss that it descends on."""

from __future__ import annotations

import numpy as np
import pytest

import ledgerfed as lf

pytestmark = [pytest.mark.torch, pytest.mark.slow]


@pytest.mark.parametrize("mu", [0.0, 2.0, 6.0])
def test_training_ends_at_the_minimum_of_the_loss_and_the_proximal_term(mu):
    import torch

    # The loss is (w - 3)^2, and with mu / 2 * (w - 1)^2 it is least at (6 + mu) / (2 + mu).
    data, module = (torch.ones(4, 1), torch.full((4,), 3.0)), torch.nn.Linear(1, 1, bias=False)
    client = lf.TorchClient(module, data, optimizer=torch.optim.SGD, learning_rate=0.1, epochs=80)
    (weight,), _, metrics = client.fit([np.ones((1, 1), np.float32)], {"proximal_mu": mu})
    best = (6 + mu) / (2 + mu)
    assert weight.item() == pytest.approx(best, abs=1e-4)
    assert metrics["loss"] == pytest.approx((best - 3) ** 2, abs=1e-4)
