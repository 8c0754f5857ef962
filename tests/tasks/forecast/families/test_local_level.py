from __future__ import annotations

import numpy as np
import pytest
from support.forecast.single_series import HOURS, daily, hourly

from ledgerfed.data.datasets.transit import TRANSIT_BASIS, load_transit
from ledgerfed.data.regression import design
from ledgerfed.data.series import align, split, standardisation
from ledgerfed.errors import FitError
from ledgerfed.tasks.forecast.families.state_space import stretch
from ledgerfed.tasks.forecast.families.structural import Components, FittedStructural, LocalLevel
from ledgerfed.tasks.forecast.families.structural_likelihood import contrasts


def level(n: int, step: float, noise: float = 1.0, seed: int = 0) -> np.ndarray:
    rng = np.random.default_rng(seed)
    return np.cumsum(step * rng.normal(size=n)) + noise * rng.normal(size=n)


def test_a_variance_that_is_not_there_is_zero() -> None:
    see_saw = np.resize([1.0, -1.0], 50) + level(50, 0.0, 0.01)
    assert LocalLevel().fit(hourly(see_saw)).variances[1] == 0.0
    smooth = np.cumsum(np.cumsum(level(50, 0.0)))
    noise, steps = LocalLevel().fit(hourly(smooth)).variances
    assert noise == 0.0
    assert steps == pytest.approx(np.mean(np.diff(smooth) ** 2), rel=1e-4)


def test_the_fit_turns_with_the_unit_and_ignores_the_origin() -> None:
    y = level(200, 0.3)
    one, other = (LocalLevel().fit(hourly(values)).variances for values in (y, 10 * y + 5))
    np.testing.assert_allclose(other, np.multiply(one, 100), rtol=1e-4)


def test_episodes_share_variances_but_not_levels() -> None:
    first, gap, second = level(80, 0.3, seed=1), np.full(10, np.nan), level(50, 0.3, seed=2)
    together, moved, alone = (
        LocalLevel().fit(hourly(np.concatenate(parts))).variances
        for parts in ((first, gap, second), (first, gap, second + 10), (first,))
    )
    np.testing.assert_allclose(together, moved, atol=1e-5)
    assert together[1] != pytest.approx(alone[1], rel=1e-3)


def test_a_weekly_pattern_brings_a_seasonal_and_days_without_one_none() -> None:
    y = level(80, 0.3) + np.resize([3.0, 0, 0, 0, 0, -2, -2], 80)
    weekly = LocalLevel().fit(daily(y, (1, 7)))
    plain = LocalLevel().fit(daily(level(80, 0.3), (1, 7)))
    assert (weekly.components.season, len(weekly.variances)) == (7, 3)
    assert (plain.components.season, len(plain.variances)) == (0, 2)
    assert weekly.variances[0] == pytest.approx(plain.variances[0], rel=0.15)


def test_a_seasonal_that_stands_still_is_no_failed_fit() -> None:
    panel = next(panel for panel in load_transit() if panel.name == "Montrose")
    aligned = align(panel.head(len(panel) - 6 * 180))
    train = split(aligned).train
    rows = design(aligned, TRANSIT_BASIS, standardisation(aligned, train)).within(train)
    noise, steps, season = LocalLevel().fit(rows).variances
    np.testing.assert_allclose([noise, steps, season], [0.0709, 0.0171, 0.0], atol=1e-4)


def test_a_stay_of_32_hours_is_enough_for_a_level_and_one_of_seven_is_not() -> None:
    assert len(LocalLevel().fit(hourly(level(HOURS, 0.4))).variances) == 2
    with pytest.raises(FitError, match="'local_level' needs 8 values, got 7; train on more"):
        LocalLevel().fit(hourly(level(7, 0.4)))
    weekly = level(27, 0.4) + np.resize([9.0, 0, 0, 0, 0, -9, -9], 27)
    assert LocalLevel().fit(daily(weekly, (1, 7))).components.season == 0


@pytest.mark.parametrize("trend", [False, True])
@pytest.mark.parametrize("season", [0, 7])
def test_likelihood_and_predictions_are_those_of_statsmodels_with_gaps_too(trend: bool, season: int) -> None:
    y = level(300, 0.3)
    y[[20, 21, 27, 100, *range(150, 175)]] = np.nan
    components, rows = Components(trend, season), daily(y, (1, 7))
    variances = np.array([0.8, 0.2, *[0.05] * trend, *[0.1] * (season > 0)])
    models = components.models(stretch(rows))
    theirs = [model.filter(variances) for model in models]
    counted = [np.cumsum(~np.isnan(model.endog[:, 0])) > 8 for model in models]
    expected = sum(found.llf_obs[late].sum() for found, late in zip(theirs, counted, strict=True))
    assert contrasts(stretch(rows), trend, season, 8).loglike(variances) == pytest.approx(expected, abs=1e-6)
    ours = FittedStructural(components, tuple(variances)).one_step(rows)
    np.testing.assert_allclose(ours[:150], theirs[0].forecasts[0, :150], atol=1e-6)
