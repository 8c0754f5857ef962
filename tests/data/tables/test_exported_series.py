"""Times, counters and codes as timetables, loggers and pandas export them."""

import numpy as np
import pandas as pd
import pytest
from support.forecast.exports import HOURS, flow

from ledgerfed.data.modalities.reading.column_proposal import propose_codes
from ledgerfed.data.modalities.reading.parquet_frames import read_parquet
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.data.tables.formats import parquet
from ledgerfed.data.tables.formats.simulation_files import read_files
from ledgerfed.data.tables.values.missing_codes import far_repeats
from ledgerfed.errors import InvalidValueError


def panels_of(path, target=None, timing=Timing()):
    found = read_files([path], target, timing=timing)
    return read_series(found.frame, 0, found.names, timing=timing).panels


@pytest.mark.parametrize("first_hour", [5, 18])
def test_hours_from_24_on_are_in_the_next_day(tmp_path, first_hour):
    trips = [
        (f"{day:%Y%m%d}", f"{hour}:10:00", 20 + hour % 3)
        for day in HOURS[::24]
        for hour in range(first_hour, 28)
    ]
    table = pd.DataFrame(trips, columns=["service_date", "service_arrival_time", "boardings"])
    table.to_csv(file := tmp_path / "board_alight.txt", index=False)
    (panel,) = panels_of(file, "boardings", Timing("D", "sum"))
    assert {*panel.target} == {sum(20 + hour % 3 for hour in range(first_hour, 28))}
    (hourly,) = panels_of(file, "boardings")
    assert hourly.target[hourly.times == np.datetime64("2026-03-03T02:10")] == 22


@pytest.mark.parametrize(("zone", "code"), [(" UTC", " %Z"), (" GMT", " GMT"), ("Z", "Z")])
def test_a_format_keeps_the_zone_that_its_cells_name(tmp_path, zone, code):
    table = pd.DataFrame(
        {"time": HOURS.strftime(f"%d.%m.%Y %H:%M{zone}"), "load": flow() + 99 * (HOURS.hour == 18)}
    )
    table[:120].to_csv(file := tmp_path / "utc.csv", index=False)
    timing = Timing(timezone="America/Chicago", time_format=f"%d.%m.%Y %H:%M{code}")
    (panel,) = panels_of(file, timing=timing)
    assert pd.Timestamp(panel.times[panel.target.argmax()]).hour == 12


@pytest.mark.parametrize(
    ("time_format", "remedy"),
    [
        ("%m/%d/%Y %H:%M %p", "write %I"),
        ("%m/%d/%Y %I:%M", "write %H"),
        ("%Y/%W", "2026-W05"),
        ("%U-%Y", "2026-W05"),
    ],
)
def test_a_format_that_would_lose_a_part_of_the_time_is_refused(time_format, remedy):
    with pytest.raises(InvalidValueError, match=remedy):
        Timing(time_format=time_format).checked()


@pytest.mark.parametrize("freq", ["M", "Q", "W", "D"])
def test_periods_of_pandas_in_parquet_are_dates(tmp_path, freq):
    periods = pd.period_range("2015-01", periods=40, freq=freq)
    pd.DataFrame({"month": periods, "load": flow()[:40]}).to_parquet(file := tmp_path / "months.parquet")
    starts = periods.to_timestamp()
    np.testing.assert_array_equal(panels_of(file)[0].times, starts)
    assert parquet._by_polars(file, series=True)["month"] == [*starts]
    assert [*read_parquet(file)["month"]] == [*starts]


@pytest.mark.parametrize("records", [np.arange(336), 48_211 + np.arange(336) % 200, np.arange(336)[::-1]])
def test_a_loggers_counter_is_no_series_and_its_code_no_value(tmp_path, records):
    air = flow()
    air[[50, 51, 300]], air[[7, 9]] = -7999, 7999
    table = pd.DataFrame({"TIMESTAMP": HOURS, "RECORD": records, "AirT_Avg": air})
    table.to_csv(file := tmp_path / "logger.csv", index=False)
    (panel,) = panels_of(file)
    np.testing.assert_array_equal(panel.target, np.where(abs(air) == 7999, np.nan, air))


@pytest.mark.parametrize(
    ("value", "rows", "certain", "doubtful"),
    [
        (-6999, 2, [-6999], []),
        (-6999, 120, [-6999], []),
        (6553.5, 4, [6553.5], []),
        (850, 4, [], [850]),
        (-127, 4, [], [-127]),
        (10_000, 4, [], [10_000]),
        (850, 2, [], []),
        (100, 9, [], []),
        (365, 60, [], []),
        (1826, 250, [], []),
    ],
)
def test_a_value_is_judged_by_how_far_it_lies_and_how_often_it_comes(value, rows, certain, doubtful):
    values = flow()
    values[:rows] = value
    assert far_repeats(values) == propose_codes(values) == (certain, doubtful)


def test_zero_is_no_code():
    assert far_repeats(np.r_[np.zeros(9), 1000 + flow() / 100]) == ([], [])


@pytest.mark.parametrize("seed", range(5))
def test_no_value_of_a_skewed_or_rounded_measurement_is_taken_for_a_code(seed):
    random = np.random.default_rng(seed)
    for _ in range(100):
        values = random.lognormal(random.uniform(0, 5), random.uniform(0.1, 2), random.integers(20, 500))
        assert far_repeats(values.round(random.integers(0, 3))) == ([], [])


def test_a_value_in_doubt_is_asked_about_and_can_be_confirmed():
    table = pd.DataFrame(
        {"unique_id": "a", "ds": HOURS, "y": np.where(np.arange(336) % 80 == 9, 850, flow())}
    )
    with pytest.raises(InvalidValueError, match=r"850 comes 5 times.*--keep-unusual"):
        read_series(table, 0)
    assert read_series(table, 0, keep_unusual=True).panels[0].target.max() == 850
    with pytest.raises(InvalidValueError, match="850 comes 5 times"):
        read_series(table, 0, timing=Timing("D", "mean"))


@pytest.mark.parametrize("first_year", [1946, 1960, 1995])
def test_a_format_reads_two_digit_years_and_the_hour_24_as_the_guess_does(tmp_path, first_year):
    months = pd.date_range(f"{first_year}-01-01", periods=300, freq="MS")
    cells = (months - pd.Timedelta("1D")).strftime("%d/%m/%y 24:00")
    pd.DataFrame({"time": cells, "load": flow()[:300]})[1:].to_csv(file := tmp_path / "t.csv", index=False)
    (panel,) = panels_of(file, timing=Timing(time_format="%d/%m/%y %H:%M"))
    np.testing.assert_array_equal(panel.times, months[1:])
