"""The columns that name a table's series are found, and transactions are not taken for series."""

from __future__ import annotations

from itertools import product

import numpy as np
import pytest
from support.forecast.written_tables import DAYS, daily_rows, written

from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.data.tables.formats.simulation_files import read_files
from ledgerfed.data.tables.layout.schema import lay_out, long_rows
from ledgerfed.data.tables.read import read_dated
from ledgerfed.errors import InvalidValueError, NotFoundError


@pytest.fixture
def table(tmp_path):
    def write(header, *keys):
        """Write a row with a random amount for each day and each combination of the keys."""
        amounts = np.random.default_rng(0)
        rows = (",".join(map(str, [*row, amounts.integers(20, 200)])) for row in product(DAYS, *keys))
        return written(tmp_path / "a.csv", [header, *rows])

    return write


@pytest.mark.parametrize(
    ("header", "keys", "found"),
    [
        ("date,shop,item,sales", [("north", "south"), ("tea", "milk")], ("shop", "item")),
        ("date,shop,sales", [(1, 2, 3)], ("shop",)),
        ("date,store,item,sales", [(1, 2, 3), (10, 11)], ("store", "item")),
        ("date,shop,item,sales", [("north", "south"), (10, 11)], ("shop", "item")),
        ("date,name,code,unit,sales", [("North,N", "South,S"), ("kg",)], ("name",)),
        ("date,land,shop,sales", [("x,a", "x,b", "y,c")], ("shop",)),
        ("date,a,b,c,sales", ["xy", "xy", "xy"], ("a", "b", "c")),
    ],
)
def test_the_keys_are_found(table, header, keys, found):
    layout = lay_out(read_dated(str(table(header, *keys))))
    assert (layout.keys, layout.series, layout.target) == (found, " / ".join(found), "sales")


def test_several_keys_name_a_series_together(table):
    path = table("date,land,province,sales", ("x", "y"), ("", "west"))
    found = read_files([path], series="Province, land")
    assert (found.names.series, found.names.keys) == ("province / land", ("province", "land"))
    read = read_dated(str(path))
    assert set(long_rows(read, lay_out(read), ()).names) == {"x / ", "x / west", "y / ", "y / west"}
    with pytest.raises(NotFoundError, match="no column 'town'"):
        read_files([path], series="land,town")


def test_a_column_with_a_comma_in_its_name_is_one_key(table):
    path = table('date,"shop,item",shop,item,sales', ("a,x,x", "b,x,x"))
    assert read_files([path], series="shop,item").names.series == "shop,item"


def test_columns_that_split_the_rows_in_different_ways_are_asked_for(tmp_path):
    rows = [f"{day},{'ab'[n]},{'xy'[(n + day.day) % 2]},5" for day in DAYS for n in range(2)]
    with pytest.raises(InvalidValueError, match="shop and shift could; say so with --series"):
        read_files([written(tmp_path / "a.csv", ["date,shop,shift,sales", *rows])])


def test_rows_that_are_there_twice_are_not_several_series(tmp_path, table):
    assert read_files([written(tmp_path / "b.csv", daily_rows() + daily_rows()[1:])]).names.series == "series"
    rows = table("date,shop,sales", "ab").read_text().splitlines()
    assert read_files([written(tmp_path / "c.csv", rows + rows[1:30])]).names.series == "shop"


def test_a_series_that_began_late_is_found(tmp_path):
    rows = [f"{day},{shop},5" for shop, days in (("old", DAYS), ("new", DAYS[-10:])) for day in days]
    assert read_files([written(tmp_path / "a.csv", ["date,shop,sales", *rows])]).names.series == "shop"


def test_receipts_are_to_be_summed(table):
    path = table("date,shop,sales", "aaabbb")
    with pytest.raises(InvalidValueError, match=r"--agg sum \(and --freq D for days\).* --series shop"):
        read_files([path])
    found = read_files([path], timing=Timing(agg="sum"))
    assert (found.frame["series"].nunique(), len(found.frame)) == (1, 6 * len(DAYS))
    assert found.notes[-1].endswith("all 'shop' are taken together; for a series of each, add --series shop")


def test_the_number_of_a_receipt_names_no_series(tmp_path):
    rows = [f"{day},r{day.toordinal()}-{n},{n + 5}.5" for day in DAYS for n in range(3)]
    with pytest.raises(InvalidValueError, match="--agg sum"):
        read_files([written(tmp_path / "a.csv", ["date,receipt,amount", *rows])])


def test_series_stay_apart_when_their_rows_are_summed(table):
    assert read_files([table("date,shop,sales", "ab")], timing=Timing("W", "sum")).names.series == "shop"


def test_the_column_of_members_is_text_and_a_key_only_if_the_series_need_it(table):
    found = read_files([table("date,owner,shop,sales", ("1,a", "1,b", "2,c"))], member="Owner")
    assert (found.names.series, found.names.target, found.member) == ("shop", "sales", "owner")
    assert set(found.frame["owner"]) == {"1", "2"}
    assert read_files([table("date,shop,item,sales", "ab", "xy")], member="shop").names.keys == (
        "shop",
        "item",
    )
