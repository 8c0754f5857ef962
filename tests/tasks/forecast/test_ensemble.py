"""The shares that added models have in a forecast and in its prediction intervals."""

import numpy as np
import pytest

from ledgerfed.tasks.forecast.model.ensemble import OWN, PRETRAINED, Ensemble, add, averaged
from ledgerfed.tasks.forecast.model.result import ModelForecast, Part


def rows(value):
    return np.full(2, float(value))


BUILT_IN = Ensemble(rows(10), rows(4), {80: (rows(8), rows(12))}, (Part("theta", 1.0, 1.0),))
WITH_INTERVALS = ModelForecast(rows(20), {80: (rows(14), rows(26))})


def first_row(found):
    return [values[0] for values in (found.mean, found.alone, *found.bands[80])]


def test_a_model_with_intervals_makes_half_of_the_forecast_and_of_each_end():
    assert first_row(add(BUILT_IN, PRETRAINED, WITH_INTERVALS)) == [15, 12, 11, 19]


def test_a_second_model_makes_a_third_and_without_intervals_keeps_their_width():
    found = add(add(BUILT_IN, PRETRAINED, WITH_INTERVALS), OWN, ModelForecast(rows(30)))
    assert first_row(found) == pytest.approx([20, 18, 16, 24])


def test_the_parts_of_a_forecast_add_up_to_one_with_added_models():
    found = add(add(BUILT_IN, PRETRAINED, WITH_INTERVALS), OWN, ModelForecast(rows(30)))
    assert {part.name: part.weight for part in found.parts} == pytest.approx(
        {"theta": 1 / 3, PRETRAINED: 1 / 3, OWN: 1 / 3}
    )


def test_where_a_model_makes_no_forecast_the_others_share_its_weight():
    paths = [np.array([[1.0, np.nan, np.nan]]), np.array([[5.0, 5.0, np.nan]])]
    found = averaged(paths, np.array([[0.75], [0.25]]), np.full(3, np.nan))
    np.testing.assert_allclose(found, [[2.0, 5.0, np.nan]])
