"""The shares that added models have in a forecast and in its prediction intervals."""

import numpy as np
import pytest

from ledgerfed.forecasting import ensemble
from ledgerfed.forecasting.ensemble import Ensemble, Model, add
from ledgerfed.forecasting.result import ModelForecast


def rows(value):
    return np.full(2, float(value))


BUILT_IN = Ensemble(rows(10), rows(4), {80: (rows(8), rows(12))})
WITH_INTERVALS = ModelForecast(rows(20), {80: (rows(14), rows(26))})


def first_row(found):
    return [values[0] for values in (found.mean, found.alone, *found.bands[80])]


def test_a_model_with_intervals_makes_half_of_the_forecast_and_of_each_end():
    assert first_row(add(BUILT_IN, Model.PRETRAINED, WITH_INTERVALS)) == [15, 12, 11, 19]


def test_a_second_model_makes_a_third_and_without_intervals_keeps_their_width():
    found = add(add(BUILT_IN, Model.PRETRAINED, WITH_INTERVALS), Model.OWN, ModelForecast(rows(30)))
    assert first_row(found) == pytest.approx([20, 18, 16, 24])


def test_the_table_of_weights_sets_the_share(monkeypatch):
    monkeypatch.setitem(ensemble.ADDED_WEIGHTS, Model.PRETRAINED, 3.0)
    assert first_row(add(BUILT_IN, Model.PRETRAINED, WITH_INTERVALS)) == [17.5, 16, 12.5, 22.5]
