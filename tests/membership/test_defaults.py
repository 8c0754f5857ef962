"""What follows from a founder's few decisions is a configuration that honest members can live with."""

import numpy as np
import pytest
from support.consensus.dry_runs import dry_rounds

from ledgerfed.data.regression.features import FARTHEST, shared_columns
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import ONE_DAY
from ledgerfed.data.series.frequency import DAY, WEEK
from ledgerfed.protocol.configuration import SAMPLES_PER_COLUMN
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.model.training.local import prepare_and_fit


@pytest.mark.parametrize("members", [4, 7, 40, 1000])
def test_any_number_of_members_can_be_founded_with_a_committee_of_at_most_13(members):
    config = configuration("riders", shared_columns("riders", "", DAY, 400), members)
    assert len(config.committee) == min(members, 13)
    assert config.capacity >= members


@pytest.mark.parametrize("step", [60, 900, 3600, DAY, WEEK])
@pytest.mark.parametrize("rows", [100, 400, 5000])
def test_an_ordinary_member_has_enough_rows_for_every_column(step, rows):
    basis = shared_columns("load", "MW", step, rows)
    trained_on = (rows - basis.reach) * 4 // 5
    assert trained_on >= SAMPLES_PER_COLUMN * basis.width


def test_long_histories_look_back_over_the_season():
    assert 7 in shared_columns("riders", "", DAY, 400).lags
    assert {48, 336} <= set(shared_columns("load", "", 1800, 4000).lags)


def test_hours_are_forecast_directly_as_soon_as_there_are_rows_for_it():
    assert shared_columns("load", "", 3600, 14 * 24).ahead == 24
    assert not shared_columns("load", "", 3600, 4 * 24).ahead
    assert not shared_columns("load", "", 900, 5000).ahead


@pytest.mark.parametrize("step", [1, 60, 300, 900])
def test_fine_rows_look_back_no_farther_than_everybody_can_check(step):
    basis = shared_columns("load", "", step, 100_000)
    assert 1 in basis.lags
    assert max(basis.lags) <= FARTHEST


def test_a_cycle_of_the_calendar_has_columns_only_where_rows_cover_it_twice():
    assert not shared_columns("pressure", "", 60, 150).calendar
    assert "weekday:5" not in shared_columns("load", "", 900, 5 * 96).calendar
    assert "weekday:5" in shared_columns("load", "", 900, 15 * 96).calendar


def test_a_member_whose_level_has_moved_is_not_taken_for_a_liar():
    """Its columns of long lags lack the newest rows, and would contradict the others (gate V5)."""
    panels = [daily("m" * i, 200, 1.0, 0.5) for i in range(1, 6)]
    for panel in panels:
        panel.target.setflags(write=True)
        panel.target[-25:] += 6
    basis = shared_columns("riders", "", DAY, 200)
    series, models = zip(*(prepare_and_fit(panel, basis, 1) for panel in panels), strict=True)
    (found,) = dry_rounds(configuration("moved", basis, 5), series, models, {}, 1)
    assert all(verdict.admitted for verdict in found.verdicts)


def daily(name: str, days: int, noise: float, memory: float) -> Panel:
    """Return a panel with a week that all members share, and a row to come."""
    rng = np.random.default_rng([days, len(name)])
    own = np.zeros(days)
    for day in range(1, days):
        own[day] = memory * own[day - 1] + noise * rng.standard_normal()
    week = np.array([0, 1, 1, 1, 2, -2, -3])[np.arange(days) % 7]
    times = np.datetime64("2026-01-01", "s") + np.arange(days + 1) * ONE_DAY
    return Panel(name, DAY, times, np.append(week + own, np.nan), "riders", "")


def test_a_member_with_a_much_quieter_series_than_others_is_admitted_once_there_is_a_shared_model():
    panels = [daily("m" * i, 150 + 10 * i, 1.0, 0.5) for i in range(1, 7)] + [daily("quiet", 120, 0.1, 0.5)]
    basis = shared_columns("riders", "", DAY, 180)
    series, models = zip(*(prepare_and_fit(panel, basis, 1) for panel in panels), strict=True)
    _, *later = dry_rounds(configuration("riders", basis, len(panels)), series, models, {}, 3)
    for outcome in later:
        assert [verdict.reason.value for verdict in outcome.verdicts] == ["admitted"] * len(panels)
