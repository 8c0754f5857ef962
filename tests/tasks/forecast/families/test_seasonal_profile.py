from __future__ import annotations

import numpy as np
import pytest

from ledgerfed.data.series.frequency import HOUR, Frequency, Rule
from ledgerfed.tasks.forecast.families.seasonal_profile import SeasonalProfile
from tests.tasks.forecast.families.generated import (
    DAILY,
    design_of,
    footfall,
    forecast,
    rmse,
    standardised_forecast,
)

HOURLY = Frequency(HOUR)


@pytest.mark.parametrize("holiday", [None, 0, 4], ids=["usual", "monday off", "friday off"])
def test_it_beats_the_median_of_four_weeks_without_a_bias(holiday: int | None) -> None:
    ratios, biases = [], []
    for seed in range(4):
        past, truth = np.split(footfall(9, seed), [-168])
        if holiday is not None:
            past[-168:].reshape(7, 24)[holiday] *= 0.2
        found = standardised_forecast(SeasonalProfile(), past, HOURLY, 168)
        ratios.append(rmse(found, truth) / rmse(np.median(past.reshape(-1, 168)[-4:], axis=0), truth))
        biases.append(found.sum() / truth.sum() - 1)
    assert np.mean(ratios) < 0.97
    assert abs(np.mean(biases)) < 0.02


def test_the_day_after_a_holiday_is_a_usual_one() -> None:
    past, truth = np.split(footfall(9, 0)[: 8 * 168 + 48], [-24])
    past[-24:] *= 0.2
    found = standardised_forecast(SeasonalProfile(), past, HOURLY, 24)
    assert found.sum() == pytest.approx(truth.sum(), rel=0.1)


def test_it_follows_a_level_that_has_moved() -> None:
    values = footfall(9, 0)
    values[-168 - 10 * 24 :] *= 1.5
    found = standardised_forecast(SeasonalProfile(), values[:-168], HOURLY, 168)
    assert found.sum() == pytest.approx(values[-168:].sum(), rel=0.1)


def test_working_days_are_pooled_with_each_other_but_not_with_the_weekend() -> None:
    fitted = SeasonalProfile().fit(design_of(footfall(8, 0), HOURLY))
    monday = fitted.profile.likeness[0]
    assert max(monday[1:3]) < 0.01
    assert sum(monday[3:]) > 1


def test_noisy_five_minute_rows_are_pooled_with_their_neighbours() -> None:
    fitted = SeasonalProfile().fit(design_of(footfall(3, 0, 288), Frequency(300)))
    assert fitted.described()["season"] == 2_016
    assert fitted.described()["rows_pooled"] > 1


def test_one_odd_day_does_not_return_a_week_later() -> None:
    week = np.array([1, 1, 1, 1, 1, -1, -2.0])
    values = np.tile(week, 12) + np.random.default_rng(0).normal(0, 0.05, 84)
    values[-5] = -3
    np.testing.assert_allclose(forecast(SeasonalProfile(), values, DAILY, 7), week, atol=0.1)


def test_within_the_fitted_rows_too_no_forecast_knows_a_later_value() -> None:
    values = footfall(5, 0)
    fitted = SeasonalProfile().fit(design_of(values, HOURLY))
    changed = np.concatenate([values[:500], values[500:] + 99])
    before, after = (fitted.paths(design_of(each, HOURLY), 200) for each in (values, changed))
    earlier = np.arange(len(values)) - np.arange(1, 201)[:, None] < 500
    np.testing.assert_array_equal(after[earlier], before[earlier])


def test_it_is_tried_only_on_rows_that_repeat_by_day_or_week() -> None:
    values = footfall(1, 0)
    assert SeasonalProfile().work(design_of(values, HOURLY)) < 20
    assert SeasonalProfile().work(design_of(values[:60], HOURLY)) == np.inf
    assert SeasonalProfile().work(design_of(values, Frequency(1, Rule.MONTHS))) == np.inf
