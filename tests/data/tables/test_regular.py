"""Rows as they are published get a calendar frequency and a local clock; what does not fit is named."""

from __future__ import annotations

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.regression import Basis
from ledgerfed.data.series.frequency import DAY, Frequency, Rule
from ledgerfed.data.tables import dataframe, panels
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.profile import survey
from ledgerfed.data.tables.public_holidays import CALENDAR, PUBLIC_HOLIDAY
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError, NotFoundError

DAYS = pd.date_range("2025-01-06", periods=42)
HOURS = pd.date_range("2025-01-06", periods=200, freq="h")
AUTUMN = pd.date_range("2025-10-24", periods=96, freq="h", tz="Europe/Berlin")
MONTH = Frequency(1, Rule.MONTHS)


def series(times, name="a"):
    return pd.DataFrame({"unique_id": name, "ds": times, "y": 100.0 + np.arange(len(times)) % 7})


def read(*frames, keep_unusual=False, **timing):
    return read_series(pd.concat(frames), 1, keep_unusual=keep_unusual, timing=Timing(**timing))


def following(found):
    return pd.Timestamp(found.panels[0].times[-1])


def said(found, words):
    return any(words in note for note in found.notes)


def written(tmp_path, frame, **options):
    frame.to_csv(tmp_path / "rows.csv", index=False)
    return Source(str(tmp_path / "rows.csv"), **options)


@pytest.mark.parametrize(
    ("first", "freq", "words"),
    [
        ("2020-01-01", "MS", "1 month"),
        ("2020-01-31", "ME", "1 month"),
        ("2020-01-15", pd.DateOffset(months=1), "1 month"),
        ("2020-01-01", "QS", "1 quarter"),
        ("2020-02-29", "QE-NOV", "1 quarter"),
        ("2000-06-30", "6ME", "2 quarters"),
        ("1980-01-01", "YS", "1 year"),
        ("1950-12-31", "2YE", "2 years"),
        ("2020-01-05", "W", "1 week"),
        ("2020-01-06", "28D", "4 weeks"),
        ("2020-01-06", "30D", "30 days"),
    ],
)
def test_calendar_frequencies_are_found_despite_gaps_and_go_on_as_in_pandas(first, freq, words):
    times = pd.date_range(first, periods=31, freq=freq)
    found = read(series(times[:-1].delete([3, 4, 17])))
    assert (str(found.frequency), found.notes[1:]) == (words, ())
    assert list(found.panels[0].times) == list(times)


def test_the_thirtieth_of_each_month_is_the_last_day_only_in_february():
    times = [pd.Timestamp("2023-01-30") + pd.DateOffset(months=n) for n in range(14)]
    assert following(read(series(times))) == pd.Timestamp("2024-03-30")


@pytest.mark.parametrize(("freq", "day"), [("BMS", "2023-01-01"), ("BME", "2023-01-31")])
def test_first_and_last_business_days_are_months(freq, day):
    found = read(series(pd.date_range("2020-01-01", periods=36, freq=freq)))
    assert (found.frequency, following(found)) == (MONTH, pd.Timestamp(day))
    assert said(found, "off the grid of one row every 1 month")


def test_weekdays_stay_daily_unless_business_days_are_asked_for():
    rows = series(pd.bdate_range("2025-01-06", periods=40))
    assert following(read(rows)) == pd.Timestamp("2025-03-01")
    assert following(read(rows, freq="B")) == pd.Timestamp("2025-03-03")
    assert len(read(rows, freq="B").panels[0]) == 41


def test_a_founder_and_a_partner_read_months_whichever_day_dates_them(tmp_path):
    assert survey(written(tmp_path, series(pd.date_range("2020", periods=60, freq="MS")))).frequency == MONTH
    basis = Basis("y", "", MONTH.period, (1,), rule=Rule.MONTHS)
    rows = read_member(written(tmp_path, series(pd.date_range("2020", periods=60, freq="ME"))), basis)
    assert rows.panels[0].grid([60])[0] == np.datetime64("2025-01-31")
    with pytest.raises(InvalidValueError, match=r"every 1 day, the federation one every 1 month; .*--agg"):
        read_member(written(tmp_path, series(DAYS)), basis)


@pytest.mark.parametrize(("early", "late"), [(0, 2), (-3, 3), (20, 40)])
def test_a_clock_with_jitter_is_put_on_its_round_grid_with_a_note(early, late):
    grid = pd.date_range("2025-01-06", periods=301, freq="10min")
    jitter = pd.to_timedelta(np.random.default_rng(0).integers(early, late + 1, 300), "s")
    found = read(series(grid[:-1] + jitter).drop([7, 8, 90]))
    expected = grid + pd.Timedelta(seconds=30 * (early > 0))
    assert list(found.panels[0].times) == list(expected)
    assert said(found, "off the grid of one row every 10 minutes")


def test_a_logger_that_drifts_keeps_its_step():
    seconds = np.cumsum(np.random.default_rng(0).integers(600, 606, 2_000))
    assert read(series(pd.Timestamp("2025") + pd.to_timedelta(seconds, "s"))).frequency == Frequency(600)


def test_a_daily_reading_at_about_the_same_hour_is_one_row_a_day():
    minutes = pd.to_timedelta(np.random.default_rng(0).integers(330, 391, len(DAYS)), "min")
    assert following(read(series(DAYS + minutes))) == pd.Timestamp("2025-02-17 06:00")
    local = pd.date_range("2025-03-01 06:00", "2025-04-13 06:00", tz="Europe/Berlin")
    found = read(series(local.astype(str)))
    assert (found.step, found.newest, found.notes[1:]) == (DAY, np.datetime64("2025-04-13T04:00"), ())


@pytest.mark.parametrize("unit", ["s", "min"])
def test_irregular_rows_are_never_snapped_and_the_options_are_named(unit):
    steps = np.random.default_rng(0).integers(1, 400, 300).cumsum()
    with pytest.raises(InvalidValueError, match=r"irregular times.*--freq and --agg.*freq= and agg="):
        read(series(pd.Timestamp("2025") + pd.to_timedelta(steps, unit)))


def test_freq_alone_dates_irregular_rows_by_their_period_if_each_has_its_own():
    rows = series(DAYS + pd.to_timedelta(np.random.default_rng(0).integers(0, 1_440, len(DAYS)), "min"))
    assert list(read(rows, freq="D").panels[0].times[:-1]) == list(DAYS)
    with pytest.raises(InvalidValueError, match=r"freq says one every 1 week; .*--agg"):
        read(rows, freq="W")


def test_a_row_between_the_hours_is_ignored_without_a_value_and_named_with_one():
    stray = series([pd.Timestamp("2025-01-14 07:21:49")])
    assert read(series(HOURS), stray.assign(y=np.nan)).notes[1:] == ()
    found = read(series(HOURS), stray)
    np.testing.assert_array_equal(found.panels[0].target[:-1], series(HOURS)["y"])
    assert "2025-01-14T07:21:49" in found.doubts[0]


def test_identical_rows_count_once():
    found = read(series(DAYS), series(DAYS)[7:14])
    np.testing.assert_array_equal(found.panels[0].target[:-1], series(DAYS)["y"])
    assert said(found, "counted once: 2025-01-13, 2025-01-14, 2025-01-15 and 4 more")


@pytest.mark.parametrize("freq", ["h", "15min"])
@pytest.mark.parametrize("given", ["zone", "offsets", "naive", "naive with timezone"])
def test_the_hour_that_occurs_twice_is_averaged_with_a_note(given, freq):
    times = pd.date_range(AUTUMN[0], AUTUMN[-1], freq=freq)
    walls, rows = times.tz_localize(None), series(times).assign(y=100.0 + np.arange(len(times)))
    rows["ds"] = {"zone": times, "offsets": times.astype(str)}.get(given, walls)
    found = read(rows, timezone="Europe/Berlin" if "timezone" in given else None)
    np.testing.assert_array_equal(found.panels[0].target[:-1], rows.groupby(walls)["y"].mean())
    assert said(found, "the hour from 2025-10-26T02:00:00 is there twice")


def test_different_values_for_one_time_name_the_cause_and_cost_only_that_time_or_series():
    other = series(DAYS)[3:4].assign(y=7.0)
    with pytest.raises(InvalidValueError, match=r"two rows for 2025-01-09 with different values.*--agg"):
        read(series(DAYS), other)
    found = read(series(DAYS), other, series(DAYS, "b"), series(DAYS, "c"), series(DAYS, "c").assign(y=1.0))
    assert [int(np.isnan(panel.target[:-1]).sum()) for panel in found.panels] == [1, 0]
    assert said(found, "'c' is left out: it has two rows for 2025-01-06")
    assert said(found, "a: left out: two rows for 2025-01-09")


def test_times_below_a_second_name_the_smallest_step():
    with pytest.raises(InvalidValueError, match="the smallest step is a second"):
        read(series(pd.date_range("2025", periods=200, freq="100ms")))


def test_each_series_keeps_its_own_offsets_and_plain_utc_needs_no_zone():
    zones = {"a": "Asia/Tokyo", "b": "America/New_York", "c": "UTC"}
    found = read(*(series(HOURS.tz_localize(zone).astype(str), name) for name, zone in zones.items()))
    assert [panel.zone and panel.zone.offsets for panel in found.panels] == [(32_400,), (-18_000,), None]
    assert {panel.times[0] for panel in found.panels} == {HOURS[0].to_datetime64()}


def test_timezone_converts_utc_and_finds_local_midnights():
    midnights = pd.date_range("2025-03-01", periods=42, tz="Europe/Berlin").tz_convert("UTC")
    (days,) = read(series(midnights), timezone="Europe/Berlin").panels
    assert (days.zone, days.times[-1]) == (None, np.datetime64("2025-04-12"))
    (hours,) = read(series(HOURS.tz_localize("UTC")), timezone="Asia/Tokyo").panels
    assert (hours.zone.name, hours.times[0]) == ("Asia/Tokyo", np.datetime64("2025-01-06T09:00"))


def test_rows_that_are_regular_only_in_utc_stay_on_the_newest_offset():
    times = pd.date_range("2025-03-20", periods=60, freq="6h", tz="UTC").tz_convert("Europe/Berlin")
    (panel,) = read(series(times)).panels
    assert panel.zone.offsets == (7_200,)
    assert list(panel.instants(panel.times[:-1])) == list(times.tz_convert(None))


@pytest.mark.parametrize(
    ("bad", "why"),
    [
        (series(DAYS, "c").assign(y=np.nan), "has no value"),
        (series(HOURS, "c"), "has a row every 1 hour, others every 1 day"),
        (series(pd.date_range("2024", periods=14, freq="MS"), "c"), "has a row every 1 month"),
        (series(DAYS[0] + pd.to_timedelta(np.arange(60) ** 3, "s"), "c"), "has irregular times"),
    ],
)
def test_one_bad_series_is_named_and_never_stops_the_others(bad, why):
    found = read(series(DAYS), series(DAYS, "b"), bad)
    assert [panel.name for panel in found.panels] == ["a", "b"]
    assert found.doubts[0].startswith(f"'c' is left out: it {why}")


def test_a_series_that_spans_too_many_steps_is_left_out_even_if_its_date_is_confirmed():
    far = series(HOURS.insert(200, pd.Timestamp("2205")), "c")
    found = read(series(HOURS), far, keep_unusual=True)
    assert (len(found.panels), found.newest) == (1, HOURS[-1].to_datetime64())
    with pytest.raises(InvalidValueError, match=r"'c' spans .* steps"):
        read(far, keep_unusual=True)


def test_a_mistyped_year_does_not_move_the_forecasts_nor_does_a_slip_on_the_newest_day():
    typed, slipped = series(DAYS), series(DAYS)
    typed.loc[20, "ds"], slipped.loc[41, "y"] = pd.Timestamp("2052-01-26"), 10_600.0
    alone = series([pd.Timestamp("2052-01-26")], "c")
    for frames in ([typed, series(DAYS, "b")], [slipped], [series(DAYS), alone]):
        found = read(*frames)
        assert (found.newest, len(found.doubts)) == (np.datetime64("2025-02-16"), 1)


def test_thousands_of_like_notes_take_one_line():
    rows = pd.concat([series(DAYS, f"s{number:02}") for number in range(40)])
    (note,) = read(rows, rows[rows["ds"] == DAYS[0]]).notes[1:]
    assert note.startswith("s00, s01")
    assert "more: rows with the same value" in note


@pytest.mark.parametrize(
    ("module", "limit", "words"),
    [
        (dataframe, "MOST_ROWS", "has 4 rows"),
        (dataframe, "MOST_COLUMNS", "has 3 columns"),
        (panels, "MOST_SERIES", "has 2 series"),
        (panels, "MOST_ROWS", "missing ones included"),
    ],
)
def test_limits_are_named_with_the_count(monkeypatch, module, limit, words):
    monkeypatch.setattr(module, limit, 1)
    with pytest.raises(InvalidValueError, match=f"{words}, and the limit is 1;"):
        read(series(DAYS[:2]), series(DAYS[:2], "b"))


def holidays_of(panel):
    calendar = panel.modality(CALENDAR)
    return {str(day)[:10] for day in calendar.times[calendar.values[:, 0] == 1]}


def test_each_series_gets_the_holidays_of_its_country_and_months_get_a_note():
    german, french = read(series(DAYS), series(DAYS, "b"), country={"a": "DE", "b": "FR"}).panels
    assert "2025-10-03" in holidays_of(german) - holidays_of(french)
    assert "2025-07-14" in holidays_of(french) - holidays_of(german)
    months = read(series(pd.date_range("2020", periods=30, freq="MS")), country="DE")
    assert months.panels[0].modalities == ()
    assert said(months, "public holidays are not used")
    with pytest.raises(NotFoundError, match="a country is given for 'z'"):
        read(series(DAYS), country={"z": "DE"})


def test_zeros_on_public_holidays_are_closed_days():
    rows = series(pd.date_range("2025-03-01", "2025-06-30"))
    shut = rows["ds"].isin(
        pd.to_datetime(["2025-04-18", "2025-04-21", "2025-05-01", "2025-05-29", "2025-06-09"])
    )
    found = read(rows.assign(y=rows["y"].mask(shut, 0.0)), country="DE")
    np.testing.assert_array_equal(np.isnan(found.panels[0].target[:-1]), shut)


def test_a_node_has_the_calendar_of_its_country_if_the_basis_has_public_holidays(tmp_path):
    plain, source = Basis("y", "", DAY, (1,)), written(tmp_path, series(DAYS), country="FR")
    (panel,) = read_member(source, Basis("y", "", DAY, (1,), (PUBLIC_HOLIDAY,))).panels
    assert "2025-07-14" in holidays_of(panel)
    without = read_member(source, plain)
    assert without.panels[0].modalities == ()
    assert said(without, "the country is not used")


def test_quarterly_values_in_a_table_of_months_are_quarters():
    rows = series(pd.date_range("2020", periods=60, freq="MS"))
    found = read(rows.assign(y=rows["y"].where(rows.index % 3 == 0)))
    assert (str(found.frequency), following(found)) == ("1 quarter", pd.Timestamp("2025-01-01"))
