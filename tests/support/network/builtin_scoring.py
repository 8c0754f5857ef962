"""What both built-in Transformer clients must return beside their loss."""

import pytest


def require_scoring_metrics(client):
    config = {"server_round": 1}
    weights, examples, _ = client.fit(client.get_parameters(config), config)
    assert client.num_examples == examples
    loss, held_out, metrics = client.evaluate(weights, config)
    assert metrics == {}
    refitted = client.evaluate(weights, config | {"scoring": True})[2]["refitted_loss"]
    moved = [
        array + 3 * (name == "head.bias") for name, array in zip(client.parameter_names, weights, strict=True)
    ]
    shifted, _, metrics = client.evaluate(moved, config | {"scoring": True})
    assert 0 < refitted < min(loss, shifted)
    assert shifted != pytest.approx(loss, rel=0.01)
    assert refitted < metrics["null_loss"]
    assert metrics["agreement"] > 0
    assert metrics["refitted_loss"] == pytest.approx(refitted, rel=1e-4)
    _, rows, metrics = client.evaluate(weights, config | {"cross_site": True})
    assert rows == min(500, examples + held_out)
    assert metrics["agreement"] > 0.2
