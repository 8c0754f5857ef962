"""Stored forecasts meet the right rows on every calendar and clock."""

from __future__ import annotations

from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.series.arrays import ONE_SECOND
from ledgerfed.data.series.frequency import Frequency
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.source import Source
from ledgerfed.protocol.hashing import keccak
from ledgerfed.tasks.forecast.model.accuracy import LEVELS, accuracy, keep, kept
from ledgerfed.tasks.forecast.model.result import Forecast

ROWS, AHEAD = 60, 6
BERLIN = {"periods": ROWS, "tz": "Europe/Berlin"}
TIMES = {
    "month ends": ("1 month", pd.date_range("2020-01-31", periods=ROWS, freq="ME")),
    "quarters": ("1 quarter", pd.date_range("2000-01-01", periods=ROWS, freq="QS")),
    "business days": ("1 business day", pd.bdate_range("2025-01-01", periods=ROWS)),
    "counted": ("1 step", pd.RangeIndex(ROWS)),
    "hours with offsets": ("1 hour", pd.date_range("2025-03-29", freq="h", **BERLIN)),
    "mornings with offsets": ("1 day", pd.date_range("2025-08-31 06:00", freq="D", **BERLIN)),
}


def read(folder, step, times, name="north"):
    """Return the rows of a table whose value is 100 plus the number of its row."""
    table = pd.DataFrame({"unique_id": name, "ds": times, "y": 100.0 + np.arange(len(times))})
    table.to_parquet(folder / "table.parquet")
    basis = shared_columns("y", "", Frequency.from_words(step), ROWS)
    return read_member(Source(str(folder / "table.parquet")), basis)


def store(folder, number, rows, last, off=1.0, late=0):
    """Keep forecasts from the row `last` that are too high by `off`, and dated `late` seconds late."""
    (panel,) = rows.panels
    there = np.flatnonzero(~np.isnan(panel.target))[last : last + AHEAD + 1]
    times, mean = panel.instants(panel.times[there]), panel.target[there[1:]] + off
    bands = dict.fromkeys(LEVELS, (mean - 2, mean + 2))
    ahead = times[1:] + late * ONE_SECOND
    found = Forecast(panel.name, times[0], ahead, *[mean] * 3, bands, 1, "", times[:0], panel.zone)
    digest = keccak(bytes([number]))
    keep(folder, SimpleNamespace(round=number, model=digest, hash=lambda: digest), [found])


@pytest.mark.parametrize("kind", TIMES)
def test_each_forecast_meets_its_row(tmp_path, kind):
    rows = read(tmp_path, *TIMES[kind])
    store(tmp_path, 1, rows, 52)
    met = accuracy(tmp_path, rows)
    assert met["ahead"].tolist() == [1, 2, 3, 4, 5, 6]
    assert met["ledgerfed"].tolist() == [1.0] * AHEAD


def test_times_with_offsets_are_stored_in_utc_as_earlier_releases_did(tmp_path):
    store(tmp_path, 1, read(tmp_path, *TIMES["hours with offsets"]), 52)
    assert kept(tmp_path)["ds"][0] == TIMES["hours with offsets"][1][53].tz_convert(None)


def test_a_daily_forecast_that_did_not_know_of_a_clock_change_meets_its_day(tmp_path):
    rows = read(tmp_path, *TIMES["mornings with offsets"])
    store(tmp_path, 1, rows, 52, late=-3600)
    assert accuracy(tmp_path, rows)["ledgerfed"].tolist() == [1.0] * AHEAD


def test_a_round_on_a_table_that_had_shrunk_replaces_no_earlier_forecast(tmp_path):
    rows = read(tmp_path, *TIMES["quarters"])
    for number, (last, off) in enumerate(((40, 1.0), (50, 1.0), (40, 0.0)), start=1):
        store(tmp_path, number, rows, last, off)
    met = accuracy(tmp_path, rows)
    assert (met["forecasts"].tolist(), met["ledgerfed"].tolist()) == ([2] * AHEAD, [1.0] * AHEAD)


@pytest.mark.parametrize("name", ["NA", "007", "=1+1", "one\rtwo", 'say "a",\nb'])
def test_a_series_is_found_again_by_any_name(tmp_path, name):
    rows = read(tmp_path, *TIMES["quarters"], name)
    store(tmp_path, 1, rows, 40)
    assert accuracy(tmp_path, rows)["unique_id"].tolist() == [rows.panels[0].name] * AHEAD
