"""Rolling-origin validation selects and weighs a member's families, and these make its forecast."""

from dataclasses import dataclass

import numpy as np
import pytest

from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import ONE_SECOND
from ledgerfed.data.series.frequency import DAY, HOUR
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.model import selection
from ledgerfed.tasks.forecast.model.forecaster import trained
from ledgerfed.tasks.forecast.model.predict import forecast_all
from ledgerfed.tasks.forecast.model.training.local import prepare_and_fit, until
from ledgerfed.tasks.forecast.model.unusual_days import with_usual_days
from ledgerfed.tasks.forecast.model.validation import unseen_errors, weights


def series(values, period=DAY):
    times = np.datetime64("2024-01-01", "s") + period * np.arange(len(values)) * ONE_SECOND
    return Panel("a", period, times, np.asarray(values, float), "y", "")


def genesis(panel):
    basis = shared_columns("y", "", panel.period, len(panel))
    return basis, configuration("test", basis, 4).genesis_model()


def forecast(panel, steps, family="auto"):
    return forecast_all([panel], *genesis(panel), steps, family=family)


def moving_average(rng, rows):
    noise = rng.normal(size=rows + 2)
    return 20 + noise[2:] + 0.8 * noise[1:-1] + 0.5 * noise[:-2]


def local_level(rng, rows):
    return 100 + np.cumsum(0.5 * rng.normal(size=rows)) + rng.normal(size=rows)


def markov_switching(rng, rows):
    return 20 + 4 * (np.cumsum(rng.random(rows) < 0.05) % 2) + rng.normal(size=rows)


def intermittent(rng, rows):
    return (rng.random(rows) < 0.2) * (1 + rng.poisson(3, rows))


TRUE = {
    "ma": moving_average,
    "local_level": local_level,
    "markov_switching": markov_switching,
    "intermittent": intermittent,
}


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seeds", [1, pytest.param(8, marks=pytest.mark.slow)])
@pytest.mark.parametrize("family", TRUE)
def test_a_member_forecasts_within_five_per_cent_of_its_true_family_fitted_by_itself(family, seeds):
    squares = dict.fromkeys(("auto", family), 0.0)
    for seed in range(seeds):
        panel = series(TRUE[family](np.random.default_rng(seed), 700))
        basis, model = genesis(panel)
        for name in squares:
            found, _ = trained(panel, basis, 300, model, name).forecasts(4)
            assert not found.notes
            squares[name] += np.nanmean(unseen_errors(found.paths, panel.target, 400) ** 2, axis=1)
    assert np.sqrt(squares["auto"] / squares[family]).max() < 1.05


@pytest.mark.slow
@pytest.mark.parametrize(("truth", "chosen"), [("ma", "arima"), ("intermittent", "intermittent")])
def test_the_heaviest_family_is_marked_and_makes_the_update(truth, chosen):
    panel = series(TRUE[truth](np.random.default_rng(1), 400))
    parts = forecast(panel, 2).found[0].parts
    assert [part.name for part in parts if part.chosen] == [chosen] == [parts[0].name]
    assert sum(part.weight for part in parts) == pytest.approx(1)
    prepared, _ = prepare_and_fit(until(panel, 2), genesis(panel)[0], 2)
    assert selection.fit_chosen(prepared, None, 2).family.name == chosen


def test_a_named_family_makes_the_whole_local_forecast():
    panel = series(local_level(np.random.default_rng(0), 100))
    theta, ar = (forecast(panel, 5, name).found[0] for name in ("theta", "ar"))
    assert [(part.name, part.weight) for part in theta.parts] == [("theta", 1.0)]
    assert not np.allclose(theta.mean, ar.mean)


def test_a_named_family_that_does_not_fit_gives_way_with_a_note():
    panel = series(local_level(np.random.default_rng(0), 15))
    found = forecast(panel, 3, "markov_switching")
    assert any("'markov_switching' does not fit" in note for note in found.notes)
    np.testing.assert_array_equal(found.found[0].mean, forecast(panel, 3).found[0].mean)


@dataclass(frozen=True)
class Broken:
    error: Exception
    cost: float = 1.0
    name = "broken"
    exchange_weight = 0.0

    def work(self, _design):
        return self.cost

    def fit(self, _design):
        raise self.error


@pytest.mark.parametrize(
    ("family", "noted"),
    [
        (Broken(KeyError("x")), True),
        (Broken(FitError("too few")), False),
        (Broken(KeyError("x"), 1e4), False),
    ],
)
def test_a_family_that_breaks_is_named_and_one_beyond_the_budget_is_not_tried(monkeypatch, family, noted):
    monkeypatch.setattr(selection, "_selectable", lambda: (family,))
    found = forecast(series(local_level(np.random.default_rng(0), 100)), 3)
    assert any("'broken', which failed (KeyError: 'x')" in note for note in found.notes) == noted
    assert [part.name for part in found.found[0].parts] == ["ar"]


def test_few_errors_leave_the_models_averaged_and_many_decide():
    noise = np.random.default_rng(0).normal(size=(1, 600))
    few, many = (weights([noise[:, :n], 1.1 * noise[:, :n]], [1, 1])[0, 0] for n in (6, 600))
    assert 0.5 < few < 0.6
    assert many == 1


def test_each_horizon_has_its_own_weights():
    noise = np.random.default_rng(0).normal(size=(24, 300))
    found = weights([noise * np.linspace(0.5, 2, 24)[:, None], noise], [1, 1])
    assert found[0, 0] > 0.9
    assert found[0, -1] < 0.1


def offices(rng, weeks):
    hour = np.arange(168 * weeks)
    usual = 20 + 300 * np.exp(-(((hour % 24 - 13) / 4) ** 2)) * np.where(hour // 24 % 7 < 5, 1, 0.2)
    return usual, usual * (1 + 0.05 * rng.normal(size=len(hour)))


@pytest.mark.slow_after_first
@pytest.mark.parametrize("days_ago", [1, 3])
def test_a_holiday_is_not_repeated_in_the_week_after_it(days_ago):
    usual, values = offices(np.random.default_rng(0), 8)
    known = 168 * 6 + 24 * 4
    holiday = slice(known - 24 * days_ago, known - 24 * days_ago + 24)
    values[holiday] = values[24 * 6 : 24 * 7]
    found, truth = forecast(series(values[:known], HOUR), 168).found[0].mean, usual[known : known + 168]
    median = np.median(values[known - 4 * 168 : known].reshape(4, 168), axis=0)
    assert np.linalg.norm(found - truth) < np.linalg.norm(median - truth)
    assert found.sum() == pytest.approx(truth.sum(), rel=0.02)


def test_a_level_that_has_moved_is_no_holiday():
    usual, values = offices(np.random.default_rng(0), 8)
    known = 168 * 7 + 24 * 3
    values[known - 24 * 3 :] += 200
    found = forecast(series(values[:known], HOUR), 12).found[0].mean
    assert np.mean(found - usual[known : known + 12]) > 150


def test_a_noisy_series_in_logarithms_is_forecast_by_its_mean():
    values = 100 * np.random.default_rng(0).lognormal(0, 0.6, 600)
    basis, model = genesis(series(values))
    found, _ = trained(series(values), basis, 300, model).forecasts(1)
    assert np.median(values) < 0.88 * values.mean()
    assert found.paths[0, 300:].mean() == pytest.approx(values[300:].mean(), rel=0.05)


def test_the_interval_of_intermittent_demand_begins_at_zero_and_holds_its_share():
    rng = np.random.default_rng(0)
    values = (rng.random(2400) < 0.5) * rng.gamma(2, 5, 2400)
    panel = series(values[:400])
    (found,) = forecast_all([panel], *genesis(panel), 3, [80]).found
    lower, upper = found.bands[80]
    assert not lower.any()
    assert np.mean(values[400:, None] <= upper) == pytest.approx(0.8, abs=0.06)


def test_an_autoregression_of_skewed_values_is_not_too_low():
    panel = series(intermittent(np.random.default_rng(0), 600))
    basis, model = genesis(panel)
    found, _ = trained(panel, basis, 3, model, "ar").forecasts(3)
    assert np.nanmean(found.paths[2]) == pytest.approx(panel.target.mean(), rel=0.1)


def test_a_level_that_wanders_has_no_unusual_days():
    hour = np.arange(1008)
    for seed in range(50, 60):
        rng = np.random.default_rng(seed)
        values = 100 + 10 * np.sin(2 * np.pi * hour / 24) + np.cumsum(rng.normal(0, 0.5, 1008))
        values += rng.normal(0, 2, 1008)
        np.testing.assert_array_equal(with_usual_days(series(values, HOUR), 1008, hour < 0), values)
