"""Whichever features of forecasts meet, every member gets a finite forecast, and drivers lower errors."""

import pytest
from support.forecast.crossed_features import draw, require_right, simulated

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")

FOUND = {
    "hours with a modality": {"freq": "h", "driver": "modality", "rows": 700, "lacking": 1},
    "months with a column that is known ahead": {"freq": "MS", "driver": "known ahead", "end": "2025-08-01"},
    "days in UTC with a modality": {"freq": "D", "driver": "modality", "zone": "UTC", "rows": 120},
}


@pytest.mark.parametrize("fixed", FOUND.values(), ids=FOUND)
def test_features_that_once_failed_together(fixed):
    drawn = draw(0, members=3, later=0, **fixed)
    require_right(drawn, simulated(drawn))


@pytest.mark.parametrize(
    "seed",
    [pytest.param(seed, marks=pytest.mark.ci if seed < 12 else pytest.mark.slow) for seed in range(100)],
)
def test_any_draw(seed):
    drawn = draw(seed)
    require_right(drawn, simulated(drawn))
