"""Whether a target is taken in logarithms, and what a member then gets, whatever its series holds."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.forecast.daily_series import daily
from support.forecast.seasonal_sales import takings

import ledgerfed as lf
from ledgerfed.data.datasets.industry import load_industry
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.log_transform import suits_logarithm
from ledgerfed.tasks.forecast.model.forecaster import trained
from ledgerfed.tasks.forecast.model.one_series import forecast
from ledgerfed.tasks.forecast.simulation.rounds import play
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan

DAYS = 300
LEVELS = (80, 95)
OWN = shared_columns("y", "", DAY, DAYS)
LOGARITHM = shared_columns("y", "", DAY, DAYS, logarithm=True)
GENESIS = configuration("test", LOGARITHM, 4).genesis_model()


@pytest.fixture(scope="module")
def shops():
    return read_series(takings(), 0).panels


def changed(panel, values):
    """Return the panel with other values on some rows, by row."""
    target = panel.target.copy()
    target[list(values)] = list(values.values())
    return replace(panel, target=target)


def _paths(member, steps):
    """Return a member's forecasts with the shared model, in the target's unit."""
    return member.in_unit(member.standard_paths(steps)[0])


def test_takings_that_swing_with_their_level_are_taken_in_logarithms(shops):
    assert suits_logarithm(shops)
    assert not suits_logarithm(read_series(daily(), 0).panels)


def test_riders_and_machines_stay_in_their_own_unit():
    assert not suits_logarithm([panel.newest(420) for panel in load_transit()])
    assert not suits_logarithm(load_industry("AgitatorSpeed"))


def test_a_negative_value_keeps_the_targets_own_unit(shops):
    assert not suits_logarithm([changed(shops[0], {100: -5.0}), *shops[1:]])


@pytest.mark.ci
def test_no_forecast_or_band_is_negative_where_the_history_never_was(shops):
    beach = shops[0]
    for basis in (OWN, LOGARITHM):
        found = forecast(beach, basis, GENESIS, 14, LEVELS)
        ends = np.concatenate(
            [found.mean, found.alone, *(end for ends in found.bands.values() for end in ends)]
        )
        assert ends.min() >= 0
    found = forecast(replace(beach, target=-beach.target), OWN, GENESIS, 14, LEVELS)
    assert max(upper.max() for _, upper in found.bands.values()) <= 0
    assert (
        forecast(replace(beach, target=beach.target - 300), OWN, GENESIS, 14, LEVELS).bands[95][0].min() < 0
    )


@pytest.mark.ci
def test_members_with_zeros_and_refunds_share_the_logarithms_without_harm(shops):
    """They join a federation that others have founded, so their forecasts must not suffer.

    Their partners may lose what the global model would add in their own unit, and no more.
    """
    zeros = changed(shops[1], dict.fromkeys(range(5, 415, 31), 0.0))
    refunds = changed(shops[2], dict.fromkeys(range(5, 415, 61), -60.0))
    members = (zeros, refunds, *shops[3:])
    played = [play(members, basis, 60, TrainingPlan(rounds=2)) for basis in (OWN, LOGARITHM)]
    assert {verdict.admitted for verdict in played[1].decided[-1].verdicts[:4]} == {True}
    for own, logarithm in zip(*(one.members[:2] for one in played), strict=True):
        errors = [np.abs(one.values - _paths(one, 7))[:, one.trained :] for one in (own, logarithm)]
        assert np.nanmean(errors[1]) < 1.03 * np.nanmean(errors[0])
    for one in played[1].members:
        together, alone = (np.abs(one.values - found.paths)[:, one.trained :] for found in one.forecasts(7))
        assert np.nanmean(together) < 1.001 * np.nanmean(alone)


def test_a_member_whom_logarithms_do_not_suit_gets_no_forecast_beyond_all_measure():
    dryer = load_industry()[0]
    steps = shared_columns(dryer.target_name, dryer.unit, dryer.period, 500, logarithm=True)
    member = trained(replace(dryer, modalities=()), steps, 60, configuration("t", steps, 4).genesis_model())
    assert np.nanmax(_paths(member, 60)) <= 4 * np.nanmax(dryer.target)


@pytest.mark.ci
def test_a_simulation_takes_logarithms_by_itself_and_says_so(shops):
    fed = lf.simulate(takings(), h=7, privacy="open")
    assert any("in logarithms" in note for note in fed.notes)
    later = fed.forecast(level=[80])
    assert later["ledgerfed-lo-80"].min() > 0
    assert not any("in logarithms" in note for note in lf.simulate(daily(200), h=7, privacy="open").notes)


@pytest.mark.ci
def test_a_member_forecasts_the_mean_of_skewed_values_whatever_the_federations_transform():
    noise = np.random.default_rng(3).standard_normal(1200)
    df = pd.DataFrame({"unique_id": "a", "ds": pd.date_range("2020-01-06", periods=1200)})
    (panel,) = read_series(df.assign(y=100 * np.exp(noise)), 0).panels
    own, in_logarithms = (
        _paths(trained(panel, basis, 600, GENESIS), 7)[6, 607:] for basis in (OWN, LOGARITHM)
    )
    np.testing.assert_allclose(own, in_logarithms)
    assert own.mean() == pytest.approx(panel.target[607:].mean(), rel=0.1)


def test_intermittent_demand_stays_in_its_own_unit(shops):
    """In logarithms its forecasts would be far below its mean."""
    sold = np.random.default_rng(0).random(len(shops[0])) < 0.5
    assert not suits_logarithm([replace(shop, target=shop.target * sold) for shop in shops])
