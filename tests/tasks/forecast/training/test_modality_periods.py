"""A modality is windowed on the calendar periods of the rows, and on true instants."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.modalities.encoder import Work
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.tasks.forecast.model.training.modalities import read_tables, settle_all, with_modalities
from ledgerfed.tasks.forecast.simulation.frames import Frames


def windows(rows, sensor, id_col="unique_id"):
    """Return the least and the largest reading in each row's window, for each series."""
    frames = Frames.of(rows, id_col)
    table = read_series(frames.long(rows), 0, frames.names)
    tables = read_tables({"m": sensor}, frames.names)
    encodings = settle_all(tables, {"m": {"statistics": ["min", "max"]}}, table.frequency)
    added = with_modalities(table.panels, encodings, tables, Work(), frames.zone)
    return [panel.modality("m").values for panel in added.panels]


def numbered(times):
    return pd.DataFrame({"ds": times, "x": 2.0 + np.arange(len(times))})


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("zone", [None, "America/New_York"])
@pytest.mark.parametrize("freq", ["D", "W", "MS", "ME", "QS", "QE"])
def test_a_rows_window_is_its_calendar_period_however_long_that_is(freq, zone):
    sensor = numbered(pd.date_range("2024-01-01", "2024-12-31 23:00", freq="h", tz=zone))
    expected = sensor.resample(freq, on="ds")["x"].agg(["min", "max"])
    (found,) = windows(pd.DataFrame({"ds": expected.index, "y": 1.0}), sensor)
    np.testing.assert_array_equal(found, expected)


@pytest.mark.parametrize("first", ["2025-03-29", "2025-10-25"])
def test_local_hours_see_the_readings_of_their_own_instants(first):
    hours = pd.date_range(first, periods=48, freq="h", tz="Europe/Berlin")
    sensor = numbered(pd.date_range(hours[0], periods=96, freq="30min"))
    walls = sensor["ds"].dt.tz_localize(None).dt.floor("h")
    expected = sensor.groupby(walls)["x"].agg(["min", "max"]).asfreq("h")
    (found,) = windows(
        pd.DataFrame({"ds": hours, "y": 1.0}), sensor.assign(ds=sensor["ds"].dt.tz_convert("UTC"))
    )
    np.testing.assert_array_equal(found, expected)


def test_counted_rows_take_a_counted_modality():
    (found,) = windows(pd.DataFrame({"ds": range(20), "y": 1.0}), numbered(np.arange(40) / 2))
    np.testing.assert_array_equal(found, 2 + np.arange(40).reshape(20, 2))


def test_a_modality_with_some_of_the_key_columns_applies_to_the_series_that_agree_in_them():
    days = pd.date_range("2025", periods=10)
    rows = pd.concat([pd.DataFrame({"shop": s, "item": i, "ds": days, "y": 1.0}) for s in "ab" for i in "xy"])
    sensor = pd.concat(
        [numbered(days).assign(shop="a"), numbered(days).assign(shop="b", x=lambda t: -t["x"])]
    )
    assert [found[0, 0] for found in windows(rows, sensor, ["shop", "item"])] == [2, 2, -2, -2]
