"""Frames are taken in the shapes that users have, and forecasts come back in the same types."""

from __future__ import annotations

from datetime import timedelta, timezone

import narwhals as nw
import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

import ledgerfed as lf
from ledgerfed.data.tables.layout.keys import key_name, key_parts
from ledgerfed.errors import InvalidValueError

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
DAYS = pd.date_range("2025-02-15", periods=43)
HOURS = pd.date_range("2025-03-28 09:00", periods=43, freq="h", tz="Europe/Berlin")
MONTHS = pd.date_range("2020", periods=43, freq="MS")
BACKENDS = {"pandas": lambda df: df, "polars": pl.from_pandas, "pyarrow": pa.Table.from_pandas}
ZONES = [
    None,
    "UTC",
    "Europe/Berlin",
    "America/New_York",
    "Australia/Sydney",
    "Asia/Kolkata",
    "America/Santiago",
]
FREQUENCIES = ["15min", "h", "D", "B", "W", "W-MON", "MS", "ME", "QS", "QE", "6MS", "YS", "YE"]


def series(times):
    noise = np.random.default_rng(0).normal(0, 1, len(times))
    return pd.DataFrame({"unique_id": "a", "ds": times, "y": 100 + noise})


def column(frame, name="ds"):
    return nw.from_native(frame)[name]


@pytest.mark.slow
@settings(max_examples=25, derandomize=True, phases=[Phase.generate], deadline=None)
@given(
    freq=st.sampled_from(FREQUENCIES),
    zone=st.sampled_from(ZONES),
    change=st.sampled_from(
        ["2025-03-09", "2025-03-30", "2025-04-06", "2025-09-07", "2025-10-26", "2025-11-02"]
    ),
    past=st.integers(-4, 12),
    gaps=st.sets(st.integers(1, 36), max_size=5),
)
def test_forecasts_continue_as_pandas_does_for_any_frequency_zone_and_gaps(freq, zone, change, past, gaps):
    if freq in ("15min", "h"):
        first = pd.Timestamp(f"{change} 04:00", tz=zone) + (past - 44) * pd.Timedelta(freq.replace("h", "1h"))
        times = pd.date_range(first, periods=44, freq=freq)
    else:
        days = pd.date_range(end=pd.Timestamp(change) + pd.Timedelta(days=past), periods=44, freq=freq)
        times = days.tz_localize(zone, ambiguous=np.ones(44, bool), nonexistent="shift_forward")
    rows = series(times[:40].delete(sorted(gaps)))
    forecast = lf.simulate(rows, h=4, freq="B" if freq == "B" else None, privacy="open").forecast()
    assert list(forecast["ds"]) == list(times[40:])
    assert forecast["ds"].dtype == rows["ds"].dtype


@pytest.mark.slow_after_first
@pytest.mark.parametrize("backend", BACKENDS)
@pytest.mark.parametrize(
    "times",
    [
        DAYS.tz_localize("America/New_York"),
        DAYS.as_unit("ms").tz_localize("Europe/Berlin"),
        HOURS,
        pd.Index(DAYS.date),
        pd.Index(np.arange(43, dtype=np.int32)),
        pd.Index(DAYS.strftime("%d.%m.%Y")),
    ],
    ids=["New York", "Berlin in ms", "hours", "dates", "counted", "text"],
)
def test_times_come_back_in_the_users_type_in_every_library(backend, times):
    whole, rows = BACKENDS[backend](series(times)), BACKENDS[backend](series(times[:40]))
    found = column(lf.simulate(rows, h=3, privacy="open").forecast())
    assert (found.to_list(), found.dtype) == (column(whole)[40:].to_list(), column(whole).dtype)


@pytest.mark.slow
@pytest.mark.parametrize(
    "times",
    [
        MONTHS.to_period("M"),
        pd.period_range("2010Q1", periods=43, freq="Q"),
        pd.period_range("2020-01-06", periods=43, freq="W"),
        pd.Index(MONTHS.strftime("%Y-%m")),
        pd.Index(np.arange(1985, 2028)),
        pd.Index(10 * np.arange(43)),
        pd.Index(1_735_689_600 + 3_600 * np.arange(43)),
        pd.Index(1_735_689_600_000 + 3_600_000 * np.arange(43)),
        pd.Index(DAYS.strftime("%Y%m%d").astype(int)),
        HOURS.tz_convert("dateutil/Europe/Berlin"),
        DAYS.tz_localize("dateutil/America/New_York"),
        DAYS.tz_localize(timezone(timedelta(hours=5, minutes=30))),
        pd.Index((HOURS + pd.Timedelta(days=1)).astype(str)),
        pd.Index(DAYS.tz_localize("America/New_York").astype(str)),
        pd.Index([time.to_pydatetime() for time in pd.Index(DAYS.tz_localize("Asia/Tokyo"))], dtype=object),
    ],
    ids=lambda times: f"{times.dtype} {times[0]}",
)
def test_periods_numbers_text_and_other_zones_come_back_as_they_were_given(times):
    whole = series(pd.Series(times, dtype=times.dtype))
    found = lf.simulate(whole[:40], h=3, privacy="open").forecast()["ds"]
    assert (list(found), found.dtype) == (list(whole["ds"][40:]), whole["ds"].dtype)


@pytest.mark.parametrize("zone", ["America/New_York", None])
def test_cutoffs_are_of_the_same_type_as_the_times(zone):
    rows = series(pd.date_range("2025-01-06", periods=84, tz=zone) if zone else np.arange(84))
    found = lf.simulate(rows, h=2, privacy="open").cross_validation(n_windows=1)
    assert list(found["ds"]) == list(rows["ds"][-2:])
    assert (set(found["cutoff"]), list(found["y"])) == ({rows["ds"][81]}, list(rows["y"][-2:]))


def test_times_without_a_zone_are_on_the_clock_that_timezone_names():
    found = lf.simulate(
        series(HOURS[:40].tz_localize(None)), h=3, timezone="Europe/Berlin", privacy="open"
    ).forecast()
    assert list(found["ds"]) == list(HOURS[40:].tz_localize(None))


def test_a_plain_frame_an_index_of_times_and_a_pandas_series_are_one_series():
    rows = series(DAYS[:40])[["ds", "y"]]
    indexed = rows.set_index("ds").rename_axis("day")
    expected = lf.simulate(rows, h=3, privacy="open").forecast()
    assert list(expected["ds"]) == list(DAYS[40:])
    for given_as in (indexed, indexed["y"].rename("sales")):
        pd.testing.assert_frame_equal(lf.simulate(given_as, h=3, privacy="open").forecast(), expected)


def test_a_frame_of_several_series_is_asked_for_its_key_column():
    rows = pd.concat([series(DAYS).assign(shop=shop) for shop in "ab"]).drop(columns="unique_id")
    with pytest.raises(InvalidValueError, match=r"no column 'unique_id'.*id_col"):
        lf.simulate(rows, h=1, privacy="open")


@pytest.mark.slow_after_first
@pytest.mark.parametrize("backend", BACKENDS)
def test_key_columns_come_back_apart_and_rows_to_come_need_only_some(backend):
    keys = [(1, "a / b"), (1, "tea"), (2, "tea")]
    rows = pd.concat(
        [series(DAYS[:40]).assign(shop=shop, item=item) for shop, item in keys], ignore_index=True
    )
    ahead = pd.concat([pd.DataFrame({"shop": n, "ds": DAYS, "price": np.arange(43.0) % 5}) for n in (1, 2)])
    made = BACKENDS[backend]
    fed = lf.simulate(
        made(rows.drop(columns="unique_id")),
        h=1,
        id_col=["shop", "item"],
        X_df=made(ahead.reset_index(drop=True)),
        privacy="open",
    )
    found = nw.from_native(fed.forecast())
    assert found.columns == ["shop", "item", "ds", "ledgerfed"]
    assert found.select("shop", "item").rows() == keys
    assert "known ahead: price" in fed.notes[0]


@given(st.lists(st.text("a/\\ *", max_size=4), min_size=2, max_size=3))
@settings(derandomize=True)
def test_different_keys_never_share_a_name(parts):
    assert key_parts(key_name(parts)) == tuple(parts)


@pytest.mark.parametrize(
    "times",
    [
        HOURS,
        pd.Index((HOURS + pd.Timedelta(days=1)).astype(str)),
        pd.Index(np.arange(43)),
        MONTHS.to_period("M"),
    ],
)
def test_newer_rows_keep_zones_offsets_counted_rows_and_periods(times):
    rows = series(times)
    found = lf.simulate(rows[:36], h=3, privacy="open").forecast(df=rows[34:40])
    assert list(found["ds"]) == list(times[40:])


def test_a_row_without_a_time_is_named_and_left_out():
    rows = series(DAYS)
    rows.loc[4, "ds"] = pd.NaT
    assert "left out: row 5 has no time in 'ds'" in lf.simulate(rows, h=1, privacy="open").notes
