"""What every family that reads only the target must do, on generated series."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from ledgerfed.data.datasets.transit import TRANSIT_BASIS
from ledgerfed.data.series import Panel, Split
from ledgerfed.data.series.frequency import DAY, HOUR, WEEK, Frequency, Rule
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.families.family import Forecasting, Selectable
from ledgerfed.tasks.forecast.families.univariate import MOST_ORIGINS
from ledgerfed.tasks.forecast.model.training.local import fit_local, prepare
from tests.tasks.forecast.families.generated import design_of, forecast

pytestmark = pytest.mark.filterwarnings("error::RuntimeWarning")
each_family = pytest.mark.parametrize("name", ["theta", "mstl", "seasonal_profile", "intermittent"])


def _wave(rows: int, cycle: int) -> np.ndarray:
    t = np.arange(rows)
    noise = np.random.default_rng(rows).normal(0, 0.2, rows)
    return np.sin(2 * np.pi * t / cycle) - (t // cycle % 7 > 4) + noise


def _without(values: np.ndarray, rows: np.ndarray | slice) -> np.ndarray:
    values[rows] = np.nan
    return values


CASES = {
    "hours": (Frequency(HOUR), _wave(700, 24)),
    "five minutes": (Frequency(300), _wave(1_000, 288)),
    "closed hours": (Frequency(HOUR), _without(_wave(600, 24), np.arange(600) % 24 > 14)),
    "closed days of hours": (Frequency(HOUR), _without(_wave(700, 24), np.arange(700) // 24 % 7 == 2)),
    "closed days": (Frequency(DAY), _without(_wave(120, 7), np.arange(120) % 7 > 4)),
    "late start": (Frequency(DAY), _without(_wave(120, 7), slice(70))),
    "long gap": (Frequency(DAY), _without(_wave(200, 7), slice(30, 148))),
    "every other row": (Frequency(DAY), _without(_wave(80, 7), slice(1, None, 2))),
    "business days": (Frequency(1, Rule.BUSINESS_DAYS), _wave(60, 5)),
    "weeks": (Frequency(WEEK), _wave(60, 52)),
    "two years of months": (Frequency(1, Rule.MONTHS), _wave(32, 12)),
    "eight years": (Frequency(12, Rule.MONTHS), _wave(8, 30)),
    "constant start": (Frequency(HOUR), np.concatenate([np.zeros(400), _wave(100, 24)])),
    "many zeros": (Frequency(DAY), np.maximum(_wave(150, 7), 0.5)),
}
each_case = pytest.mark.parametrize("case", CASES)


@each_family
def test_it_is_registered_as_a_univariate_family_that_sends_predictions(name: str) -> None:
    family = load_family(name)
    assert isinstance(family, Selectable)
    assert (family.name, family.exchange_weight, family.univariate) == (name, 0.0, True)
    fitted = family.fit(design_of(_wave(60, 7)))
    assert isinstance(fitted, Forecasting)
    assert fitted.family == name
    assert fitted.parameters == tuple(fitted.described().values())
    assert np.isfinite(fitted.parameters).all()


@each_family
@each_case
def test_every_row_ahead_gets_a_forecast_of_the_size_of_the_values(name: str, case: str) -> None:
    frequency, values = CASES[case]
    assert (np.abs(forecast(load_family(name), values, frequency, 2 * frequency.season + 3)) < 4).all()


@pytest.mark.slow_after_first
@each_family
@each_case
def test_changing_later_values_never_changes_an_earlier_forecast(name: str, case: str) -> None:
    frequency, values = CASES[case]
    stop, steps = len(values) * 3 // 4, max(frequency.cycles, default=1) % 2_000 + 3
    fitted = load_family(name).fit(design_of(values[:stop], frequency))
    before = fitted.paths(design_of(values, frequency), steps)
    origins = np.arange(len(values)) - np.arange(1, steps + 1)[:, None]
    for cut in (stop, (stop + len(values)) // 2):
        changed = np.concatenate([values[:cut], np.full(len(values) - cut, 9.0)])
        after = fitted.paths(design_of(changed, frequency), steps)
        np.testing.assert_array_equal(after[origins < cut], before[origins < cut])
    shorter = fitted.paths(design_of(values[:stop], frequency), steps)
    np.testing.assert_allclose(shorter, before[:, :stop], atol=1e-12)


@pytest.mark.slow_after_first
@each_family
@each_case
def test_one_step_is_finite_everywhere_and_the_first_of_the_paths(name: str, case: str) -> None:
    frequency, values = CASES[case]
    rows = design_of(values, frequency)
    fitted = load_family(name).fit(rows)
    predictions, first = fitted.one_step(rows), fitted.paths(rows, 2)[0]
    assert np.isfinite(predictions).all()
    assert np.isfinite(first[-1])
    np.testing.assert_allclose(predictions[~np.isnan(first)], first[~np.isnan(first)], atol=1e-12)
    assert fitted == load_family(name).fit(design_of(values.copy(), frequency))


@each_family
@pytest.mark.parametrize("frequency", [Frequency(HOUR), Frequency(DAY)])
def test_errors_on_fitted_white_noise_are_not_smaller_than_the_noise(name: str, frequency: Frequency) -> None:
    rows = design_of(np.random.default_rng(3).normal(size=700), frequency)
    missed = (load_family(name).fit(rows).paths(rows, 30) - rows.y)[:, 300:]
    ratios = np.sqrt((missed**2).mean(axis=1)) / rows.y[300:].std()
    assert ratios.min() > 0.98
    assert ratios.max() < 1.15


@each_family
@pytest.mark.parametrize("frequency", [Frequency(HOUR), Frequency(DAY), Frequency(12, Rule.MONTHS)])
def test_a_constant_series_stays_constant(name: str, frequency: Frequency) -> None:
    np.testing.assert_allclose(forecast(load_family(name), np.full(400, 0.7), frequency, 30), 0.7, atol=1e-4)


@each_family
def test_too_few_rows_are_a_fit_error_and_infinite_work(name: str) -> None:
    rows = design_of(_wave(40, 7))
    rows = replace(rows, rows=np.arange(40) > 36)
    assert load_family(name).work(rows) == np.inf
    with pytest.raises(FitError, match=f"{name} needs 4 values, found 3; train on more rows"):
        load_family(name).fit(rows)


@each_family
def test_a_long_series_has_paths_from_its_newest_rows_and_one_step_from_all(name: str) -> None:
    rows = design_of(_wave(2 * MOST_ORIGINS, 7))
    fitted = load_family(name).fit(rows)
    paths = fitted.paths(rows, 1)[0]
    assert np.isnan(paths[: MOST_ORIGINS + 1]).all()
    assert np.isfinite(paths[MOST_ORIGINS + 1 :]).all()
    missed = (fitted.one_step(rows) - rows.y) ** 2
    assert missed[100:MOST_ORIGINS].mean() < 1.3 * missed[MOST_ORIGINS:].mean()


@each_family
def test_it_makes_an_update_on_the_shared_basis(name: str, clark_lake: Panel, windows: Split) -> None:
    prepared = prepare(clark_lake, windows, TRANSIT_BASIS)
    _, y = prepared.train.sample()
    predictions = fit_local(prepared, load_family(name)).predictions
    assert predictions.shape == y.shape
    assert 0.01 < np.mean((predictions - y) ** 2) < (1.2 if name == "intermittent" else 0.5)
