"""Transactions and finer rows become one row a period, as pandas would make it."""

from __future__ import annotations

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.regression import Basis
from ledgerfed.data.series.frequency import DAY
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.dates.timing import AGGREGATES, OVER_TIME, Timing
from ledgerfed.data.tables.frame_columns import Columns
from ledgerfed.data.tables.joining import joined
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError


def rows_at(times, name="a"):
    return pd.DataFrame(
        {"unique_id": name, "ds": times, "y": np.random.default_rng(1).uniform(5, 9, len(times))}
    )


def receipts(days=42, each=30):
    seconds = np.random.default_rng(0).integers(9 * 3_600, 17 * 3_600, days * each)
    times = pd.date_range("2025-01-06", periods=days).repeat(each) + pd.to_timedelta(seconds, "s")
    return rows_at(times.sort_values())


def read(rows, h=0, **timing):
    return read_series(rows, h, timing=Timing(**timing))


def values(found, place=0):
    return pd.Series(found.panels[place].target, pd.DatetimeIndex(found.panels[place].times))


def assert_same(found, expected):
    assert list(found.index) == list(expected.index)
    np.testing.assert_allclose(found, expected)


@pytest.mark.parametrize("agg", [agg for agg in AGGREGATES if agg not in OVER_TIME])
def test_transactions_are_aggregated_as_pandas_does(agg):
    rows = receipts()
    rows = rows[rows["ds"].dt.day != 15]
    found = read(rows.sample(frac=1, random_state=0), freq="D", agg=agg)
    assert_same(values(found), rows.resample("D", on="ds")["y"].agg(agg))


@pytest.mark.parametrize("freq", ["W", "W-FRI", "MS", "ME", "QS", "QE", "QS-FEB", "YE", "YS", "B"])
def test_periods_are_dated_as_their_alias_says_and_incomplete_ones_are_named_and_left_out(freq):
    rows = rows_at(pd.date_range("2021-01-13 12:00", "2025-05-13 11:00", freq="3h"))
    found, expected = read(rows, freq=freq, agg="sum"), rows.resample(freq, on="ds")["y"].sum()
    assert_same(values(found), expected[1:-1])
    for date in expected.index[[0, -1]]:
        assert f"a: the period of {date.date()} is incomplete, and is left out" in found.doubts


@pytest.mark.parametrize("days", ["D", "B"])
def test_whole_first_and_last_periods_are_kept(days):
    rows = rows_at(pd.date_range("2023-01-01", "2024-08-31", freq=days))
    assert len(values(read(rows, freq="MS", agg="sum"))) == 20


def test_a_last_day_of_transactions_that_ends_at_noon_is_incomplete():
    rows = receipts()
    found = read(rows[rows["ds"] < "2025-02-16 12:00"], freq="D", agg="sum")
    assert found.newest == np.datetime64("2025-02-15")
    assert found.doubts == ("a: the period of 2025-02-16 is incomplete, and is left out",)


@pytest.mark.parametrize(
    ("rows", "words"),
    [
        (receipts(), "1 day"),
        (receipts().assign(ds=lambda rows: rows["ds"].dt.floor("D")), "1 day"),
        (receipts(3, 200), "1 hour"),
        (rows_at(pd.date_range("2020", periods=30, freq="ME").repeat(2)), "1 month"),
    ],
)
def test_agg_alone_takes_a_sensible_frequency_and_says_which(rows, words):
    found = read(rows, agg="sum")
    assert f"each row is the sum of a period of {words}; --freq names other periods" in found.notes
    assert values(found).sum() == pytest.approx(rows["y"].sum())


def test_identical_transactions_all_count():
    rows = rows_at(pd.date_range("2025", periods=20).repeat(3)).assign(y=2.0)
    assert set(values(read(rows, agg="sum"))) == {6.0}


def test_an_item_without_recent_sales_has_zeros_up_to_the_tables_last_day():
    rare = receipts()[:900:37].assign(unique_id="b")
    sold = values(read(pd.concat([receipts(), rare]), freq="D", agg="count"), 1)
    assert (sold.index[-1], sold.iloc[-1], sold.sum()) == (pd.Timestamp("2025-02-16"), 0, len(rare))


def test_a_mistyped_year_among_transactions_adds_no_years_of_zeros():
    rows = receipts()
    rows.loc[40, "ds"] = pd.Timestamp("2052-01-07 10:00")
    found = read(rows, freq="D", agg="sum")
    assert (len(values(found)), found.newest) == (42, np.datetime64("2025-02-16"))
    assert "2052-01-07" in found.doubts[0]


@pytest.mark.parametrize("naive", [False, True])
def test_days_are_local_and_sum_the_repeated_hour_which_hours_average(naive):
    times = pd.date_range("2025-10-10", "2025-10-30 23:45", freq="15min", tz="Europe/Berlin")
    rows = rows_at(times.tz_localize(None) if naive else times.tz_convert("UTC")).assign(y=1.0)
    zone = None if naive else "Europe/Berlin"
    days = values(read(rows, freq="D", agg="sum", timezone=zone))
    assert days[days != 96].to_dict() == {pd.Timestamp("2025-10-26"): 100}
    hours = read(rows, freq="h", agg="sum", timezone=zone)
    assert set(values(hours)) == {4}
    assert any("2025-10-26T02:00:00 is there twice" in note for note in hours.notes)


def test_the_hour_that_a_clock_skips_is_no_zero():
    times = pd.date_range("2025-03-28", periods=384, freq="15min", tz="Europe/Berlin")
    assert np.isnan(values(read(rows_at(times), freq="h", agg="sum"))["2025-03-30 02:00"])


def test_covariates_are_aggregated_too_and_the_rows_to_come_are_joined_to_transactions():
    rows = receipts().assign(price=np.tile([2.0, 4.0], 630), promo=np.arange(1_260) % 90 == 0)
    ahead = pd.DataFrame({"unique_id": "a", "ds": [pd.Timestamp("2025-02-17")], "price": 5.0, "promo": True})
    found = read(joined(Columns(), rows, ahead), 1, freq="D", agg="count")
    known = found.panels[0].modality("known")
    assert set(values(found)[:-1]) == {30}
    assert known.column("price").tolist() == [3.0] * 42 + [5.0]
    assert known.column("promo").tolist() == [1, 0, 0] * 14 + [1]


def test_rows_that_are_coarser_than_freq_are_refused():
    with pytest.raises(InvalidValueError, match="a row every 1 week, freq says one every 1 day"):
        read(rows_at(pd.date_range("2025", periods=30, freq="W")), freq="D", agg="sum")


def test_a_node_aggregates_a_finer_table_to_the_federations_step(tmp_path):
    rows, path = rows_at(pd.date_range("2025-01-06", periods=24 * 20 + 5, freq="h")), tmp_path / "rows.csv"
    rows.to_csv(path, index=False)
    found = read_member(Source(str(path), agg="sum"), Basis("y", "", DAY, (1,)))
    assert_same(values(found), rows.resample("D", on="ds")["y"].sum()[:-1])
    with pytest.raises(InvalidValueError, match="freq is 1 week, but the federation has a row every 1 day"):
        read_member(Source(str(path), freq="W", agg="sum"), Basis("y", "", DAY, (1,)))


def test_codes_for_missing_values_are_left_out_before_rows_are_averaged():
    rows = rows_at(pd.date_range("2025-01-06", periods=24 * 20, freq="h"))
    lost = rows.index % 97 == 5
    found = read(rows.assign(y=rows["y"].mask(lost, -999)), freq="D", agg="mean")
    assert_same(values(found), rows[~lost].resample("D", on="ds")["y"].mean())
    assert found.doubts[0].startswith("a: -999 seems to stand for a missing value")


def test_an_outage_does_not_make_an_incomplete_first_or_last_day_usual():
    times = pd.date_range("2025-01-06 14:00", "2025-01-24 15:00", freq="h")
    times = times[(times < "2025-01-10 03:00") | (times >= "2025-01-11 21:00")]
    found = read(rows_at(times), freq="D", agg="sum")
    assert values(found).index[[0, -1]].day.tolist() == [7, 23]
    assert "a: rows are missing in 2025-01-10, 2025-01-11, and count as 0 there" in found.notes


def test_the_first_month_of_a_shop_that_opens_later_than_the_others_is_left_out():
    rows = receipts(days=420, each=5)
    later = rows[rows["ds"] >= "2025-03-21"].assign(unique_id="b")
    found = read(pd.concat([rows, later]), freq="MS", agg="sum")
    assert values(found, 1).index[0] == pd.Timestamp("2025-04-01")
    assert "b: the period of 2025-03-01 is incomplete, and is left out" in found.doubts
