from __future__ import annotations

import numpy as np
import pytest

from ledgerfed.data.series.frequency import HOUR, WEEK, Frequency
from ledgerfed.tasks.forecast.families.mstl import MSTL
from tests.tasks.forecast.families.generated import (
    DAILY,
    design_of,
    footfall,
    forecast,
    rmse,
    standardised_forecast,
)

HOURLY = Frequency(HOUR)


def test_it_forecasts_the_day_and_the_week() -> None:
    rows = np.arange(7 * 168)
    truth = np.sin(2 * np.pi * rows / 24) - (rows // 24 % 7 > 4)
    values = (truth + np.random.default_rng(0).normal(0, 0.1, len(rows)))[:-168]
    assert rmse(forecast(MSTL(), values, HOURLY, 168), truth[-168:]) < 0.07


def test_a_cycle_that_the_rows_do_not_cover_twice_is_left_out() -> None:
    values = footfall(2, 0)
    assert MSTL().fit(design_of(values, HOURLY)).described()["season_2"] == 168
    assert "season_2" not in MSTL().fit(design_of(values[:-1], HOURLY)).described()


def test_a_frequency_without_a_cycle_is_not_worth_trying() -> None:
    assert MSTL().work(design_of(footfall(1, 0), Frequency(WEEK))) == np.inf
    assert MSTL().work(design_of(footfall(1, 0), HOURLY)) < 20


def test_a_trend_goes_on_and_fades() -> None:
    values = 0.1 * np.arange(100) + np.random.default_rng(0).normal(0, 0.05, 100)
    rises = np.diff(forecast(MSTL(), values, DAILY, 141)[::7])
    assert 0.5 < rises[0] < 0.75
    assert rises[-1] < rises[0] / 2


@pytest.mark.slow
def test_it_is_as_accurate_as_statsforecasts_mstl() -> None:
    from statsforecast import models

    ours, theirs = [], []
    for seed in range(3):
        past, truth = np.split(footfall(7, seed), [-168])
        ours.append(rmse(standardised_forecast(MSTL(), past, HOURLY, 168), truth))
        theirs.append(rmse(models.MSTL([24, 168]).forecast(past, 168)["mean"], truth))
    assert np.mean(ours) < 1.02 * np.mean(theirs)
