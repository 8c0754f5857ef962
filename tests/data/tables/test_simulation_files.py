"""Files become the series of a simulation, and what is not clear is asked for."""

from pathlib import Path

import pytest
from support.forecast.daily_series import daily
from support.forecast.written_tables import DAYS, VALUES, daily_rows, written

from ledgerfed.data.tables.formats.simulation_files import read_files
from ledgerfed.data.tables.read import read_table
from ledgerfed.data.tables.table import Kind
from ledgerfed.errors import InvalidValueError, NotFoundError


def test_several_files_are_a_series_each(tmp_path):
    paths = [written(tmp_path / f"{name}.csv", daily_rows(";")) for name in ("nord", "süd")]
    found = read_files(paths)
    assert found.frame["series"].unique().tolist() == ["nord", "süd"]
    assert found.frame["riders"].tolist() == [*VALUES, *VALUES]
    assert found.notes == ("2 files, 'riders' by 'day' in each",)


@pytest.mark.parametrize(
    ("places", "names"),
    [
        (["altdorf/riders", "bergheim/riders"], ["altdorf", "bergheim"]),
        (["2025/north", "2026/north", "2026/south"], ["2025/north", "2026/north", "2026/south"]),
    ],
)
def test_files_with_the_same_name_are_told_apart_by_their_folders(tmp_path, monkeypatch, places, names):
    paths = [tmp_path / f"{place}.csv" for place in places]
    for path in paths:
        path.parent.mkdir(exist_ok=True)
        written(path, daily_rows())
    assert read_files(paths).frame["series"].unique().tolist() == names
    monkeypatch.chdir(paths[0].parent)
    assert read_files([Path(paths[0].name), *paths[1:]]).frame["series"].unique().tolist() == names
    with pytest.raises(InvalidValueError, match="is there twice"):
        read_files([paths[0], *paths])


def test_a_long_table_names_its_series_in_a_column_of_text(tmp_path):
    daily(30).rename(columns={"unique_id": "site", "ds": "day"}).to_csv(tmp_path / "all.csv", index=False)
    found = read_files([tmp_path / "all.csv"])
    assert (found.names.series, found.names.time, found.names.target) == ("site", "day", "y")


def test_a_wide_table_holds_a_series_in_each_column(tmp_path):
    wide = daily(30).pivot(index="ds", columns="unique_id", values="y").reset_index()
    wide.to_csv(tmp_path / "wide.csv", index=False)
    found = read_files([tmp_path / "wide.csv"])
    assert sorted(found.frame["series"].unique()) == sorted(daily(30)["unique_id"].unique())
    assert len(found.frame) == 8 * 30


def test_counts_that_look_like_dates_are_none(tmp_path):
    rows = ["day,count", *(f"{day},{20150101 + 7 * place}" for place, day in enumerate(DAYS))]
    table = read_table(str(written(tmp_path / "a.csv", rows)))
    assert table.columns["count"].kind is Kind.NUMBER


@pytest.mark.parametrize(
    ("text", "options", "said"),
    [
        ("day,a\n2026-01-01,1\n2026-01-01,2\n", {}, "which column names the series"),
        ("a,b\n1,2\n", {}, "no column of times"),
        ("day,s,a,b\n2026-01-01,x,1,2\n2026-01-02,x,1,2\n", {}, "a or b? Say so with --target"),
        (
            "day,s,a\n2026-01-01,x,1\n2026-01-02,x,1\n",
            {"target": "riders"},
            "no column 'riders', only day, s, a",
        ),
        ("day\n", {}, "needs a line of column names"),
    ],
)
def test_what_is_not_clear_is_asked_for_by_the_option_that_settles_it(tmp_path, text, options, said):
    with pytest.raises((InvalidValueError, NotFoundError)) as caught:
        read_files([written(tmp_path / "t.csv", text.splitlines())], **options)
    assert said in str(caught.value)


def test_a_file_that_is_not_there(tmp_path):
    with pytest.raises(NotFoundError, match="there is no table"):
        read_files([tmp_path / "none.csv"])


def test_names_of_holidays_beside_series_in_columns_are_kept(tmp_path):
    wide = daily(30).pivot(index="ds", columns="unique_id", values="y").reset_index()
    wide["holiday"] = ["Christmas" if row % 10 == 0 else None for row in range(len(wide))]
    wide.to_csv(tmp_path / "wide.csv", index=False)
    found = read_files([tmp_path / "wide.csv"], series="columns").frame
    assert (found["holiday"] == "Christmas").sum() == 3 * found["series"].nunique()
