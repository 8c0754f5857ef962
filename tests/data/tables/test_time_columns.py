"""A column of dates, periods or numbers gives the times that its writer meant."""

from __future__ import annotations

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.tables.dates.month_names import month_named
from ledgerfed.data.tables.dates.spellings import Spelling
from ledgerfed.data.tables.dates.time_columns import left_out, times_of
from ledgerfed.data.tables.dates.time_names import Role, role_of

MONTHS = pd.date_range("2019-11-01", periods=30, freq="MS")
QUARTERS = pd.date_range("2019-07-01", periods=12, freq="QS")
WEEKS = pd.date_range("2020-11-02", periods=30, freq="W-MON")
YEARS = pd.date_range("1995-01-01", periods=12, freq="YS")
DAYS = pd.date_range("2024-02-20", periods=30)
HOURS = pd.date_range("2024-02-28", periods=60, freq="h")
LANGUAGES = (
    "Januar Februar März April Mai Juni Juli August September Oktober November Dezember",
    "Jän Feb Mrz Apr Mai Jun Jul Aug Sept Okt Nov Dez",
    "janv. févr. mars avr. mai juin juil. août sept. oct. nov. déc.",
    "ene feb mar abr may jun jul ago sep oct nov dic",
    "gen feb mar apr mag giu lug ago set ott nov dic",
    "jan fev mar abr mai jun jul ago set out nov dez",
    "jan feb mrt apr mei jun jul aug sep okt nov dec",
    "sty lut mar kwi maj cze lip sie wrz paź lis gru",
)


def read(name, values, times, spelling=Spelling.DATE):
    column = times_of(name, values)
    assert (column.doubt, column.spelling) == (None, spelling)
    np.testing.assert_array_equal(column.values, np.array(times, dtype="datetime64[s]"))
    return column


@pytest.mark.parametrize(
    "form",
    [
        "%Y-%m",
        "%Y/%m",
        "%YM%m",
        "%Y%m",
        "%b %Y",
        "%Y %b",
        "%b-%y",
        "%y-%b",
        "%m/%Y",
        "%m.%Y",
        "%B, %Y",
        "%Y.%m",
    ],
)
def test_months_are_read_however_they_are_written(form):
    read("date", [month.strftime(form).upper() for month in MONTHS], MONTHS, Spelling.MONTH)


@pytest.mark.parametrize("names", LANGUAGES)
def test_months_are_named_in_european_languages(names):
    assert [month_named(name) for name in names.split()] == list(range(1, 13))
    read("ds", [f"{names.split()[m.month - 1]} {m.year}" for m in MONTHS], MONTHS, Spelling.MONTH)
    read("ds", [f"{d.day}. {names.split()[d.month - 1]} {d.year}" for d in DAYS], DAYS)


@pytest.mark.parametrize(
    "form", ["{y}-Q{q}", "{y}Q{q}", "Q{q} {y}", "{q}Q{y}", "{y}-{q}", "{y}{q}", "{y}.{q}"]
)
def test_quarters_begin_on_their_first_day(form):
    read("quarter", [form.format(y=q.year, q=q.quarter) for q in QUARTERS], QUARTERS, Spelling.QUARTER)


@pytest.mark.parametrize("form", ["%G-W%V", "%GW%V", "KW %V/%G", "%G-%V", "%G%V"])
def test_iso_weeks_begin_on_monday_and_2020_has_53(form):
    read("date", [week.strftime(form) for week in WEEKS], WEEKS, Spelling.ISO_WEEK)


def test_a_week_53_that_only_the_american_count_has_makes_weeks_begin_on_sunday():
    read("epiweek", [201452, 201453, 201501], ["2014-12-21", "2014-12-28", "2015-01-04"])


def test_years_may_be_numbers_or_seasons():
    read("year", YEARS.year.to_numpy(), YEARS, Spelling.YEAR)
    read("season", [f"{y}/{(y + 1) % 100:02}" for y in YEARS.year], YEARS, Spelling.YEAR)


@pytest.mark.parametrize("first", ["1949-01", "1965-01", "1995-01", "2021-01"])
def test_years_of_two_digits_stay_in_order(first):
    months = pd.date_range(first, periods=120, freq="MS")
    read("month", months.strftime("%b-%y").tolist(), months, Spelling.MONTH)


def test_days_without_a_year_are_no_months():
    assert "have no year" in times_of("date", DAYS.strftime("%b-%d").tolist()).doubt


@pytest.mark.parametrize(
    "form", ["%b-%d-%Y", "%a, %d %b %Y", "%A, %B %d, %Y", "%d%b%Y", "%Y-%b-%d", "%Y年%m月%d日", "%d. %m. %Y"]
)
def test_dates_may_have_words(form):
    read("ds", [day.strftime(form) for day in DAYS], DAYS)


@pytest.mark.parametrize("unit", ["s", "ms", "us", "ns"])
def test_unix_times_are_told_by_their_size(unit):
    assert read("ds", HOURS.as_unit(unit).asi8, HOURS).utc


def test_digits_of_a_date_and_its_hour_are_no_unix_time():
    assert not read("time", HOURS.strftime("%Y%m%d%H").astype(int).to_numpy(), HOURS).utc


def test_days_of_a_spreadsheet_are_dates_under_a_name_that_says_so():
    serial = ((HOURS - pd.Timestamp("1899-12-30")) / pd.Timedelta(days=1)).to_numpy().round(4)
    assert "as spreadsheets count" in read("date", serial, HOURS).note
    assert times_of("step", np.arange(45_000, 45_030)).spelling is Spelling.COUNT


@pytest.mark.parametrize("within", [0, 0.5])
def test_decimal_years_are_months_at_their_start_or_their_middle(within):
    read("time", np.round(MONTHS.year + (MONTHS.month - 1 + within) / 12, 3).tolist(), MONTHS, Spelling.MONTH)


@pytest.mark.parametrize(("name", "first"), [("ds", 0), ("ds", 1990), ("day", 1), ("whatever", -5)])
def test_other_whole_numbers_count_the_rows(name, first):
    read(name, np.arange(first, first + 84), np.arange(first, first + 84), Spelling.COUNT)


def test_fractions_of_a_second_are_noticed():
    assert times_of("ds", [f"2025-01-06 00:00:00.{tenth}" for tenth in range(10)]).finer
    assert "the smallest step is a second" in times_of("t", np.arange(30) / 10).doubt


def test_each_row_keeps_its_own_offset():
    cells = ["2025-03-30T00:00Z", "2025-03-30T03:00+02:00", "2025-03-30 04:00", "2025-03-29T22:00-0500"]
    column = read("ds", cells, pd.date_range("2025-03-30", periods=4, freq="h"))
    assert column.offsets.tolist() == [0, 7200, 7200, -18_000]


@pytest.mark.parametrize("form", ["%d/%m/%Y", "%m/%d/%Y"])
@pytest.mark.parametrize("times", [MONTHS, MONTHS[:6], QUARTERS], ids=["months", "few", "quarters"])
def test_the_calendar_tells_days_from_months(times, form):
    read("ds", times.strftime(form).tolist(), times)


def test_one_mistyped_date_does_not_turn_months_into_days():
    cells = MONTHS.strftime("%d/%m/%Y").tolist()
    cells[4] = "01/33/2020"
    cells[9] = "01/18/2020"
    assert np.isnat(times_of("ds", cells).values).nonzero()[0].tolist() == [4, 9]


def test_the_first_days_of_a_year_could_be_its_months():
    assert "day/month or month/day?" in times_of("ds", [f"01/{n:02}/2020" for n in range(1, 9)]).doubt


def test_a_few_rows_without_a_time_are_named_and_many_are_a_doubt():
    cells = DAYS.strftime("%Y-%m-%d").tolist()
    column = times_of("ds", [*cells, None, "2024-02-30"])
    assert column.doubt is None
    assert left_out(column).startswith("left out: row 31: the time is missing; row 32: '2024-02-30' is no")
    assert "row 31: 'soon' is no time" in times_of("ds", [*cells, *["soon"] * 5]).doubt
    assert "row 1: 'north' is no time" in times_of("ds", ["north", "south"]).doubt


@pytest.mark.parametrize(
    ("name", "role"),
    [
        ("Année", Role.YEAR),
        ("day_of_month", Role.DAY),
        ("MMWR WEEK", Role.WEEK),
        ("YearMonth", Role.TIME),
        ("created_at", Role.TIME),
        ("time (ms)", Role.TIME),
        ("sales per day", None),
        ("lead time", None),
    ],
)
def test_a_name_says_what_part_of_a_time_a_column_holds(name, role):
    assert role_of(name) is role
