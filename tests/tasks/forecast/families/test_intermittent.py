from __future__ import annotations

import numpy as np
import pytest

from ledgerfed.tasks.forecast.families.intermittent import Intermittent
from tests.tasks.forecast.families.generated import DAILY, design_of, forecast, rmse, standardised_forecast


def _demand(chances: np.ndarray, seed: int = 0) -> np.ndarray:
    """Demands of 4 on average, each row with its chance."""
    rng = np.random.default_rng(seed)
    return (rng.random(len(chances)) < chances) * (1.0 + rng.poisson(3, len(chances)))


def test_it_forecasts_the_mean_demand_a_row() -> None:
    found = standardised_forecast(Intermittent(), _demand(np.full(600, 0.25)), DAILY, 5)
    np.testing.assert_allclose(found, 1.0, rtol=0.2)


def test_the_forecast_falls_towards_zero_once_demand_has_ended() -> None:
    found = standardised_forecast(Intermittent(), _demand(np.repeat([0.5, 0.0], [150, 60])), DAILY, 1)
    assert 0 <= found[0] < 0.2


def test_zero_is_the_least_value_whatever_the_unit() -> None:
    values = _demand(np.full(100, 0.3))
    np.testing.assert_allclose(
        forecast(Intermittent(), values / 2 - 3, DAILY, 3), forecast(Intermittent(), values, DAILY, 3) / 2 - 3
    )


@pytest.mark.parametrize(("chance", "suits"), [(0.05, True), (0.6, True), (0.9, False), (1.0, False)])
def test_it_is_tried_only_on_series_with_many_zeros(chance: float, suits: bool) -> None:
    assert np.isfinite(Intermittent().work(design_of(_demand(np.full(200, chance)) - 1))) == suits


@pytest.mark.slow
def test_it_is_as_accurate_as_statsforecasts_adida() -> None:
    from statsforecast.models import ADIDA

    ours, theirs = [], []
    for seed in range(40):
        past, truth = np.split(_demand(np.linspace(0.3, 0.1 + seed / 100, 150), seed), [-28])
        ours.append(rmse(standardised_forecast(Intermittent(), past, DAILY, 28), truth))
        theirs.append(rmse(ADIDA().forecast(past, 28)["mean"], truth))
    assert np.mean(ours) <= np.mean(theirs)
