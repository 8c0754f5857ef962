"""The studies of quantisation and stability keep their promises on a small sample."""

from __future__ import annotations

from dataclasses import replace

import pytest

from experiments.exchange import quantisation, stability
from experiments.exchange.quantisation import cost


@pytest.mark.integration
@pytest.mark.slow
def test_integers_cost_a_thousandth_of_the_error_at_most_and_more_bits_cost_less() -> None:
    for basis in quantisation.BASES:
        stations = quantisation._stations(basis, 60, 0)
        costs = {bits: cost(stations, bits) for bits in quantisation.BITS}
        assert all(abs(value) <= 0.001 for found in costs.values() for value in found.values())
        assert abs(costs[16]["global"]) < 0.0001


def test_contraction_keeps_long_forecasts_from_exploding() -> None:
    setting = replace(stability.SETTINGS[0], nodes=1)
    exploded, found = stability.study(setting, 60)
    assert exploded
    assert found["contracted"][1] < found["as solved"][1]
    assert found["contracted"][0][-1] < found["as solved"][0][-1]
