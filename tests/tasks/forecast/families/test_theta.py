from __future__ import annotations

import numpy as np
import pytest

from ledgerfed.data.series.frequency import Frequency, Rule
from ledgerfed.tasks.forecast.families.theta import Theta
from tests.tasks.forecast.families.generated import design_of, forecast, rmse, standardised_forecast

MONTHLY = Frequency(1, Rule.MONTHS)
MONTHS = np.arange(120)
WAVE = np.sin(2 * np.pi * MONTHS / 12)


def test_a_steady_trend_goes_on() -> None:
    values = 0.1 * MONTHS + np.random.default_rng(0).normal(0, 0.2, 120)
    np.testing.assert_allclose(forecast(Theta(), values[:108], MONTHLY, 12), 0.1 * MONTHS[108:], atol=0.25)


def test_only_a_series_that_passes_the_test_is_seasonally_adjusted() -> None:
    noise = np.random.default_rng(0).normal(0, 0.4, 120)
    assert Theta().fit(design_of(noise, MONTHLY)).described()["season"] == 1
    assert Theta().fit(design_of(noise + WAVE, MONTHLY)).described()["season"] == 12


@pytest.mark.parametrize("multiplicative", [False, True])
def test_the_season_grows_with_the_level_only_if_it_did_so_far(multiplicative: bool) -> None:
    level = 100.0 + 3 * MONTHS
    truth = level + 0.3 * WAVE * (level if multiplicative else 250)
    values = (truth + np.random.default_rng(1).normal(0, 2, 120))[:108]
    assert rmse(standardised_forecast(Theta(), values, MONTHLY, 12), truth[108:]) < 5


@pytest.mark.slow
def test_it_is_as_accurate_as_statsforecasts_theta_on_a_season_that_drifts() -> None:
    from statsforecast.models import AutoTheta

    rng, ratios = np.random.default_rng(2), []
    for _ in range(20):
        season = 0.2 * WAVE + np.cumsum(rng.normal(0, 0.02, (10, 12)), axis=0).ravel()
        values = (200 + np.cumsum(rng.normal(1, 3, 120))) * (1 + season) * rng.normal(1, 0.03, 120)
        ours = standardised_forecast(Theta(), values[:102], MONTHLY, 18)
        theirs = AutoTheta(12).forecast(values[:102], 18)["mean"]
        ratios.append(rmse(ours, values[102:]) / rmse(theirs, values[102:]))
    assert np.exp(np.log(ratios).mean()) < 1.03
