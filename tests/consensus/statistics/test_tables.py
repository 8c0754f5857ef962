"""Table 1 and survival curves from members' totals, against pandas and statsmodels on the pooled rows."""

from __future__ import annotations

import numpy as np
import pandas as pd
import pytest
from statsmodels.duration.survfunc import SurvfuncRight, survdiff

from benchmarks.statistics.statistics_runs import run_plan
from ledgerfed.tasks.statistics.plans.planning import make_plan

CODEBOOK = {
    "age": {"range": [18, 110]},
    "cost": {"range": [-1e9, 5e11]},
    "crp": {"range": [0, 500], "skewed": True},
    "flag": {"range": [0, 1]},
    "grade": {"levels": ["1", "2", "3", "4"]},
    "arm": {"levels": ["a", "b", "c"]},
    "month": {"range": [0, 12]},
    "dead": {"levels": ["0", "1"]},
}
TABLE_ONE = {"kind": "describe", "columns": ["age", "cost", "crp", "flag", "grade"], "by": "arm"}
CURVES = {"kind": "kaplan_meier", "time": "month", "event": "dead", "by": "arm", "times": [*range(1, 13)]}


@pytest.fixture(scope="module")
def frame():
    rng, n = np.random.default_rng(1), 1600
    failure, end = np.ceil(rng.exponential(15, n)), np.minimum(12, rng.integers(1, 60, n))
    columns = {
        "site": np.arange(n) % 4,
        "age": np.where(rng.random(n) < 0.05, np.nan, rng.integers(30, 90, n)),
        "cost": rng.uniform(0, 4e11, n),
        "crp": np.minimum(500, rng.lognormal(1.5, 1.2, n)),
        "flag": np.arange(n) < 3,
        "grade": np.where(np.arange(n) < 4, 3, rng.choice([1, 2, 4], n)),
        "arm": rng.choice(["a", "b", "c", None], n, p=[0.33, 0.33, 0.33, 0.01]),
        "month": np.minimum(failure, end),
        "dead": failure <= end,
    }
    return pd.DataFrame(columns).astype({"flag": int, "dead": int})


def run_of(frame, analysis, **terms):
    return run_plan(make_plan([{"name": "one", **analysis}], CODEBOOK, **terms), frame)


@pytest.fixture(scope="module")
def described(frame):
    return run_of(frame, TABLE_ONE)


@pytest.mark.parametrize(("place", "tolerance"), [(0, 0.03), (1, 0.03), (2, 0.08)])
def test_moments_are_the_pooled_ones_and_quartiles_near_them(frame, described, place, tolerance):
    [table], grouped = described.tables, frame.dropna(subset="arm")
    column = table["columns"][place]
    groups = [rows[column["name"]] for rows in (*(rows for _, rows in grouped.groupby("arm")), grouped)]
    assert (table["groups"], table["left_out"]) == ([*map(len, groups)], frame.arm.isna().sum())
    assert column["missing"] == [values.isna().sum() for values in groups]
    assert [*map(float, column["mean"])] == pytest.approx([values.mean() for values in groups], rel=1e-13)
    assert [*map(float, column["variance"])] == pytest.approx([values.var() for values in groups], rel=1e-9)
    quartiles = groups[-1].quantile([0.25, 0.5, 0.75]).tolist()
    assert [*map(float, column["quartiles"][-1])] == pytest.approx(quartiles, rel=tolerance)


def test_small_cells_and_groups_are_counted_exactly(frame):
    described = run_of(frame, TABLE_ONE | {"columns": ["flag", "grade"]})
    flag, grade = described.tables[0]["columns"]
    grouped = frame.dropna(subset="arm")
    assert grade["counts"][-1] == grouped.grade.value_counts().sort_index().tolist()
    assert flag["counts"][-1][-1] == grouped.flag.sum()
    few = frame[(frame.arm != "b") | (frame.groupby("arm").cumcount() < 4)]
    assert run_of(few, CURVES).tables[0]["at_risk"][1][0] == 4


def test_with_flags_a_small_cell_is_merged_or_withheld_and_never_opened(frame):
    described = run_of(frame, TABLE_ONE, round_to=None)
    *_, flag, grade = described.tables[0]["columns"]
    assert flag == {"name": "flag", "withheld": True, "cell_of": [], "counts": [], "missing": []}
    assert grade["cell_of"] == [0, 1, 1, 2]
    _, counts = described.opened(0)
    pairs = zip(counts.ask.quantities[1:], counts.totals[1:], strict=True)
    cells = [totals.reshape(3, -1)[:, :-1] for quantity, totals in pairs if quantity.kind == "count"]
    assert len(cells) == 4
    assert min(one.min() for one in cells) >= 5


@pytest.mark.parametrize("analysis", [{"kind": "describe", "columns": ["age"], "by": "arm"}, CURVES])
def test_a_small_group_ends_an_analysis_after_the_flags(frame, analysis):
    run = run_of(frame[(frame.arm != "b") | (frame.groupby("arm").cumcount() < 4)], analysis, round_to=None)
    assert (run.tables[0]["status"], run.tables[0]["about"], len(run.history)) == ("too-few", "arm = b", 2)


def test_on_whole_months_curves_and_log_rank_test_are_exact(frame):
    [table], rows = run_of(frame, CURVES).tables, frame.dropna(subset="arm")
    months = np.isin(np.array(table["common"][1:], float), CURVES["times"])
    for k, (_, own) in enumerate(rows.groupby("arm")):
        pooled, survival = SurvfuncRight(own.month, own.dead), np.array(table["survival"][k], float)[months]
        assert np.array(table["at_risk"][k])[months].tolist() == pooled.n_risk.tolist()
        assert survival == pytest.approx(pooled.surv_prob, rel=1e-12)
        errors = survival * np.array(table["greenwood"][k], float)[months] ** 0.5
        assert errors == pytest.approx(pooled.surv_prob_se, rel=1e-12)
    assert float(table["chi2"]) == pytest.approx(survdiff(rows.month, rows.dead, rows.arm)[0], rel=1e-10)


def test_with_flags_a_curve_ends_where_the_order_within_a_bin_would_matter(frame):
    earlier = frame.assign(month=frame.month - 0.25 * (frame.dead == 0))
    [table] = run_of(earlier, CURVES, round_to=None).tables
    assert [*map(len, table["survival"])] == [11] * 3
    assert [*map(len, table["events"])] == [12] * 3


def test_a_bin_in_which_the_order_would_matter_is_split_until_the_curve_is_exact(frame):
    earlier = frame.assign(month=frame.month - 0.001 * (frame.dead == 0)).dropna(subset="arm")
    [table] = run_of(earlier, CURVES).tables
    for steps, (_, own) in zip(table["steps"], earlier.groupby("arm"), strict=True):
        pooled = SurvfuncRight(own.month, own.dead).surv_prob
        assert [float(step[3]) for step in steps] == pytest.approx(pooled, rel=1e-12)


def test_an_empty_group_has_no_curve_and_is_in_no_test(frame):
    rows = frame[frame.arm.isin(["a", "b"])]
    [table], [alone] = (run_of(own, CURVES).tables for own in (rows, rows[rows.arm == "a"]))
    assert (table["status"], table["survival"][2], table["df"]) == ("done", [], 1)
    assert float(table["chi2"]) == pytest.approx(survdiff(rows.month, rows.dead, rows.arm)[0], rel=1e-10)
    assert (alone["status"], alone["chi2"], alone["stratified"]["chi2"]) == ("done", None, None)
