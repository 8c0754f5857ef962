"""Statistics, risk models and the codebook read a generated column alike."""

import tomllib
from dataclasses import replace

import numpy as np
import pandas as pd
import polars as pl
import pytest
from support.harness.node_processes import called
from support.statistics.method_studies import shown_of

import ledgerfed as lf
from benchmarks.statistics.statistics_runs import run_plan
from ledgerfed.data.modalities.cases.outcomes import read_cases
from ledgerfed.data.modalities.encode import encode, settle
from ledgerfed.data.modalities.reading.column_proposal import Holds, propose_column
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.modalities.table_encoders.cells import read_cells
from ledgerfed.data.tables.read import read_table
from ledgerfed.data.tables.source import Source
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.results.statistics.departures import MARKS, Departure
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.sdk.codebook.entries import Codebook
from ledgerfed.sdk.codebook.suggestion import suggest_codebook
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.proposed_cells import as_proposed
from ledgerfed.tasks.statistics.site_file import read_rows
from ledgerfed.tasks.statistics.wanted_columns import column_counts

ROWS = 200
AGES = [*map(str, range(40, 90))]
FAMILIES = {
    # The values, what is mixed into them, and whether a note must then say so.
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
        ("AK,AL,MN,MT,ND,NY", Holds.CATEGORY, "AK,AL,MN,MT,ND,NY", ""),
        ("neg,pos,ND", Holds.CATEGORY, "neg,pos", "ND"),
        ("01,02,07", Holds.CATEGORY, "01,02,07", ""),
        ("01,1,2,3,4,5", Holds.NUMBERS, "", ""),
        ("0,1,2,3+", Holds.ORDERED_LEVELS, "0,1,2,3+", ""),
        ("<1,1,2,3,4,5+,never", Holds.CATEGORY, "1,2,3,4,5+,<1,never", ""),
        ("0,1,2,3,4,5+,unknown", Holds.ORDERED_LEVELS, "0,1,2,3,4,5+", "unknown"),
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


def test_a_risk_model_refuses_codes_that_have_lost_their_zeros_in_some_rows(tmp_path):
    patients([*["01", "02", "03"] * 50, *["1", "2"] * 25]).to_csv(path := tmp_path / "t.csv", index=False)
    with pytest.raises(lf.InvalidValueError, match="'x': it has both 01 and 1, as if a spreadsheet"):
        lf.simulate_risk(str(path), outcome="died", member_col="site", predictors=["x"])


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("family", FAMILIES)
def test_the_three_agree(tmp_path, family, seed):
    values, others, is_noted = FAMILIES[family]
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
    assert encoded.notes or not is_noted

    exact = lf.simulate_statistics(path, member_col="site").describe("x")
    shown = exact.table
    assert (shown["missing"][0], {*shown["level"].dropna()}) == (missing_rows, {*entry.levels})
    assert any("'x': read " in note for note in exact.notes) or not is_noted


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    "analyse",
    [
        lambda study: study.describe("x").table,
        lambda study: study.glm("died ~ np.log(x)", "binomial").params,
        lambda study: study.kaplan_meier("days", "died", by="old").table,
        lambda study: study.cox("days ~ risk", event="died", subset="x > 50").params,
        lambda study: study.validate("died", "risk", against="x").table,
    ],
)
def test_each_result_is_that_of_empty_cells(analyse):
    coded, empty = (
        analyse(lf.simulate_statistics(ages(code), "site", columns={"old": "x > 65"}))
        for code in (999, np.nan)
    )
    assert coded.equals(empty)


def coded_table():
    return ages().assign(sex=np.resize(["Male", "male", "Female", "?", "Female"], ROWS))


@pytest.mark.parametrize(
    "kind", [pd.DataFrame, pl.from_pandas, lambda table: table.astype({"sex": "category"})]
)
def test_codes_are_missing_and_spellings_are_one_level_also_by_the_written_plan_at_a_site(tmp_path, kind):
    study = lf.simulate_statistics(kind(coded_table()), "site")
    result = study.describe(["x", "sex"])
    assert result.table["mean"][0] == pytest.approx(ages().x[16:].mean())
    assert ([*result.table["level"][1:]], [*result.table["missing"]]) == (["Female", "Male"], [16, 40, 40])
    assert "the table, 'x': read '999' as missing in 16 rows" in result.notes
    assert not warnings_of(result) + warnings_of(result.release())

    plan = WrittenPlan.taken_from(tomllib.loads(study.write_plan(tmp_path / "p.toml").read_text())).finished()
    coded_table().to_csv(tmp_path / "t.csv", index=False)
    values = read_rows(Source(str(tmp_path / "t.csv")), plan).values
    assert (np.nanmax(values["x"]), np.nansum(values["sex"])) == (89, 80)


def at_a_site(tmp_path, entry, settings="", rules=13, values=None):
    (ages() if values is None else pd.DataFrame({"x": values, "other": 1})).to_csv(
        tmp_path / "t.csv", index=False
    )
    (tmp_path / "t.columns.toml").write_text(f"[statistics]\n{settings}\n")
    plan = make_plan([{"kind": "describe", "columns": ["x"]}], {"x": entry}, rules=rules)
    return read_rows(Source(str(tmp_path / "t.csv")), plan)


@pytest.mark.parametrize(
    ("entry", "keys", "missing"),
    [
        ({"range": [18, 110]}, {}, 16),
        ({"range": [0, 1000]}, {}, 16),
        ({"range": [0, 999]}, {}, 0),
        ({"levels": [*range(40, 90), 999]}, {}, 0),
        ({"range": [0, 1000]}, {"settings": "x = {missing = []}"}, 0),
        ({"range": [0, 1000]}, {"rules": 12}, 0),
        ({"range": [0, 1000]}, {"settings": "x = {listed = true}"}, 0),
        ({"range": [18, 110]}, {"settings": "x = {listed = true}"}, 16),
        ({"range": [18, 110]}, {"values": [999, 999, 999, 65]}, 3),
        ({"levels": [0, 1]}, {"values": [999, 0, 0]}, 1),
        ({"range": [0, 3000]}, {"values": [999, 999, 30, 700, 2100]}, 0),
        ({"range": [0, 100]}, {"values": [99, 99, 1, 2, 3, 4, 5]}, 0),
        ({"range": [-9, 9]}, {"values": [-1, -1, 0, 1, 2, 3, 4]}, 0),
    ],
)
def test_a_code_is_a_value_only_if_the_codebook_says_so_or_the_plan_is_older(tmp_path, entry, keys, missing):
    assert np.isnan(at_a_site(tmp_path, entry, **keys).values["x"]).sum() == missing


@pytest.mark.parametrize(
    ("values", "ends"), [([999, 30, 120, 200], [0, 3000]), ([-1, 12, 13, 15, 20], [-30, 30])]
)
def test_a_small_site_loses_no_value_that_only_looks_like_a_code(tmp_path, values, ends):
    with pytest.raises(lf.InvalidValueError, match=rf"missing = \[{values[0]}\] if .* missing = \[\] if"):
        at_a_site(tmp_path, {"range": ends}, values=values)
    for codes, first in (([], values[0]), (values[:1], np.nan)):
        rows = at_a_site(tmp_path, {"range": ends}, f"x = {{missing = {codes}}}", values=values)
        np.testing.assert_array_equal(rows.values["x"], [first, *values[1:]])


@pytest.mark.parametrize("seed", range(4))
def test_a_site_never_reads_other_numbers_than_the_pooled_table_has(seed):
    rng = np.random.default_rng(seed)
    real = [rng.integers(18, 99, 400), rng.integers(-3, 40, 400), rng.integers(1, 1100, 400)][seed % 3]
    given = pd.Series(np.where(rng.random(400) < 0.1, rng.choice([999, -1, -99], 400), real))
    pooled, _ = as_proposed(given, None, "")
    entry, refused = {"range": [pooled.min() - 1, pooled.max() + 1]}, 0
    for _ in range(100):
        own = rng.choice(400, rng.integers(1, 30), replace=False)
        try:
            read, _ = as_proposed(given[own], entry, "")
        except lf.InvalidValueError:
            refused += 1
            continue
        is_used = read.between(*entry["range"]).fillna(False)
        assert read[is_used].tolist() == pooled[own].dropna().tolist()
    assert refused < 25


@pytest.mark.parametrize(("level", "is_missing"), [("NA", True), ("ND", True), ("None", False)])
def test_a_level_that_looks_missing_is_told_and_kept_if_it_is_listed(level, is_missing):
    table = patients(np.resize(["EU", "AS", level, "EU"], ROWS))
    guessed = lf.simulate_statistics(table, "site").describe("x")
    assert guessed.table["missing"][0] == 50 * is_missing
    assert (f"the table, 'x': read {level!r} as missing in 50 rows" in guessed.notes) == is_missing
    listed = lf.simulate_statistics(table, "site", columns={"x": {"levels": ["EU", "AS", level]}})
    assert listed.describe("x").table["missing"][0] == 0


def test_levels_that_the_codebook_lists_stay_apart():
    columns = {"sex": {"levels": ["Male", "male", "Female", "?"]}}
    result = lf.simulate_statistics(coded_table(), "site", columns=columns).describe("sex")
    assert [*result.table["missing"]] == [0] * 4


def test_a_code_or_a_spelling_at_one_visit_differs_from_no_value():
    first = coded_table().assign(x=50 + np.arange(ROWS) % 9, sex="Male")
    visits = pd.concat([first, first[:9].assign(x=999, sex="male")])
    assert [*lf.simulate_statistics(visits, "site").describe(["x", "sex"]).table["missing"]] == [0, 0]


def test_what_a_plan_alone_shows_as_missing_is_missing_in_the_proposal():
    for mark in MARKS:
        assert propose_column(read_cells(pd.Series(["1", "2", mark])), is_category=True).missing == (mark,)


def test_few_numbers_with_a_limit_are_refused_until_they_get_a_range():
    table = patients(np.resize(["<0.5", "0.7", "1.1", "2.5"], ROWS))
    with pytest.raises(lf.InvalidValueError, match=r"has '<0\.5'; give the column a range"):
        lf.simulate_statistics(table, "site").describe("x")
    ranged = lf.simulate_statistics(table, "site", columns={"x": {"range": [0, 3]}})
    assert ranged.describe("x").table["mean"][0] == pytest.approx(1.2)


@pytest.mark.parametrize(
    ("rows", "high", "said"),
    [(2, 999, "its range ends at 999"), (16, 1000, "999 seems to be"), (2, 1000, "")],
)
def test_a_stored_study_warns_of_what_its_plan_and_table_show(rows, high, said):
    plan = make_plan([{"kind": "describe", "columns": ["x"]}], {"x": {"range": [0, high]}}, rules=12)
    [exact] = shown_of(run_plan(plan, ages(rows=rows))).values()
    for result in (exact, release_analysis(exact)):
        assert [note[: len(said) + 5] for note in warnings_of(result)] == [f"'x': {said}"] * bool(said)


def test_founder_and_custodian_are_told(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    ages().to_csv("north.csv", index=False)
    (tmp_path / "plan.toml").write_text(
        '[columns]\nx = {range = [18, 110]}\n[[analysis]]\nname = "t"\nkind = "describe"\ncolumns = ["x"]\n'
    )
    told = called("init", "north.csv", "--task", "statistics", "--option", "plan=plan.toml").out
    assert "read '999' as missing in 16 rows" in " ".join(told.split())
    plan = make_plan([{"kind": "describe", "columns": ["x"]}], {"x": {"range": [18, 110]}})
    [count] = column_counts(Source("north.csv"), plan)
    assert (count.missing, count.outside) == (16, 0)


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
