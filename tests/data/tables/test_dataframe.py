"""The series of a data frame come onto one grid."""

from __future__ import annotations

import numpy as np
import pandas as pd
import polars as pl
import pytest
from support.forecast.daily_series import daily

from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.frame_columns import Columns
from ledgerfed.data.tables.holidays import marks
from ledgerfed.data.tables.joining import joined
from ledgerfed.errors import InvalidValueError


def as_polars(df):
    table = pl.DataFrame(df.assign(ds=df["ds"].dt.tz_convert("UTC").dt.tz_localize(None)).to_dict("list"))
    return table.with_columns(pl.col("ds").dt.replace_time_zone("UTC").dt.convert_time_zone("Europe/Berlin"))


@pytest.mark.parametrize("native", [lambda df: df, as_polars], ids=["pandas", "polars"])
def test_midnights_with_a_time_zone_are_days_and_other_times_stay_local(native):
    frame = daily(20, ("north",)).assign(ds=pd.date_range("2026-03-20", periods=20, tz="Europe/Berlin"))
    (panel,) = read_series(native(frame), 1).panels
    assert panel.times[0] == np.datetime64("2026-03-20T00:00")
    frame["ds"] = pd.date_range("2026-03-28 12:00", periods=20, freq="h", tz="Europe/Berlin")
    (panel,) = read_series(native(frame), 1).panels
    assert (panel.times[0], panel.period) == (np.datetime64("2026-03-28T12:00"), 3600)
    assert panel.instants(panel.times)[0] == np.datetime64("2026-03-28T11:00")


@pytest.mark.parametrize("empty", ["", None])
def test_text_counts_where_it_says_something_of_the_rows_to_come(empty):
    frame = daily(20, ("north", "south"))
    days = frame["ds"].dt.day
    frame["holiday"] = [("Epiphany" if day in (6, 20) else empty) for day in days]
    frame["remark"] = [("rain" if day == 3 else empty) for day in days]
    frame.loc[days > 18, "y"] = np.nan
    found = read_series(frame, 2)
    assert (found.known, found.flags) == (("holiday",), {"holiday"})
    marked = found.panels[0].modalities[0]
    assert [str(day)[:10] for day in marked.times[marked.values[:, 0] == 1]] == ["2025-01-06", "2025-01-20"]
    assert any(note.startswith("not used: remark.") for note in found.notes)
    assert read_series(frame[days < 20], 1).known == ("holiday",)  # none is near
    assert read_series(frame.astype({"holiday": "category"}), 2).known == ("holiday",)


def test_a_column_is_used_if_it_lacks_a_row_to_come_and_days_on_which_a_series_is_closed_need_none():
    frame = daily(70, ("north", "south")).assign(rain=1.5)
    frame.loc[frame["ds"] > "2025-03-04", "y"] = np.nan
    closed = (frame["unique_id"] == "south") & (frame["ds"].dt.day_name() == "Sunday")
    assert read_series(frame[~closed], 7).known == ("rain",)
    assert read_series(frame[~closed & (frame["ds"] != "2025-03-06")], 7).known == ("rain",)


def test_a_column_that_is_measured_a_little_longer_than_the_target_is_not_known_ahead():
    frame = daily(70, ("north", "south")).assign(rain=1.5)
    frame.loc[frame["ds"] > "2025-03-04", "y"] = np.nan
    found = read_series(frame[frame["ds"] < "2025-03-08"], 7)
    assert found.known == ()
    assert any("not used: rain. A column is used if it is filled in for most rows" in n for n in found.notes)


def test_a_column_that_begins_with_the_rows_to_come_is_not_used():
    frame = daily(70, ("north", "south")).assign(promo=0.0)
    frame.loc[frame["ds"] > "2025-03-04", "y"] = np.nan
    assert read_series(frame, 7).known == ("promo",)
    frame.loc[frame["ds"] < "2025-03-02", "promo"] = np.nan
    assert read_series(frame, 7).known == ()


def test_a_holiday_is_used_where_the_last_row_to_come_is_missing():
    frame = daily(70, ("north", "south"))
    frame["holiday"] = np.where(frame["ds"].dt.day == 6, "Name of a saint", "")
    frame.loc[frame["ds"] > "2025-03-04", "y"] = np.nan
    assert read_series(frame[frame["ds"] < "2025-03-11"], 7).known == ("holiday",)


@pytest.mark.parametrize(("yes", "no"), [("ja", "nee"), ("x", ""), ("yes", "No"), ("1", "0"), (1, 0)])
def test_a_column_of_holidays_means_the_same_however_yes_and_no_are_written(yes, no):
    assert marks([yes, no, None, float("nan")]).tolist() == [1, 0, 0, 0]


def test_a_row_that_waited_for_its_value_and_the_row_with_the_value_are_one():
    """Rows to come have an empty target. When the value comes, some people append a row."""
    rows = daily(60, ("north",)).assign(holiday=0.0)
    waiting = rows.tail(3).assign(y=np.nan, holiday=1.0)
    found = read_series(pd.concat([waiting, rows.assign(holiday=np.nan)]), 0, known=["holiday"])
    (panel,) = found.panels
    np.testing.assert_array_equal(panel.target, rows["y"])
    assert panel.modalities[0].values[-3:, 0].tolist() == [1, 1, 1]


def test_newer_rows_with_text_as_target_are_refused_and_rows_to_come_need_none():
    rows = daily(60, ("north",))
    with pytest.raises(InvalidValueError, match="the column 'y' holds no numbers but"):
        joined(Columns(), rows, rows.tail(3).assign(y="41,5"))
    assert len(joined(Columns(), rows, rows.tail(3).assign(y=None))) == 60


def test_months_are_a_frequency():
    months = daily(24, ("north",)).assign(ds=pd.date_range("2024-01-01", periods=24, freq="MS"))
    assert read_series(months, 1).panels[0].times[-1] == np.datetime64("2026-01-01")


def test_a_series_of_another_step_is_left_out_by_name():
    hours = pd.DataFrame(
        {"unique_id": "a", "ds": pd.date_range("2026-01-01", periods=200, freq="h"), "y": 1.0}
    )
    quarters = hours.assign(unique_id="b", ds=pd.date_range("2026-01-01", periods=200, freq="15min"))
    more = pd.concat([hours, quarters, quarters.assign(unique_id="c")])
    found = read_series(more, 0)
    assert "a" not in [panel.name for panel in found.panels]
    assert found.doubts[0].startswith("'a' is left out: it has a row every 1 hour, others every 15 minutes")
