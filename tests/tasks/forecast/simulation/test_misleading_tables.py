"""Generated tables on which a forecast or its verdict once misled."""

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.data.gain import Losses
from ledgerfed.data.series.frequency import DAY, Frequency
from ledgerfed.tasks.forecast.simulation.backtest import Backtest
from ledgerfed.tasks.forecast.simulation.gains import worth_joining

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def weekly(end, rows):
    days = pd.date_range(end=end, periods=rows)
    values = np.where(days.day_of_week > 4, 600, 1000) * np.random.default_rng(2).normal(1, 0.03, rows)
    return pd.DataFrame({"unique_id": "a", "ds": days, "y": values.round()})


@pytest.mark.parametrize(("flat", "is_claimed"), [(1, True), (4, False)])
def test_no_gain_is_claimed_where_the_naive_forecast_serves_most_members(flat, is_claimed):
    errors, losses = np.random.default_rng(0).normal(size=60), {}
    for number in range(6):
        naive = 0 * errors if number < flat else 9 * errors
        losses[f"s{number}"] = Losses.of_errors(
            np.arange(60), {"naive": naive, "alone": errors, "together": errors / 2}
        )
    first, *others = worth_joining(Backtest(7, losses), {name: name for name in losses}, 60, Frequency(DAY))
    assert ("50 % smaller" in " ".join([first, *others]), "naive forecast is as good" in first) == (
        is_claimed,
        not is_claimed,
    )


@pytest.mark.slow
def test_joining_does_not_pay_for_running_totals_that_level_off(tmp_path):
    rng, days, series = np.random.default_rng(0), np.arange(200), []
    for number in range(6):
        wave = rng.uniform(20, 200) * np.exp(-0.5 * ((days - rng.uniform(70, 100)) / 18) ** 2) + 0.02
        totals = {"unique_id": f"s{number}", "y": np.cumsum(rng.poisson(wave))}
        series.append(pd.DataFrame(totals).assign(ds=pd.date_range("2023-01-01", periods=200)))
    pd.concat(series).to_csv(tmp_path / "cases.csv", index=False)
    printed = called("simulate", str(tmp_path / "cases.csv"), "--horizon", "7", "--jobs", "1").out
    assert "Whether joining pays cannot be told: for most members, the naive forecast" in printed


def test_swapped_days_and_months_do_not_move_the_forecast_and_a_pause_does():
    table = weekly("2024-03-31", 400)
    swapped = [pd.Timestamp(day.year, day.day, day.month) if day.day <= 12 else day for day in table.ds]
    assert lf.simulate(table.assign(ds=swapped), h=7, privacy="open").forecast().ds.min() <= pd.Timestamp(
        "2024-04-14"
    )
    paused = table.drop(index=range(350, 380))
    assert lf.simulate(paused, h=7, privacy="open").forecast().ds.min() == pd.Timestamp("2024-04-01")


def test_the_note_on_a_level_shift_promises_no_level():
    table = weekly("2024-02-24", 420)
    table.loc[210:329, "y"] *= np.r_[[0.3] * 30, np.linspace(0.3, 1, 90)]
    notes = [
        note for note in lf.simulate(table, h=14, privacy="open").forecasts().notes if "level shifted" in note
    ]
    assert notes
    assert not [note for note in notes if "stays" in note]
