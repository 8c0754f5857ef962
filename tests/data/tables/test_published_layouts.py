"""Generated tables in the layouts of statistical offices, weather services and exchanges are read."""

from __future__ import annotations

import numpy as np
import pandas as pd
import polars as pl
import pytest
from support.forecast.written_tables import written

from ledgerfed import limits
from ledgerfed.data.tables.formats import parquet
from ledgerfed.data.tables.formats.simulation_files import read_files
from ledgerfed.data.tables.grid.series_rows import SeriesRows
from ledgerfed.data.tables.values.missing_codes import coded
from ledgerfed.data.tables.values.outliers import without_unusual
from ledgerfed.errors import InvalidValueError

MONTHS = pd.date_range("2001-01-01", periods=36, freq="MS")
WEEKS = pd.period_range("2025-01-06", periods=36, freq="W")
HOURS = pd.date_range("2025-01-13", periods=36, freq="h")
HOUR = pd.Timedelta(hours=1)


@pytest.fixture
def read(tmp_path):
    return lambda rows, **options: read_files([written(tmp_path / "a.csv", rows)], **options)


def lines(times, form):
    return [form(time, 100 + at) for at, time in enumerate(times)]


def values_by_time(found):
    return dict(zip(found.frame[found.names.time], found.frame[found.names.target], strict=True))


def counting(times):
    return {time: 100 + at for at, time in enumerate(times)}


LAYOUTS = {
    "years counted from 1": (["Month,y"], MONTHS, lambda t, v: f"{t.year - 2000}-{t:%m},{v}"),
    "month and short year": (["when,y"], MONTHS, lambda t, v: f"{t:%m/%y},{v}"),
    "spaces": (["# a, b and c", "# year month y"], MONTHS, lambda t, v: f" {t.year} {t.month:3}   {v}"),
    "digits under a German name": (["ID;MESS_DATUM;y"], HOURS, lambda t, v: f"44;{t:%Y%m%d%H};{v}"),
    "spans": (["MTU (CET),y"], HOURS, lambda t, v: f"{t:%d.%m.%Y %H:%M} - {t + HOUR:%d.%m.%Y %H:%M},{v}"),
    "weeks of pandas": (["week,y"], WEEKS.start_time, lambda t, v: f"{t.to_period('W')},{v}"),
    "a wider table above": (
        ["latitude,longitude,elevation,timezone", "52.5,13.4,38.0,GMT", "", "time,y"],
        HOURS,
        lambda t, v: f"{t:%Y-%m-%dT%H:%M},{v}",
    ),
    "dollars": (["date,y,volume"], MONTHS, lambda t, v: f"{t:%F},${v}.00,{7 * v}"),
    "per cent": (["date,y"], MONTHS, lambda t, v: f"{t:%F},{v} %"),
    "provisional": (["date,y"], MONTHS, lambda t, v: f"{t:%F},{v}{'(P)' * (v > 133)}"),
}


@pytest.mark.parametrize(("head", "times", "form"), LAYOUTS.values(), ids=LAYOUTS)
def test_each_value_is_read_with_its_time(read, head, times, form):
    assert values_by_time(read([*head, *lines(times, form)], target="y")) == counting(times)


def test_the_only_column_with_numbers_is_the_target_despite_its_unit(read):
    found = read(["date,price", *lines(MONTHS, lambda t, v: f"{t:%F},€{v}")])
    assert values_by_time(found) == counting(MONTHS)
    assert "cells such as '€100' were read as '100'" in "\n".join(found.notes)


@pytest.mark.parametrize("form", [lambda v: f"{'$€'[v % 2]}{v}", lambda v: f"{v}{' b' * (v == 120)}"])
def test_mixed_currencies_and_letters_that_may_be_units_are_refused(read, form):
    with pytest.raises(InvalidValueError, match=r"'\$100'|'120 b'"):
        read(["date,y", *lines(MONTHS, lambda t, v: f"{t:%F},{form(v)}")], target="y")


def test_flags_beside_values_across_are_taken_off(read):
    cells = [": c", "101 b", *(f"{v} " for v in range(102, 135)), "135 ep"]
    header = "\t".join(["unit,geo\\time", *MONTHS.strftime("%Y-%m ")])
    found = read([header, *("\t".join([name, *cells]) for name in ("PC,AT", "PC,BE"))])
    np.testing.assert_array_equal(found.frame["value"], [np.nan, *range(101, 136)] * 2)


def test_a_row_for_each_month_with_a_column_for_each_year_is_one_series(read):
    rows = lines(MONTHS[:12], lambda t, v: f"{t:%b},{v},{v + 12},{v + 24}".upper())
    assert values_by_time(read(["Month,2001,2002,2003", *rows])) == counting(MONTHS)


def test_between_spaces_only_the_last_cells_may_be_blank(read):
    rows = ["year    y    x", *(f"{year}  100  200" for year in range(2000, 2020))]
    assert read([*rows, "2020  101"], target="y").frame["y"].iloc[-1] == 101
    with pytest.raises(InvalidValueError, match="line 22 lacks a cell between others"):
        read([*rows, "2020       201"], target="y")


def test_days_without_a_year_are_no_months(read):
    with pytest.raises(InvalidValueError, match="'date' holds '01-01'"):
        read(["date,y", *lines(pd.date_range("2025", periods=365), lambda t, v: f"{t:%m-%d},{v}")])


def test_a_first_row_of_numbers_is_not_taken_for_names(read):
    assert values_by_time(read(lines(MONTHS, lambda t, v: f"{t:%Y;%m};{v}"))) == counting(MONTHS)


def test_a_name_that_all_rows_lack_is_asked_for(read):
    with pytest.raises(InvalidValueError, match="add the missing names"):
        read(["date,y", *lines(MONTHS, lambda t, v: f"{t:%F},{v},1")])


def test_a_lone_year_is_right_if_another_series_has_it():
    def years(name, numbers):
        times = np.array([str(year) for year in numbers], "datetime64[s]")
        return SeriesRows(name, times, np.full(len(times), 5.0), {})

    sparse = years("sparse", [*range(1980, 2005), 2021])
    assert without_unusual([sparse, years("full", range(1980, 2023))])[1] == ()
    (note,) = without_unusual([sparse, years("short", range(1980, 2005))])[1]
    assert note.startswith("sparse, 2021")


def test_minus_9_99_is_a_code_among_small_values_but_not_as_a_refund_or_a_frost():
    def codes(low, high):
        return coded(np.append(np.linspace(low, high, 50), [-9.99, -9.99])).sum()

    assert (codes(-3, 3), codes(5, 500), codes(-8, 25)) == (2, 0, 0)


def test_polars_measures_the_texts_of_a_parquet_file_before_it_loads_them(tmp_path, monkeypatch):
    path = tmp_path / "a.parquet"
    pl.DataFrame({"y": range(500)}).write_parquet(path)
    monkeypatch.setattr(parquet, "find_spec", lambda name: name == "polars")
    assert parquet.read_columns(path, series=True) == {"y": list(range(500))}
    pl.DataFrame({"y": range(500), "text": ["x" * 1000] * 500}).write_parquet(path)
    monkeypatch.setattr(limits, "MOST_BYTES", 400_000)
    with pytest.raises(InvalidValueError, match="takes 500,000 bytes unpacked"):
        parquet.read_columns(path, series=True)
