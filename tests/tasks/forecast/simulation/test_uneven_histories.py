"""Members of one federation whose histories have very different lengths."""

from __future__ import annotations

import numpy as np
import pandas as pd
import pytest
from support.forecast.daily_series import NAMES, daily

import ledgerfed as lf
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series import Panel
from ledgerfed.data.series.frequency import DAY
from ledgerfed.tasks.forecast.simulation.rounds import play
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan

ROWS = (120, 120, 200, 200, 200, 1460, 1460, 1460)


def history(number: int, rows: int) -> Panel:
    """Return a week of its own, a year and noise that remembers, day by day until the same last day."""
    rng = np.random.default_rng(number)
    days, noise = np.arange(max(ROWS) - rows, max(ROWS)), np.zeros(rows)
    for i, shock in enumerate(rng.standard_normal(rows)):
        noise[i] = 0.5 * noise[i - 1] + shock
    week = np.array([0.2, 0.4, 0.5, 0.6, 1.0, -1.1, -1.6]) + 0.2 * rng.standard_normal(7)
    values = 50 + 5 * week[days % 7] + 5 * np.cos(2 * np.pi * days / 365) + 4 * noise
    times = np.datetime64("2024-01-01", "s") + days * np.timedelta64(DAY, "s")
    return Panel(f"m{number}", DAY, times, values, "y", "")


@pytest.mark.slow
@pytest.mark.parametrize("draw", range(5))
def test_honest_members_with_months_and_with_years_of_rows_are_all_admitted(draw: int) -> None:
    panels = [history(100 * draw + number, rows) for number, rows in enumerate(ROWS)]
    played = play(panels, shared_columns("y", "", DAY, 200), 1, TrainingPlan(rounds=2))
    assert not played.given_up
    assert all(verdict.admitted for manifest in played.decided for verdict in manifest.verdicts)


@pytest.mark.slow
@pytest.mark.parametrize("known", [28, 40, 51, 63])
def test_a_newcomer_is_forecast_and_stops_no_comparison_of_the_others(known: int) -> None:
    frames = []
    for number, rows in enumerate((420, 420, 420, 420, 420, known)):
        found = history(number, rows)
        frames.append(pd.DataFrame({"unique_id": found.name, "ds": found.times, "y": found.target}))
    fed = lf.simulate(pd.concat(frames), h=7, privacy="open")
    assert sorted(fed.forecast()["unique_id"].unique()) == [f"m{number}" for number in range(6)]
    assert fed.compare()["unique_id"].tolist() == [f"m{number}" for number in range(5)]
    assert fed.tested_rows == 60
    assert "too few rows to compare: m5" in fed.summary()


@pytest.mark.slow
@pytest.mark.parametrize("rows", [16, 20])
def test_series_too_short_for_a_comparison_are_forecast_all_the_same(rows):
    short = daily(rows, NAMES)
    fed = lf.simulate(short, h=7, privacy="open")
    assert not fed.forecast()["ledgerfed"].isna().any()
    assert "nan" not in repr(fed)


@pytest.mark.slow
@pytest.mark.parametrize(("step", "season", "rows"), [("D", 7, 120), ("h", 168, 504)])
def test_a_timetable_is_forecast_among_others(step: str, season: int, rows: int) -> None:
    """Its values repeat exactly, so there is no error to fit a model to."""
    rng, times = np.random.default_rng(1), pd.date_range("2026-01-01", periods=rows, freq=step)
    frames = []
    for number in range(4):
        values = np.resize(rng.integers(1, 9, season), rows) + (number > 0) * rng.normal(0, 1, rows)
        frames.append(pd.DataFrame({"unique_id": f"m{number}", "ds": times, "y": values}))
    found = lf.simulate(pd.concat(frames), h=7, privacy="open").forecast()
    expected = frames[0]["y"].to_numpy()[rows - season :][:7]
    assert found[found["unique_id"] == "m0"]["ledgerfed"].to_numpy() == pytest.approx(expected, abs=0.1)
