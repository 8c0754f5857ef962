"""From a simulation to a plan: `write_plan`, analyses side by side, and the exports that sites have."""

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called
from support.statistics.method_studies import (
    CURVES,
    LINEAR,
    TABLE,
    WEIGHTED,
    cohort,
    run_of,
    shown_of,
    study_of,
)
from support.statistics.visit_tables import AGE, DIED, GROUP, WEIGHT, N, export

import ledgerfed as lf
from benchmarks.statistics.statistics_runs import run_plan
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.tasks.statistics.results import result_of

ROWS = cohort(2)


def test_a_result_is_the_same_alone_and_beside_others():
    adjusted = LINEAR | {"site_effects": "fixed", "cov_type": "HC1", "subset": "stage != 'I'"}
    analyses = [TABLE, CURVES | {"subset": "age > 50"}, adjusted, LINEAR | WEIGHTED]
    for analysis, beside in zip(analyses, shown_of(run_of(analyses, ROWS)).values(), strict=True):
        alone = shown_of(run_of([analysis], ROWS))["0"]
        assert alone.rows
        assert (alone.rows, alone.parts, alone.notes) == (beside.rows, beside.parts, beside.notes)


def test_init_takes_a_written_plan_and_its_run_gives_the_simulations_results(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    first = pd.Timestamp("2020-01-01") + pd.to_timedelta(np.arange(len(ROWS)) % 50, "D")
    rows = ROWS.assign(arm=ROWS.arm.replace("treated", 'O\'Neil "B"')).rename(columns={"age": "age at entry"})
    days = ROWS.days.clip(upper=15)  # a range that ended at one patient's time would be widened
    rows = rows.assign(**{"first seen": first, "doctor's end": first + pd.to_timedelta(days, "D")})
    columns = {"time": 'Q("doctor\'s end") - Q("first seen")', "is old": 'Q("age at entry") >= 60'}
    study = study_of(rows, columns=columns, subset='Q("first seen") >= "2020-01-05"', min_cell=3)
    simulated = {
        'Table "1"': study.describe(["age at entry", "is old", "w"], by="arm", name='Table "1"'),
        "kaplan_meier": study.kaplan_meier("time", "dead", "arm", times=np.array([5, 10])),
        "glm": study.glm('y ~ arm + Q("is old")', var_weights="w", subset=("stage in ['I', 'II']",)),
        "glm-2": study.glm('y ~ Q("age at entry")', site_effects="fixed"),
    }
    rows[rows.site == "site 0"].to_csv("north.csv", index=False)
    study.write_plan("plan.toml")
    ended = called("init", "north.csv", "--task", "statistics", "--option", "plan=plan.toml")
    assert ended.code == 0, ended.err
    plan = read_founder(tmp_path / "federation.toml").decisions.plan
    found = {name: result_of(one) for name, one in shown_of(run_plan(plan, rows)).items()}
    assert (plan.min_cell, [*found]) == (3, [*simulated])
    for name, result in simulated.items():
        pd.testing.assert_frame_equal(found[name].table, result.table, rtol=1e-8)
        pd.testing.assert_frame_equal(found[name].flow, result.flow)


def test_a_study_without_a_result_writes_no_plan(tmp_path):
    study = study_of(ROWS.assign(dead=0))
    with pytest.raises(lf.FitError):
        study.cox("days ~ age", "dead")
    with pytest.raises(lf.InvalidValueError, match="has no result yet"):
        study.write_plan(tmp_path / "plan.toml")


def test_a_simulation_takes_an_offset_by_its_bare_name_as_a_plan_does():
    fit = study_of(ROWS.rename(columns={"years": "at baseline"})).glm("y ~ 1", offset="at baseline")
    assert fit.params["Intercept"] == pytest.approx((ROWS.y - ROWS.years).mean())


@pytest.mark.parametrize("is_path", [False, True])
def test_a_redcap_export_counts_patients_at_the_chosen_visit(tmp_path, is_path):
    export().to_csv(path := tmp_path / "export.csv", index=False)
    study = lf.simulate_statistics(path if is_path else export(), GROUP, visit="month_3_arm_1")
    table = study.describe(["age", "weight", "died"])
    assert (table.nobs, table.table["missing"].sum()) == (N, 0)
    assert table.table["mean"].dropna().tolist() == pytest.approx([AGE.mean(), WEIGHT.mean() + 1])
    assert table.table["count"].iloc[-1] == DIED.sum()
    assert 'visit = "month_3_arm_1"' in study.write_plan(tmp_path / "plan.toml").read_text()


def test_a_value_that_changes_between_visits_needs_one_unless_every_row_is_to_count():
    with pytest.raises(lf.InvalidValueError, match="visit"):
        lf.simulate_statistics(export(), GROUP).describe("weight")
    last = lf.simulate_statistics(export(), GROUP, columns={"weight": {"visit": "month_6_arm_1"}})
    assert last.describe("weight").table["mean"][0] == pytest.approx(WEIGHT.mean() + 2)
    assert lf.simulate_statistics(export(), GROUP, id_col="").describe("weight").nobs == 3 * N
