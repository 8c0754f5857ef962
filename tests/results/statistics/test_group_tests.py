"""The tests between the groups of Table 1, and its empty groups; the conformance suite compares with R."""

from collections import defaultdict
from itertools import product

import numpy as np
import pandas as pd
import pytest
from scipy import stats

import ledgerfed as lf
from benchmarks.statistics.statistics_runs import run_plan
from ledgerfed.results.statistics.analysis import build_result
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.results.statistics.student import f_tail
from ledgerfed.results.statistics.tables import table_of
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.results import result_of

CODEBOOK = {"arm": {"levels": ["a", "b", "c", "d"]}, "x": {"range": [-20, 20]}}


def rows_of(**sizes: int) -> pd.DataFrame:
    """Return rows by arm; those of an arm do not depend on the sizes of later ones."""
    arm = np.repeat([*sizes], [*sizes.values()])
    place = np.arange(len(arm))
    x = np.random.default_rng(0).normal(size=len(arm)).round(2) + (arm == "b")
    sex = np.where(place % 5 < 2 + (arm == "b"), "f", "m")
    return pd.DataFrame(
        {"arm": arm, "member": place % 4, "x": x, "sex": sex, "days": 1 + place % 9, "dead": 1}
    )


def study_of(rows: pd.DataFrame, **controls):
    return lf.simulate_statistics(rows, columns=CODEBOOK, **controls)


def test_the_tail_of_f_is_that_of_scipy():
    for f, df, df2 in product((0, 1e-30, 0.3, 0.999, 1, 1.5, 10, 200), (1, 2, 5), (1, 7.7, 300, 1e7)):
        assert f_tail(f, df, df2) == pytest.approx(stats.f.sf(f, df, df2), rel=1e-7, abs=0)


def test_two_groups_have_welchs_t_and_yates_correction_and_groups_without_rows_have_no_part():
    rows = rows_of(a=40, b=33)
    result = study_of(rows).describe(["x", "sex"], by="arm")
    x, sex = result.tests.itertuples()
    welch = stats.ttest_ind(rows.x[:40], rows.x[40:], equal_var=False)
    yates = stats.chi2_contingency(pd.crosstab(rows.arm, rows.sex))
    assert (x.test, sex.test) == ("Welch's t", "chi-square (Yates)")
    assert (x.statistic, x.df, x.p) == pytest.approx((welch.statistic, welch.df, welch.pvalue))
    assert (sex.statistic, sex.df, sex.p) == pytest.approx((yates.statistic, 1, yates.pvalue))
    assert "not adjusted for site" in result.summary()


@pytest.mark.parametrize(
    ("sizes", "change", "why"),
    [
        ({"a": 20, "b": 20}, "x = 2 + 4 * (arm == 'a')", "a group's values are all equal"),
        ({"a": 20, "b": 20, "c": 9}, "x = x * (arm != 'a')", "a group's values are all equal"),
        ({"a": 20, "b": 20}, "x = x.where(arm == 'a')", "fewer than two groups have values"),
    ],
)
def test_a_column_without_a_test_says_why(sizes, change, why):
    (test,) = study_of(rows_of(**sizes).eval(change)).describe("x", by="arm").tests.itertuples()
    assert test.test == f"none: {why}"
    assert np.isnan(test.p)


def test_a_group_of_one_in_a_study_of_rules_12_has_no_test():
    plan = make_plan([{"kind": "describe", "columns": ["x"], "by": "arm"}], CODEBOOK, rules=12)
    [table] = run_plan(plan, rows_of(a=20, b=1).rename(columns={"member": "site"})).tables
    assert (
        result_of(build_result(plan.analyses[0], table, plan, {})).tests.test[0] == "none: a group has no SD"
    )


def test_a_category_with_rows_of_one_level_has_no_test():
    study = study_of(rows_of(a=20, b=20))
    assert [*study.describe("sex", by="arm", subset="sex == 'f'").tests.test] == ["none: all have one level"]


def test_there_are_no_tests_without_groups_or_with_several_rows_of_a_patient():
    rows = rows_of(a=40, b=40)
    table_one = {"kind": "describe", "columns": ["x"], "by": "arm"}
    codebook = CODEBOOK | {"arm": {"levels": ["a", "b"]}}
    plan = make_plan([table_one], codebook, cluster_col="id", min_cell=0, rules=12)
    [table] = run_plan(plan, rows.rename(columns={"member": "site"})).tables
    repeated = result_of(build_result(plan.analyses[0], {**table, "patients": 40}, plan, {}))
    for result in (repeated, repeated.release()):
        assert any("no tests between the groups" in note for note in result.notes)
    for result in (repeated, repeated.release(), study_of(rows).describe("x")):
        with pytest.raises(lf.NotFoundError, match="two groups"):
            _ = result.tests


def test_a_released_test_is_that_of_the_released_figures():
    release = lf.simulate_statistics(rows_of(a=43, b=36)).describe(["x", "sex"], by="arm").release()
    a, b = release.table[["mean", "sd", "count"]].to_numpy()[:2]
    welch = stats.ttest_ind_from_stats(*a, *b, equal_var=False)
    yates = stats.chi2_contingency(release.crosstab("sex")[["a", "b"]])
    assert [*release.tests.p] == pytest.approx([welch.pvalue, yates.pvalue])


@pytest.mark.parametrize(
    ("counts", "subset"),
    [
        ((0, 4, 6, 7), ()),
        ((0, 4, 6, 7), "x > -19"),
        pytest.param(range(11), (), marks=pytest.mark.slow),
        pytest.param(range(11), "x > -19", marks=pytest.mark.slow),
    ],
)
def test_tables_with_the_same_released_counts_have_the_same_tests_and_differences(counts, subset):
    """So these leave every redacted or rounded cell as undetermined as the released counts do."""
    exact = lf.simulate_statistics(rows_of(a=20, b=20)).describe("sex", by="arm", subset=subset)._shown

    outputs, tested = defaultdict(set), 0
    for a, b in product(product(counts, repeat=2), repeat=2):
        cells = [[*a], [*b], [a[0] + b[0], a[1] + b[1]]]
        sizes = [*map(sum, cells)]
        column = {**exact.table["columns"][0], "counts": cells}
        table = {
            **exact.table,
            "columns": [column],
            "groups": sizes,
            "rows": sizes[-1],
            "patients": sizes[-1],
        }
        release = release_analysis(build_result(exact.analysis, table, exact.plan, {}))
        if not release.rows:
            continue
        shown = tuple(row[:5] for row in release.rows), tuple(release.table["groups"])
        outputs[shown].add((release.rows, release.notes, release.parts))
        if tests := release.part("tests"):
            has_p = tests.records()[0]["p"] is not None
            assert has_p == all(row["count"] is not None for row in release.records())
            tested += has_p
    assert tested >= 16
    assert {len(own) for own in outputs.values()} == {1}


def test_a_group_that_a_filter_has_emptied_gets_a_note():
    study, subset = study_of(rows_of(a=40, b=40, c=30, d=30)), "arm != 'c'"
    for result in (
        study.describe("x", by="arm", subset=subset),
        study.kaplan_meier("days", "dead", by="arm", subset=subset),
    ):
        assert "after the filter, no row has arm = c" in result.notes
        assert "too few rows or none have arm = c" in result.release().notes


def test_a_released_table_reads_the_same_for_an_empty_group_and_a_small_one():
    releases = [
        study_of(rows_of(a=40, b=35, c=c, d=d)).describe(["x", "sex"], by="arm", subset="x > -19").release()
        for c, d in ((0, 0), (0, 4), (3, 0), (3, 4))
    ]
    documents = [table_of(release._shown).document() for release in releases]
    assert all(document == documents[0] for document in documents)
    assert "too few rows or none have arm = c, d" in releases[0].notes
    assert releases[0].tests.p.notna().all()
    of_all, x = releases[0].table.iloc[2], rows_of(a=40, b=35).x
    assert (of_all["group"], of_all["count"]) == ("all", 75)
    assert (of_all["mean"], of_all["sd"]) == pytest.approx((x.mean(), x.std()), abs=0.01)


def test_a_released_chi_square_test_says_so_if_rounding_could_have_turned_its_verdict():
    exact = lf.simulate_statistics(rows_of(a=20, b=20)).describe("sex", by="arm")._shown
    turned = undecided = 0
    for a, b in np.random.default_rng(0).integers(8, 60, (300, 2, 2)).tolist():
        cells = [a, b, [a[0] + b[0], a[1] + b[1]]]
        sizes = [*map(sum, cells)]
        table = {**exact.table, "columns": [{**exact.table["columns"][0], "counts": cells}], "groups": sizes}
        result = build_result(
            exact.analysis, table | {"rows": sizes[2], "patients": sizes[2]}, exact.plan, {}
        )
        (true,), (released,) = (one.part("tests").records() for one in (result, release_analysis(result)))
        assert "undecided" not in true["test"]
        undecided += "undecided" in released["test"]
        if (true["p"] < 0.05) != (released["p"] < 0.05):
            turned += 1
            assert "undecided, rounding allows p from" in released["test"]
    assert 10 <= turned < undecided < 120
