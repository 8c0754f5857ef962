"""Generated readings as machines write them: runs of one value, and words among the numbers."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.datasets.health import load_health_patients
from ledgerfed.data.datasets.industry import load_industry
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.series.arrays import ONE_SECOND
from ledgerfed.data.series.frequency import DAY, HOUR, Frequency
from ledgerfed.data.tables.formats.simulation_files import read_files
from ledgerfed.data.tables.grid.series_rows import SeriesRows
from ledgerfed.data.tables.values.stuck_runs import stuck_runs
from ledgerfed.errors import InvalidValueError

RNG = np.random.default_rng(0)
READINGS = RNG.normal(300, 40, 900).round(1)


def runs_in(values, step=HOUR, **columns):
    times = np.datetime64("2024-01-01", "s") + step * np.arange(len(values)) * ONE_SECOND
    found = stuck_runs(SeriesRows("a", times, values, columns), Frequency(step))
    return [(run[0], len(run)) for run in found]


def with_runs(values, *runs):
    found = values.copy()
    for start, length, value in runs:
        found[start : start + length] = value
    return found


def file_of(tmp_path, cells):
    times = pd.date_range("2024-01-01", periods=len(cells), freq="h")
    pd.DataFrame({"time": times, "power": cells}).to_csv(tmp_path / "a.csv", index=False)
    return [tmp_path / "a.csv"]


def test_outages_and_stuck_sensors_are_found_also_while_they_last():
    values = with_runs(READINGS, (200, 50, 0), (500, 30, 291.5), (880, 20, 0))
    assert runs_in(values) == [(200, 50), (500, 30), (880, 20)]


def test_nights_are_usual_and_days_without_sun_are_not():
    solar = READINGS * (np.arange(900) % 24 > 10)
    assert runs_in(solar) == []
    assert runs_in(with_runs(solar, (480, 72, 0))) == [(480, 83)]


@pytest.mark.parametrize(
    "values",
    [
        np.repeat([5.0, 6, 5.5, 7, 6.5, 8], [30, 20, 40, 30, 30, 400]),
        with_runs(RNG.poisson(2, 900).astype(float), (700, 60, 0)),
        with_runs(READINGS, (0, 200, 0)),
        with_runs(READINGS, (500, 7, 0)),
    ],
    ids=["prices", "small counts", "a launch", "short"],
)
def test_runs_that_may_be_real_stay(values):
    assert runs_in(values) == []


def test_a_closure_stays_if_it_is_marked_or_yearly():
    closed = with_runs(READINGS, (200, 14, 0))
    assert runs_in(closed, DAY) == [(200, 14)]
    assert runs_in(closed, DAY, shut=(closed == 0) * 1.0) == []
    assert runs_in(with_runs(closed, (564, 14, 0)), DAY) == []


def test_the_shipped_series_have_none():
    panels = (*load_transit(), *load_industry(), *load_health_patients())
    assert not any(runs_in(panel.target, panel.period) for panel in panels)


def test_a_run_is_named_and_left_out_unless_it_is_confirmed():
    times = pd.date_range("2024-01-01", periods=300, freq="h")
    table = pd.DataFrame({"unique_id": "a", "ds": times, "y": with_runs(READINGS[:300], (270, 30, 0))})
    federation = lf.simulate(table, 2, privacy="open")
    assert "2024-01-12T06:00:00 to 2024-01-13T11:00:00: 30 values in a row are 0" in " ".join(
        federation.notes
    )
    (found,) = federation.forecasts().found
    assert found.times[0] == times[-1] + pd.Timedelta(hours=1)
    assert found.mean == pytest.approx(300, abs=40)
    assert lf.simulate(table, 2, keep_unusual=True, privacy="open").forecasts().found[0].mean.max() < 100


def test_a_few_words_among_numbers_are_missing_with_a_note(tmp_path):
    cells = [*READINGS[:50], "unavailable", "off", *READINGS[:50]]
    found = read_files(file_of(tmp_path, cells))
    assert found.frame["power"].count() == 100
    assert "line 52: 'unavailable', line 53: 'off' are no numbers; left out" in " ".join(found.notes)


@pytest.mark.parametrize("others", [[], ["unavailable"]])
def test_low_and_high_are_the_limits_of_their_series(tmp_path, others):
    found = read_files(file_of(tmp_path, [*READINGS[:50], "Low", "HIGH", "low", *others, *READINGS[:50]]))
    numbers, notes = [float(cell) for cell in READINGS[:50]], " ".join(found.notes)
    assert found.frame["power"].to_list()[50:53] == [min(numbers), max(numbers), min(numbers)]
    assert "2 cells with 'Low' got the least number" in notes
    assert "1 cell with 'HIGH' got the largest number" in notes
    assert ("'unavailable' is no number; left out" in notes) == bool(others)


@pytest.mark.parametrize("others", [["off"] * 11, ["3O1.5"]], ids=["many", "a mistyped number"])
def test_other_text_in_the_only_series_stays_an_error(tmp_path, others):
    with pytest.raises(InvalidValueError, match="is no number"):
        read_files(file_of(tmp_path, [*READINGS[:100], *others]))
