"""Years and their parts are found in columns that have no names."""

from __future__ import annotations

import pandas as pd
import pytest
from support.forecast.written_tables import written

from ledgerfed.data.tables.formats.simulation_files import read_files
from ledgerfed.errors import InvalidValueError

MONTHS = pd.date_range("2021-01-01", periods=36, freq="MS")


@pytest.fixture
def read(tmp_path):
    return lambda rows, **options: read_files([written(tmp_path / "a.csv", rows)], **options)


TITLES = ["Visitors over time;;", "Generated;;", ";;Visitors", ";;number"]
QUARTERS = pd.date_range("2015-01-01", periods=24, freq="QS")
WEEKS = pd.date_range("2021-01-04", periods=104, freq="7D")
DAYS = pd.date_range("2021-01-01", periods=400)

LAYOUTS = {
    "names": (TITLES, MONTHS, lambda t: f"{t.year};{t:%B}"),
    "month first": (TITLES, MONTHS, lambda t: f"{t:%b};{t.year}"),
    "merged years": (TITLES, MONTHS, lambda t: f"{t.year if t.month == 1 else ''};{t:%B}"),
    "numbers": (TITLES, MONTHS, lambda t: f"{t:%Y;%m}"),
    "newest first": (TITLES, MONTHS[::-1], lambda t: f"{t.year};{t.month}"),
    "only the year named": (["Year;;Visitors"], MONTHS, lambda t: f"{t.year};{t:%B}"),
    "only the month named": ([";Month;Visitors"], MONTHS, lambda t: f"{t.year};{t.month}"),
    "other names": (["A;B;Visitors"], MONTHS, lambda t: f"{t.year};{t:%B}"),
    "quarters": (TITLES, QUARTERS, lambda t: f"{t.year};{t.quarter}. Quartal"),
    "quarters as numbers": (TITLES, QUARTERS, lambda t: f"{t.year};{t.quarter}"),
    "weeks": (TITLES, WEEKS, lambda t: f"{t:%G;W%V}"),
    "days": ([";;;Visitors"], DAYS, lambda t: f"{t.year};{t.month};{t.day}"),
}


@pytest.mark.parametrize(("head", "times", "form"), LAYOUTS.values(), ids=LAYOUTS)
def test_each_value_gets_its_time_and_a_note_says_how(read, head, times, form):
    found = read([*head, *(f"{form(t)};{100 + at}" for at, t in enumerate(times)), "____", "Source: none"])
    assert found.names.target == "Visitors"
    assert list(found.frame[found.names.time]) == list(times)
    assert list(found.frame["Visitors"]) == list(range(100, 100 + len(times)))
    assert "(read as " in "\n".join(found.notes)


def test_unnamed_text_beside_them_names_the_series(read):
    found = read([";;;Visitors", *(f"{n};{t:%Y;%B};{len(n)}" for n in ("east", "north") for t in MONTHS)])
    totals = found.frame.groupby(found.names.series)["Visitors"].sum()
    assert totals.to_dict() == {"east": 4 * 36, "north": 5 * 36}


def test_quarters_that_the_user_names_as_times_are_no_months(read):
    found = read([*TITLES, *(f"{t.year};Q{t.quarter};5" for t in QUARTERS)], time="unnamed 1,unnamed 2")
    assert list(found.frame[found.names.time]) == list(QUARTERS)


def test_numbers_that_are_no_part_of_a_year_are_asked_for(read):
    with pytest.raises(InvalidValueError, match="write what they hold into the header"):
        read([*TITLES, *(f"{year};{n};{year % 7 + n}" for year in range(2000, 2020) for n in range(1, 8))])


def test_twelve_numbered_shops_stay_series(read):
    rows = (f"{year};{shop};{year % 7 + shop}.5" for year in range(2000, 2020) for shop in range(1, 13))
    assert read(["year;shop;y", *rows]).names.series == "shop"
