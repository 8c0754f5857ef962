"""The shown tables equal the pooled analysis, say what was done to the rows, and keep names as text."""

import csv
import io
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
import statsmodels.formula.api as smf
from hypothesis import given
from hypothesis import strategies as st
from scipy.stats import chi2, norm
from statsmodels.duration.survfunc import SurvfuncRight, survdiff
from support.statistics.shown_studies import (
    ANALYSES,
    COLUMNS,
    FORMULA,
    NAMES,
    TABLE_ONE,
    finished_walk,
    hostile_walk,
    trial,
    walk_of,
)

from ledgerfed.display.text import is_formula, visible
from ledgerfed.results.csv_tables import csv_of, file_stems
from ledgerfed.results.statistics.analysis import build_result, build_results
from ledgerfed.results.statistics.curves import chi_square_tail
from ledgerfed.results.statistics.kinds.curves import numbers_at_risk
from ledgerfed.results.statistics.tables import basis_of, grid_of, table_of

FLAGS = {"round_to": None}
"""A plan of rules 7 has all that one without flags shows, and merged cells and public pulls besides."""


def tables_of(walk):
    return {one.name: one for one in build_results(walk.config, walk.standing.model, dict(enumerate(NAMES)))}


def shown(name, **changes):
    """Return an analysis of the finished plan, with other values in its certified table."""
    found = tables_of(finished_walk(**FLAGS))[name]
    table = {**found.table, **changes}
    return build_result(found.analysis, table, finished_walk(**FLAGS).config.plan, dict(enumerate(NAMES)))


@pytest.mark.ci
def test_table_one_has_the_pooled_counts_and_moments_and_names_merged_levels():
    found, rows = shown("table1"), trial()
    cells = {(row["column"], row["level"], row["group"]): row for row in found.records()}
    for group, own in (*rows.groupby("arm"), ("all", rows)):
        age, late = cells["age", None, group], cells["stage", "III or IV", group]
        assert (age["count"], age["missing"]) == (own["age"].count(), own["age"].isna().sum())
        assert (age["mean"], age["sd"]) == pytest.approx((own["age"].mean(), own["age"].std()))
        assert (age["q25"], age["median"], age["q75"]) == pytest.approx(own["age"].describe()[4:7], abs=2)
        is_late = own["stage"].isin(["III", "IV"])
        assert (late["count"], late["percent"]) == (is_late.sum(), pytest.approx(100 * is_late.mean()))
    assert found.notes[0].startswith("stage: the levels III, IV are merged")
    grid = grid_of(found)
    assert grid.header == ("variable", "control", "treated", "all")
    assert (grid.rows[0][::3], grid.rows[3][::3]) == (("n", "680"), ("age, missing", "7"))


@pytest.mark.parametrize("mean", ["-1e30", "6e1", "1e30"])
@pytest.mark.parametrize("variance", [None, "0e0", "1e-40", "1e60"])
def test_moments_that_contradict_the_histogram_still_give_finite_figures(mean, variance):
    age, stage = shown("table1").table["columns"]
    age = age | {"mean": [mean] * 3, "variance": [variance] * 3}
    assert np.isfinite(shown("table1", columns=[age, stage]).rows[0][-3:]).all()


def test_a_withheld_column_and_rows_without_a_group_are_noted():
    rows = trial().assign(stay=20.0)
    rows.loc[:2, "arm"] = None
    found = tables_of(walk_of([TABLE_ONE | {"columns": ["stay"]}], rows=rows, **FLAGS).finish())["table1"]
    assert (found.rows, found.problem) == ((), None)
    assert found.notes[0] == "3 of 680 rows were left out, because they lack arm"
    assert table_of(found).lines()[-2].startswith("note: stay is withheld: no two parts of its range")


def test_a_level_that_is_called_all_stays_apart_from_all_rows():
    columns = COLUMNS | {"arm": {"levels": ["all", "treated"]}}
    walk = walk_of([TABLE_ONE], columns=columns, rows=trial().replace({"arm": {"control": "all"}})).finish()
    assert grid_of(tables_of(walk)["table1"]).header[1:] == ("all", "treated", "(all)", "SMD")


def test_curves_intervals_and_the_test_are_those_of_the_binned_rows():
    found, rows = shown("survival"), trial()
    table = pd.DataFrame(found.records())
    dead = rows["dead"].astype(int)
    for group, own in table.groupby("group"):
        binned = own["time"].to_numpy()[np.searchsorted(own["time"], rows["days"])]
        pooled = SurvfuncRight(binned[rows["arm"] == group], dead[rows["arm"] == group])
        spread = norm.ppf(0.975) * pooled.surv_prob_se / pooled.surv_prob / np.log(pooled.surv_prob)
        assert [*own["at_risk"]] == [*pooled.n_risk]
        assert [*own["survival"]] == pytest.approx(pooled.surv_prob)
        assert [*own["lower"]] == pytest.approx(pooled.surv_prob ** np.exp(-spread))
        assert [*own["upper"]] == pytest.approx(pooled.surv_prob ** np.exp(spread))
    common = np.array(found.table["common"][1:], float)
    assert (found.logrank.statistic, found.logrank.pvalue) == pytest.approx(
        survdiff(common[np.searchsorted(common, rows["days"])], dead, rows["arm"])
    )
    at_risk = numbers_at_risk(found)
    treated = rows.loc[rows["arm"] == "treated", "days"]
    assert at_risk.rows[1] == ("treated", *(str((treated > float(t)).sum()) for t in at_risk.header[1:]))


def test_a_curve_that_ends_early_keeps_its_counts_and_says_so():
    table = shown("survival").table
    found = shown(
        "survival", **{key: [table[key][0], table[key][1][:2]] for key in ("survival", "greenwood")}
    )
    assert found.rows[-1][2:] == (
        *(table[key][1][-1] for key in ("at_risk", "events", "censored")),
        *[None] * 3,
    )
    assert f"the curve of arm = treated ends at {float(table['edges'][1][2]):g}:" in "".join(found.notes)


def test_events_after_a_groups_last_bin_are_said_to_be_left_out():
    rows = trial()
    is_late = (rows["arm"] == "treated") & (rows["days"] > 100) & (rows["dead"] == "1")
    rows = rows.drop(rows.index[is_late][2:])
    curves = {"name": "one", "kind": "kaplan_meier", "time": "days", "event": "dead", "by": "arm"}
    found = tables_of(walk_of([curves | {"times": [100, 200, 300]}], rows=rows, **FLAGS).finish())["one"]
    left = ((rows["arm"] == "treated") & (rows["days"] > 100)).sum()
    assert [row[:2] for row in found.rows if row[0] == "treated"] == [("treated", 100)]
    assert (
        f"after 100, with {left} of arm = treated still at risk, no bin is shown to have enough events: "
        "any are left out of the table and the log-rank test"
    ) in found.notes
    assert basis_of(found).startswith(f"{len(rows)} rows, at least {(rows['dead'] == '1').sum() - 2} events.")
    at_risk = numbers_at_risk(found)
    assert (at_risk.header[1:], at_risk.rows[1][2:]) == (("0", "100", "200", "300"), (str(left), "–", "–"))


@pytest.mark.parametrize("df", range(1, 8))
def test_the_tail_of_chi_square_is_scipys(df):
    statistics = [0, 1e-9, 0.5, 3.84, 20, 700, 1e6]
    assert [chi_square_tail(x, df) for x in statistics] == pytest.approx(
        chi2.sf(statistics, df), rel=1e-9, abs=0
    )


def test_a_fit_has_statsmodels_tests_intervals_and_ratios():
    found = shown("death")
    table = pd.DataFrame(found.records()).set_index("term")
    pooled = smf.logit("dead ~ age + C(arm)", trial().astype({"dead": int})).fit(disp=False)
    wanted = pd.concat([pooled.params, pooled.bse, pooled.tvalues, pooled.pvalues, pooled.conf_int()], axis=1)
    wanted = wanted.loc[table.index].to_numpy()
    assert table.iloc[:, :3].to_numpy() == pytest.approx(wanted[:, :3], rel=2e-3)
    assert np.log(table["p"].to_numpy()) == pytest.approx(np.log(wanted[:, 3]), rel=1e-2)
    assert table.iloc[:, 4:6].to_numpy() == pytest.approx(wanted[:, 4:], abs=2e-3)
    assert table.iloc[:, 6:].to_numpy() == pytest.approx(np.exp(wanted[:, [0, 4, 5]]), rel=2e-3)
    assert found.notes == ("7 of 680 rows were left out, because they lack a value that the model needs",)


def test_the_member_that_pulls_hardest_is_named_first_and_a_linear_model_has_no_ratios():
    found = shown("stay")
    assert max(found.pulls, key=found.pulls.get) == "South"
    assert f"in standard errors: South up to {found.pulls['South']}" in found.notes[1]
    assert {row[-3:] for row in found.rows} == {(None, None, None)}


def test_small_pulls_get_no_note_but_a_rough_fit_and_pulls_that_do_not_add_up_do():
    assert len(shown("death", pulls=[2, 1, 0, 2, 1], unexplained="25e-2").notes) == 1
    _, rough, rest = shown("death", status="rough", about="age", unexplained="3e0").notes
    assert "before the fit had converged, least of all for age" in rough
    assert "pulls add up to 3.00 standard errors" in rest


def test_members_of_one_name_keep_their_own_pulls():
    found = shown("death", pulls=[1, 5, 0, 1, 1])
    twins = build_result(
        found.analysis, found.table, finished_walk(**FLAGS).config.plan, {0: "A", 1: "A", 3: "B"}
    )
    assert twins.pulls == {"A (member 0)": 1, "A (member 1)": 5, "B": 1, "member 4": 1}


def test_a_ratio_beyond_all_floats_is_left_empty():
    found = shown("hazard", params=["9e3", "-9e3"])
    assert [row[-3:] for row in found.rows] == [(None, None, None), (0.0, 0.0, 0.0)]
    assert table_of(found).lines()


@pytest.mark.parametrize(
    ("name", "status", "about", "value", "remedy"),
    [
        ("table1", "too-few", "arm = treated", "rows with arm = treated", "merge or drop that group"),
        ("survival", "too-few", "", "too few events: no sum shows min_cell = 5", "event column 'dead'"),
        ("death", "too-few", "events", "too few events", "check the column 'dead', or lower min_cell"),
        ("death", "too-few", "rows with arm = treated", "rows with arm = treated", "merge levels"),
        ("death", "too-many-columns", "", "3 terms need 30 complete rows, and there are 673", "drop terms"),
        ("death", "separation", "age", "coefficient of 'age' grows", "drop it"),
        ("death", "no-convergence", "age", "least of all for 'age'", "drop rare"),
        ("hazard", "collinear", "age", "'age' is constant within each member", "drop it"),
        ("stay", "collinear", "stay", "the outcome 'stay' exactly", "drop the term that repeats it"),
        ("survival", "inconsistent", "", "totals of 'survival'", "run the plan anew"),
    ],
)
def test_each_failure_has_one_line_with_value_and_remedy_and_no_rows(name, status, about, value, remedy):
    found = shown(name, status=status, about=about)
    happened, _, advice = found.problem.partition("; ")
    assert (value in happened, remedy in advice, found.rows) == (True, True, ())
    assert table_of(found).lines()[1:] == [f"No result: {found.problem}"]


def test_before_the_first_sum_every_analysis_is_running():
    found = tables_of(walk_of()).values()
    assert [(one.name, one.status, one.problem) for one in found] == [
        (analysis["name"], "running", None) for analysis in ANALYSES
    ]


def test_a_csv_file_has_all_digits():
    found = shown("hazard")
    header, *rows = csv.reader(io.StringIO(csv_of(found)))
    assert (tuple(header), tuple((term, *map(float, rest)) for term, *rest in rows)) == (
        found.header,
        found.rows,
    )


def test_hostile_names_start_no_formula_and_steer_no_terminal():
    tables = tables_of(hostile_walk()).values()
    cells = [cell for one in tables for row in csv.reader(io.StringIO(csv_of(one))) for cell in row]
    assert {f"'{FORMULA}", "'@SUM(A1)<b>", "'-1+1"} <= {*cells}
    assert [cell for cell in cells if is_formula(cell) and "e-" not in cell] == []
    lines = [line for one in tables for line in table_of(one).lines()]
    assert any("\\x1b[2J\\u202e東京" in line for line in lines)
    assert all(visible(text) == text for text in (*lines, *cells))


def test_a_cell_with_a_comma_quote_or_line_break_stays_one_cell():
    found = replace(shown("hazard"), header=("a", "b"), rows=(('x,"y"\n=1', None),))
    assert [*csv.reader(io.StringIO(csv_of(found)))] == [["a", "b"], ['x,"y"\n=1', ""]]


def test_plain_names_keep_their_files():
    names = ["Table 1", "Table-1", "table-1", "../x", "NUL", "東京", "..", "a.csv"]
    stems = ["Table-1-2", "Table-1", "table-1-3", "x", "NUL-2", "東京", "analysis", "a-csv"]
    assert file_stems(names) == stems


@given(st.lists(st.text("aA-2/. \\\x00é", max_size=4) | st.just("𠮷" * 99), max_size=16, unique=True))
def test_stems_differ_and_lead_to_no_other_analysis_or_folder(names):
    stems = file_stems(names)
    assert len({stem.casefold() for stem in stems}) == len(names)
    for stem, name in zip(stems, names, strict=True):
        assert stem == name or stem not in names
        assert stem.isprintable()
        assert not {*stem} & {*'/\\.:"?# '}
        assert 0 < len(stem.encode()) < 250
