"""Statistics, risk models and the codebook read a generated column alike, or statistics warn."""

import json
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.data.modalities.cases.outcomes import read_cases
from ledgerfed.data.modalities.encode import encode, settle
from ledgerfed.data.modalities.reading.column_proposal import Holds, propose_column
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.modalities.table_encoders.cells import read_cells
from ledgerfed.data.tables.read import read_table
from ledgerfed.data.tables.source import Source
from ledgerfed.display.notes import Weight, weight_of
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.results.statistics.departures import MARKS, Departure
from ledgerfed.sdk.codebook.entries import Codebook
from ledgerfed.sdk.codebook.suggestion import suggest_codebook
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.wanted_columns import column_counts

ROWS = 200
AGES = [*map(str, range(40, 90))]
FAMILIES = {
    # The values, what is mixed into them, and whether statistics then depart from the proposal.
    "numbers": (AGES, ["", "NA"], False),
    "sentinels": (AGES, ["999", "-99", "9999"], True),
    "missing words": (AGES, ["?", "UNK", "."], False),
    "codes": (["01", "02", "03", "07"], [""], False),
    "mixed case": (["Female", "Male"], ["male", "FEMALE"], True),
    "marked category": (["never", "smoker"], ["?", "n.d.", "missing"], True),
    "category with NA": (["never", "smoker"], ["NA"], False),
    "two values": (["0", "1"], ["", "?"], False),
    "flag with a code": (["0", "1"], ["999", "-99"], True),
    "yes and no": (["no", "yes"], ["?"], True),
    "ordered": (["0", "1", "2", "3+"], [""], False),
    "stages": (["1", "2", "3", "4A"], [""], False),
}


def patients(cells):
    rng = np.random.default_rng(0)
    return pd.DataFrame(
        {
            "unique_id": range(ROWS),
            "site": np.resize([*"abcd"], ROWS),
            "x": cells,
            "days": rng.integers(1, 300, ROWS),
            "risk": rng.uniform(0.1, 0.9, ROWS).round(3),
            "died": rng.integers(0, 2, ROWS),
        }
    )


def ages(code=999, rows=16):
    return patients([*[code] * rows, *np.resize(np.arange(40, 90), ROWS - rows)])


def warnings_of(result):
    return [note for note in result.notes if isinstance(note, Departure)]


@pytest.mark.parametrize(
    ("cells", "kind", "levels", "missing"),
    [
        ("40,51,62,73,84,95,999", Holds.NUMBERS, "", "999"),
        ("0,1,?", Holds.NUMBERS, "0,1", "?"),
        ("Male,male,Female,?", Holds.CATEGORY, "Female,Male", "?"),
        ("01,02,07", Holds.CATEGORY, "01,02,07", ""),
        ("01,1,2,3,4,5", Holds.NUMBERS, "", ""),
        ("0,1,2,3+", Holds.ORDERED_LEVELS, "0,1,2,3+", ""),
        ("0,>0", Holds.CATEGORY, "0,>0", ""),
        ("none,1,2", Holds.CATEGORY, "1,2,none", ""),
        ("+,-,?", Holds.CATEGORY, "+,-", "?"),
        ("1,2,3,4,5,6,7,8,9,10,11,11A,11B", Holds.CATEGORY, "1,10,11,11A,11B,2,3,4,5,6,7,8,9", ""),
        ("54,61,70,>89", Holds.NUMBERS, "", ""),
    ],
)
def test_the_proposal(cells, kind, levels, missing):
    proposal = propose_column(read_cells(pd.Series(cells.split(",") * 5)))
    assert (proposal.kind, ",".join(proposal.levels), ",".join(proposal.missing)) == (kind, levels, missing)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("family", FAMILIES)
def test_the_three_agree_or_statistics_warn_also_in_the_release(tmp_path, family, seed):
    values, others, departs = FAMILIES[family]
    rng = np.random.default_rng([seed, len(family)])
    cells = rng.choice(values, ROWS).astype(object)
    mixed = rng.choice(ROWS, rng.integers(1, 25), replace=False)
    cells[mixed] = other = str(rng.choice(others))
    patients(cells).to_csv(path := str(tmp_path / "t.csv"), index=False)
    missing_rows = 0 if family == "mixed case" else len(mixed)

    entries = suggest_codebook({"t": read_table(path, timed=False)}, {"t": {}}, Codebook()).entries
    [entry] = [entry for entry in entries if entry.column == "x"]
    assert {level.lower() for level in entry.levels} == {v.lower() for v in values if values is not AGES}
    assert other in entry.missing or other in ("", "NA") or not missing_rows

    table = read_modality("t", path)
    table = replace(table, frame=table.frame[["x"]])
    encoding = settle("t", table)
    assert {*encoding.settings["levels"].get("x", entry.levels)} == {*entry.levels}
    assert ("x" in encoding.settings["levels"]) == (
        family in ("codes", "mixed case", "marked category", "category with NA", "stages")
    )
    encoded = encode(encoding, table, read_cases(patients(cells)[["unique_id"]])[0])
    assert np.isnan(encoded.values[:, 0]).sum() == missing_rows
    assert encoded.notes or not departs

    exact = lf.simulate_statistics(path, member_col="site").describe("x")
    shown = exact.table
    agrees = shown["missing"][0] == missing_rows and {*shown["level"].dropna()} == {*entry.levels}
    assert agrees != departs
    for result in (exact, exact.release()):
        assert [weight_of(note) for note in warnings_of(result)] == [Weight.DECISIVE] * departs
        assert all(note in result.summary() for note in warnings_of(result))


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "analyse",
    [
        lambda study: study.describe("x"),
        lambda study: study.glm("died ~ np.log(x)", "binomial"),
        lambda study: study.kaplan_meier("days", "died", by="old"),
        lambda study: study.cox("days ~ risk", event="died", subset="x > 50"),
        lambda study: study.validate("died", "risk", against="x"),
    ],
)
def test_each_result_that_uses_the_column_warns_and_its_release_has_no_count(analyse):
    study = lf.simulate_statistics(ages(), member_col="site", columns={"old": "x > 65"})
    exact = analyse(study)
    [warning], [released] = warnings_of(exact), warnings_of(exact.release())
    assert warning.startswith("'x': 999 is used as a value in 16 rows; ")
    assert released == warning.replace(" in 16 rows", "")
    assert not warnings_of(study.describe("days"))


@pytest.mark.parametrize(
    ("cells", "secret"),
    [([*["Female", "Male"] * 99, "Female", "mALE"], "mALE"), ([*["0", "1"] * 99, "0", "refused"], "refused")],
)
def test_a_release_shows_no_patients_own_spelling_in_its_warning(cells, secret):
    exact = lf.simulate_statistics(patients(cells), member_col="site").describe("x", categorical="x")
    [warning], [released] = warnings_of(exact), warnings_of(exact.release())
    assert (secret in warning, secret in released) == (True, False)


@pytest.mark.slow_after_first
def test_the_remedies_end_the_warnings(tmp_path):
    table = ages().assign(sex=np.resize(["Male", "male", "Female", "?", "Female"], ROWS))
    table.to_csv(tmp_path / "t.csv", index=False)
    (tmp_path / "t.columns.toml").write_text("[statistics]\nx = {missing = [999]}\n")
    columns = {"sex": {"levels": ["Female", "Male"]}}
    result = lf.simulate_statistics(tmp_path / "t.csv", "site", columns=columns).describe(["x", "sex"])
    assert (warnings_of(result), [*result.table["missing"]]) == ([], [16, 40, 40])


def test_what_a_plan_alone_shows_as_missing_is_missing_in_the_proposal():
    for mark in MARKS:
        assert propose_column(read_cells(pd.Series(["1", "2", mark])), is_category=True).missing == (mark,)


def test_numbers_that_stay_text_warn_unless_they_get_a_range():
    table = patients(np.resize(["<0.5", "0.7", "1.1", "2.5"], ROWS))
    assert (
        "each value counts as a level" in warnings_of(lf.simulate_statistics(table, "site").describe("x"))[0]
    )
    ranged = lf.simulate_statistics(table, "site", columns={"x": {"range": [0, 3]}})
    assert not warnings_of(ranged.describe("x"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rows", "columns", "analyse", "said"),
    [
        (16, None, lambda study: study.glm("died ~ x", "binomial"), "its range ends at 999"),
        (16, {"x": {"range": [0, 1000]}}, lambda study: study.describe("x"), "999 seems to be used"),
        (2, {"x": {"range": [0, 1000]}}, lambda study: study.describe("x"), None),
    ],
)
def test_nodes_warn_of_what_the_plan_and_the_certified_table_show(tmp_path, rows, columns, analyse, said):
    study = lf.simulate_statistics(ages(rows=rows), "site", columns=columns, workspace=tmp_path / "study")
    command = ("results", "--dir", str(analyse(study).workspace), "--release")
    text = called(*command, "--csv", str(tmp_path / "out")).out
    notes = json.loads(called(*command, "--json").out)["results"][0]["notes"]
    files = "".join(path.read_text() for path in (tmp_path / "out").glob("*.warnings.txt"))
    for shown in (text, " ".join(notes), files):
        assert f"'x': {said}" in shown if said else "999" not in shown


def test_founder_and_custodian_are_told(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    ages().assign(sex="Male").to_csv("north.csv", index=False)
    (tmp_path / "plan.toml").write_text(
        '[columns]\nx = {range = [0, 1000]}\nsex = {levels = ["Male", "male"]}\n'
        '[[analysis]]\nname = "t"\nkind = "describe"\ncolumns = ["x", "sex"]\n'
    )
    told = called("init", "north.csv", "--task", "statistics", "--option", "plan=plan.toml").out
    columns = {"x": {"range": [0, 1000]}, "sex": {"levels": ["Male", "male"]}}
    plan = make_plan([{"name": "t", "kind": "describe", "columns": ["x", "sex"]}], columns)
    doubts = " ".join(count.doubt for count in column_counts(Source("north.csv"), plan))
    for shown in (" ".join(told.split()), doubts):
        assert "999 is used as a value in 16 rows" in shown
        assert "'Male', 'male' differ only in letter case" in shown


@pytest.mark.parametrize(
    ("levels", "cells", "features"),
    [({}, ["01", "07", "?"], [1, 7, np.nan]), ({"x": ["never", "?"]}, ["?", "NEVER", "NA"], [1, 0, np.nan])],
)
def test_a_model_of_an_earlier_release_keeps_its_features(levels, cells, features):
    pinned = Encoding("patients", "static", {"variables": ["x"], "levels": levels, "flags": []})
    rows = pd.DataFrame({"unique_id": range(3), "x": cells})
    encoded = encode(pinned, read_modality("patients", rows), read_cases(rows[["unique_id"]])[0])
    np.testing.assert_array_equal(encoded.values.ravel(), features)


def test_codes_are_numbers_if_the_settings_say_so():
    table = read_modality("patients", patients(np.resize(["01", "02", "07"], ROWS))[["unique_id", "x"]])
    assert settle("patients", table, {"missing": {"x": []}}).settings["levels"] == {}
