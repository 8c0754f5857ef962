"""A site's cells and files, as people save them, against a plan's codebook."""

import re
import sqlite3
import stat
from contextlib import closing

import numpy as np
import pandas as pd
import pyreadstat
import pytest

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError, NotFoundError, StoreError
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.rows import Rows, rows_of
from ledgerfed.tasks.statistics.site_file import read_rows

NAN = float("nan")
NUMBER = {"range": [0, 2000]}


def plan_of(**columns):
    return make_plan([{"kind": "describe", "columns": [*columns]}], columns)


def read(cells, entry, *, event=False):
    curves = [{"kind": "kaplan_meier", "time": "t", "event": "x"}]
    plan = make_plan(curves, {"t": NUMBER, "x": entry}) if event else plan_of(x=entry)
    return rows_of({"x": cells, "t": [1] * len(cells)}, plan, place="site")


@pytest.mark.parametrize(
    ("levels", "cells", "places"),
    [
        (["1", "2"], [2, 1.0, "2.0", " 1", "02", None], [1, 0, 1, 0, 1, NAN]),
        ([1.0, 2.5], ["2,5", "1", "NA", "."], [1, 0, NAN, NAN]),
        (["0.1", "0.2"], np.array([0.2, 0.1], np.float32), [1, 0]),
        (["007", "7"], ["7", "007"], [1, 0]),
        (["False", "True"], [True, False], [1, 0]),
        ([False, True], ["TRUE", "False", "1", "n", "unknown"], [1, 0, 1, 0, NAN]),
        ([0, 1], pd.array([True, None, False]), [1, NAN, 0]),
        (["Y", "N"], [0, 1], [1, 0]),
        (["no", "yes"], ["T", "F"], [1, 0]),
        (["None", "NA", "-", "unknown"], ["NA", "None", "-", "unknown", "", "?"], [1, 0, 2, 3, NAN, NAN]),
        (["a", "A"], ["A", "a"], [1, 0]),
        (["low dose", "Ärzte"], pd.Categorical(["A\u0308rzte", "Low  Dose", None]), [1, 0, NAN]),
        (["<5", "5"], ["5", "<5"], [1, 0]),
    ],
)
def test_levels_match_however_they_are_saved(levels, cells, places):
    np.testing.assert_array_equal(read(cells, {"levels": levels}).values["x"], places)


@pytest.mark.parametrize("entry", [{"range": [0, 1]}, {"levels": [0, 1]}, {"levels": ["no", "yes"]}])
@pytest.mark.parametrize("cells", [[1, 0], [True, False], ["Y", "N"], ["true", "FALSE"], ["ja", "nein"]])
def test_an_event_is_read_as_people_save_it(entry, cells):
    np.testing.assert_array_equal(read([*cells, None], entry, event=True).values["x"], [1, 0, NAN])


def test_every_special_reading_is_counted():
    rows = read(["1,5", "<0,01", "<0,01", ".", "NA", None, "12"], NUMBER)
    np.testing.assert_array_equal(rows.values["x"], [1.5, 0.01, 0.01, NAN, NAN, NAN, 12])
    assert rows.notes == (
        "site, 'x': read '<0,01' as 0.01 in 2 rows: a limit stands in for the value beyond it",
        "site, 'x': read '.' as missing, 'NA' as missing in 2 rows",
        "site, 'x': missing in 3 rows of 7, first in row 4",
    )
    assert read(["12%", "7.5 %"], NUMBER).notes == (
        "site, 'x': in 2 rows, cells such as '12%' were read as '12'",
    )
    assert read(["B", "b", "B"], {"levels": ["a", "b"]}).notes == (
        "site, 'x': read 'B' as 'b' in 2 rows",
        "site, 'x': no row here has the level 'a'",
    )


@pytest.mark.parametrize(
    ("entry", "cells", "said"),
    [
        (
            NUMBER,
            [1, 2000.5, 3000],
            "row 2 (and 1 more row): 2000.5 is outside the range [0, 2000]; correct it",
        ),
        (NUMBER, [1, -99], "row 2: -99 is outside the range [0, 2000]; if it stands for a missing value"),
        (NUMBER, [1, np.inf], "row 2: inf is outside the range"),
        (NUMBER, ["1", ">3000"], "row 2: '>3000' is outside the range"),
        (NUMBER, ["1", "1O"], "row 2: '1O' is no number; correct it, empty the cell, or"),
        (NUMBER, ["1", "yes"], "row 2: 'yes' is no number"),
        (NUMBER, pd.to_datetime(["2024-01-31"]), "row 1: '2024-01-31 00:00:00' is no number"),
        ({"levels": ["a", "b"]}, ["a", "z\n", "c"], "row 2: 'z' is none of the levels 'a', 'b'; correct it"),
        ({"levels": [0, 1]}, ["F", "F"], "'F' is none of the levels '0', '1'"),
        ({"levels": [0, 1, 2]}, ["0", "yes"], "row 2: 'yes' is none of the levels"),
        ({"levels": [1, 5]}, ["1", "<5"], "row 2: '<5' is none of the levels"),
        ({"levels": ["alive", "dead"]}, [0, 1], "row 1: 0 is none of the levels"),
    ],
)
def test_a_cell_outside_the_codebook_stops_with_column_row_value_and_remedy(entry, cells, said):
    with pytest.raises(InvalidValueError, match=rf"^site, 'x', .*{re.escape(said)}"):
        read(cells, entry)


def test_an_event_is_zero_or_one():
    with pytest.raises(InvalidValueError, match=r"row 2: 0\.5 is neither 0 nor 1; write 1 for an event"):
        read([1, 0.5], {"range": [0, 1]}, event=True)


def test_a_column_is_found_by_a_like_name_and_never_for_two():
    rows = rows_of({"Body Mass": [1]}, plan_of(body_mass=NUMBER), place="site")
    assert rows.notes == ("site, 'Body Mass': taken for the plan's column 'body_mass'",)
    with pytest.raises(NotFoundError, match="site has no column 'AGE', only 'age'; name the columns"):
        rows_of({"age": [1]}, plan_of(age=NUMBER, AGE=NUMBER), place="site")
    with pytest.raises(NotFoundError, match="no column 'weight', but it has 'weigth'"):
        rows_of({"weigth": [1]}, plan_of(weight=NUMBER), place="site")


def test_the_digest_depends_on_the_rows_and_not_on_their_order():
    rows = Rows({"a": np.array([1, NAN, 3]), "b": np.array([4.0, 5, 6])})
    assert rows[np.array([2, 0, 1])].digest == rows.digest
    assert Rows({"a": rows.values["a"], "b": np.array([5.0, 4, 6])}).digest != rows.digest


def test_a_snapshot_is_private_and_whole(tmp_path):
    rows, path = (
        Rows({"file": np.array([1, NAN]), "../\0é": np.array([0.1, 2])}, ("a note",)),
        tmp_path / "r.npz",
    )
    rows.save(path, b"s" * 32)
    again, secret = Rows.load(path)
    assert (again.digest, again.notes, secret) == (rows.digest, rows.notes, b"s" * 32)
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    path.write_bytes(path.read_bytes()[:-30])
    with pytest.raises(StoreError, match="restore it from a backup"):
        Rows.load(path)


FRAME = pd.DataFrame(
    {"crp": [1.5, NAN, 1200], "stage": [1, 3, NAN], "arm": ["a", "b", "a"], "dead": [1, 0, 1]}
)
PLAN = plan_of(
    crp=NUMBER, stage={"levels": [1, 2, 3]}, arm={"levels": ["a", "b"]}, dead={"levels": ["N", "Y"]}
)
EXPECTED = [[1.5, NAN, 1200], [0, 2, NAN], [0, 1, 0], [1, 0, 1]]


def labelled(path):
    labels = {"arm": {7: "a", 8: "b"}, "dead": {1: "yes", 2: "no"}, "stage": {1: "I", 2: "II", 3: "III"}}
    pyreadstat.write_sav(FRAME.assign(arm=[7, 8, 7], dead=[1, 2, 1]), str(path), variable_value_labels=labels)


@pytest.mark.parametrize(
    ("name", "write"),
    [
        ("plain.csv", FRAME.to_csv),
        ("german.csv", lambda path: FRAME.to_csv(path, sep=";", decimal=",", na_rep=".", index=False)),
        ("site.xlsx", FRAME.astype({"dead": bool}).to_excel),
        ("site.parquet", FRAME.astype({"dead": bool, "arm": "category"}).to_parquet),
        ("site.dta", FRAME.astype({"arm": "category"}).to_stata),
        ("site.sav", labelled),
        ("site.xpt", lambda path: pyreadstat.write_xport(FRAME, str(path))),
    ],
)
def test_every_kind_of_file_gives_the_same_rows(name, write, tmp_path):
    write(tmp_path / name)
    source = Source(str(tmp_path / name))
    np.testing.assert_array_equal([*read_rows(source, PLAN).values.values()], EXPECTED)


def test_a_query_gives_the_same_rows(tmp_path):
    with closing(sqlite3.connect(tmp_path / "site.db")) as database:
        FRAME.to_sql("patients", database)
    source = Source(f"sqlite:///{tmp_path / 'site.db'}", query="select * from patients")
    np.testing.assert_array_equal([*read_rows(source, PLAN).values.values()], EXPECTED)


@pytest.mark.parametrize(
    "text",
    [
        "arm,visits,died_on\na,1,2024-01-13\nb,1,\na,0,2024-02-14\nb,2,\n",  # the last looks like a sum
        '"","arm","died_on"\n"1","a",NA\n"2","b",NA\n"3","a",2024-01-13\n"4","b",NA\n',  # R's write.csv
        "sex,arm,died_on\nF,a,\nM,b,\nF,a,2024-01-13\nM,b,\n",
    ],
)
def test_no_patient_is_lost_for_lack_of_a_date(text, tmp_path):
    (tmp_path / "s.csv").write_text(text)
    rows = read_rows(Source(str(tmp_path / "s.csv")), plan_of(arm={"levels": ["a", "b"]}))
    assert (rows.values["arm"].tolist(), rows.notes) == ([0, 1, 0, 1], ())


def test_a_last_row_of_sums_is_left_out_and_one_of_means_is_refused(tmp_path):
    def read_file(*lines):
        (tmp_path / "s.csv").write_text("\n".join(["name,crp", *lines, ""]))
        return read_rows(Source(str(tmp_path / "s.csv")), plan_of(crp=NUMBER))

    rows = read_file("P1,10", "P2,20", "Total,30")
    assert rows.values["crp"].tolist() == [10, 20]
    assert "is not used" in rows.notes[0]
    with pytest.raises(InvalidValueError, match="the last row begins with 'Mean'"):
        read_file("P1,10", "P2,20", "Mean,15")
    assert len(read_file("average,10", "good,20", "average,15")) == 3


def test_a_number_that_could_mean_two_things_is_not_guessed(tmp_path):
    (tmp_path / "s.csv").write_text("crp;arm\n1.200;a\n1.500;b\n")
    with pytest.raises(InvalidValueError, match="could have a decimal sign or one for thousands"):
        read_rows(Source(str(tmp_path / "s.csv")), plan_of(crp=NUMBER))


def test_column_settings_beside_the_file_are_applied_and_said(tmp_path):
    (tmp_path / "s.csv").write_text("CRP dl,stage,group,dead\n0.15,1,1,1\n-9,3,2,0\n120,,1,1\n")
    (tmp_path / "s.columns.toml").write_text(
        '[statistics]\n"CRP dl" = {name = "crp", factor = 10, missing = [-9]}\n'
        'group = {name = "arm", values = {1 = "a", 2 = "b"}}\n'
    )
    rows = read_rows(Source(str(tmp_path / "s.csv")), PLAN)
    np.testing.assert_array_equal([*rows.values.values()], EXPECTED)
    assert "-9 left out as missing; multiplied by 10; read as 'crp'" in rows.notes[0]
