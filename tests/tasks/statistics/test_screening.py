"""A plan counts its patients first: an analysis with a cell of one or two ends, and lone patients leave."""

import tomllib
from dataclasses import replace
from itertools import islice

import numpy as np
import pytest
from support.statistics.method_studies import (
    COLUMNS,
    COX,
    CURVES,
    LINEAR,
    LOGISTIC,
    TABLE,
    cohort,
    run_of,
    shown_of,
    study_of,
)
from support.statistics.shown_studies import study_of as study_of_walk
from support.statistics.shown_studies import walk_of

import ledgerfed as lf
from ledgerfed.consensus.totals.statistics import screening
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.display.wording import plain_of
from ledgerfed.membership.disclosure import disclosure_for
from ledgerfed.protocol.statistics.analysis_plan import read_plan
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.tasks.statistics.plans.planning import make_plan

BY_STAGE = {"kind": "glm", "formula": "y ~ stage"}
ON_AGE = {"kind": "glm", "formula": "y ~ age"}
LEFT = "left the whole study"


def with_rare_stage(patients):
    """Return the cohort with so many patients in stage III, each at another site."""
    rows = cohort().replace({"stage": {"III": "II"}}).assign(risk=lambda own: own.age / 100)
    rows.loc[rows.index[::40][:patients], "stage"] = "III"
    return rows


def without_age(patients):
    rows = cohort().copy()
    rows.loc[rows.index[::40][:patients], "age"] = np.nan
    return rows


@pytest.mark.parametrize(
    ("method", "arguments"),
    [
        ("describe", {"columns": ["age"], "by": "stage"}),
        ("kaplan_meier", {"time": "days", "event": "dead", "by": "stage"}),
        ("glm", {"formula": "y ~ age + stage"}),
        ("glm", {"formula": "y ~ arm", "propensity": "arm ~ stage"}),
        ("cox", {"formula": "days ~ age", "event": "dead", "strata": "stage", "baseline": "common"}),
        ("validate", {"outcome": "dead", "risk": "risk", "by": "stage"}),
    ],
)
def test_a_group_or_level_of_two_ends_its_analysis_with_the_remedy(method, arguments):
    with pytest.raises(lf.FitError, match=r"rows with stage = III.* one or two .*merge .* do not filter"):
        getattr(study_of(with_rare_stage(2)), method)(**arguments)


@pytest.mark.parametrize("patients", [0, 3])
def test_an_empty_level_passes_and_so_does_one_of_three_at_three_sites(patients):
    assert shown_of(run_of([BY_STAGE], with_rare_stage(patients)))["0"].table["rows"] == 200


def test_a_rare_level_that_table_1_only_counts_is_redacted_and_ends_nothing():
    table = study_of(with_rare_stage(1)).describe(["age", "stage"], by="arm")
    assert table.crosstab("stage").loc["III", "all"] == 1
    assert table.release().crosstab("stage").loc["III", ["control", "treated"]].isna().all()


def test_only_members_learn_the_level_that_has_ended_an_analysis():
    weighted = LINEAR | {"propensity": "arm ~ stage"}
    validation = {"kind": "validate", "outcome": "dead", "risk": "risk", "by": "stage"}
    analyses = [TABLE | {"columns": ["age"], "by": "stage"}, CURVES | {"by": "stage"}, weighted, validation]
    named = [analysis | {"name": analysis["kind"]} for analysis in analyses]
    walk = walk_of(named, columns=COLUMNS | {"risk": {"range": [0, 1]}}, rows=with_rare_stage(1)).finish()
    for is_for_members in (True, False):
        study = replace(study_of_walk(walk), is_released=True, is_for_members=is_for_members)
        problems = [result.problem for result in study.tables(str).values()]
        assert ["stage = III" in problem for problem in problems] == [is_for_members] * 4


def test_a_number_with_two_values_in_a_group_ends_table_1():
    rows = with_rare_stage(5)
    rows.loc[[0, 40, 80], "age"] = np.nan
    with pytest.raises(lf.FitError, match="values of age among the rows with stage = III"):
        study_of(rows).describe(["age"], by="stage")


@pytest.mark.parametrize("code", [2, 9])
def test_a_number_with_two_values_within_a_wider_range_counts_as_a_category(code):
    rows = cohort().assign(start=1)
    rows.loc[[0, 40], "start"] = code
    problem = shown_of(run_of([LINEAR | {"formula": "y ~ start"}], rows))["0"].problem
    assert "start off its commonest value may be" in problem
    assert "narrow the column's range" in problem


@pytest.mark.parametrize(("low", "high"), [(0, 10), (1, 2)])
def test_a_cell_of_an_interaction_with_a_number_of_two_values_counts_as_a_level(low, high):
    rows = cohort().assign(start=np.where(cohort().dead, high, low))
    rows.loc[rows.query("arm == 'control' and dead == 1").index[1:], "start"] = low
    problem = shown_of(run_of([LINEAR | {"formula": "y ~ arm * start"}], rows))["0"].problem
    assert "rows with arm = control and start > 0" in problem


@pytest.mark.parametrize("patients", [1, 2])
def test_the_patients_by_whom_two_analyses_differ_leave_all_and_each_result_says_so(patients):
    rows = without_age(patients)
    shown = shown_of(run_of([LINEAR, ON_AGE, CURVES, COX, TABLE], rows))
    on_the_others = shown_of(run_of([LINEAR], rows.dropna()))["0"]
    assert np.array(shown["0"].table["params"], float) == pytest.approx(
        np.array(on_the_others.table["params"], float)
    )
    for result in shown.values():
        assert result.table["rows"] == 200 - patients
        assert result.part("flow").rows[:2] == (
            (f"patients who {LEFT}", patients, None),
            ("all other rows", 0, 200 - patients),
        )
        assert result.notes[0].startswith(f"{patients} patient")
        released = release_analysis(result)
        assert released.part("flow").rows[0] == (f"patients who {LEFT}", None, None)
        assert any(note.startswith(f"a few patients {LEFT}") for note in released.notes)
        assert not {"left_study", "without"} & released.table.keys()


@pytest.mark.parametrize("grouped", [TABLE | {"columns": ["y"], "by": "arm"}, CURVES | {"by": "arm"}])
def test_the_patient_by_whom_a_group_and_a_model_within_it_differ_leaves(grouped):
    rows = cohort().copy()
    treated = rows.index[rows["arm"] == "treated"]
    rows.loc[treated[0], "age"] = np.nan
    shown = shown_of(run_of([grouped, ON_AGE | {"subset": ["arm == 'treated'"]}], rows))
    assert [result.table["rows"] for result in shown.values()] == [199, len(treated) - 1]


def test_nobody_leaves_for_a_difference_of_three():
    shown = shown_of(run_of([LINEAR, ON_AGE], without_age(3)))
    assert [result.table["rows"] for result in shown.values()] == [200, 197]
    assert not any(LEFT in note for result in shown.values() for note in result.notes)


def test_patients_leave_until_no_difference_is_small():
    rows = without_age(1)
    rows.loc[[0, 1, 2], "w"] = 0  # three, until the first has left
    shown = shown_of(run_of([LINEAR, ON_AGE, LINEAR | {"var_weights": "w"}], rows))
    assert [(result.table["rows"], result.table["left_study"]) for result in shown.values()] == [(197, 3)] * 3


def test_a_screening_that_does_not_settle_ends_all_analyses(monkeypatch):
    monkeypatch.setattr(screening, "MOST_PASSES", 1)
    shown = shown_of(run_of([LINEAR, ON_AGE], without_age(1), min_cell=7))  # a plan that no cache holds
    assert all("keep_patients = true" in result.problem for result in shown.values())


def test_an_analysis_that_ends_makes_nobody_leave():
    rows = with_rare_stage(1)
    rows.loc[5, "age"] = np.nan
    linear, ended = shown_of(run_of([LINEAR, BY_STAGE | {"formula": "y ~ stage + age"}], rows)).values()
    assert (linear.table["rows"], ended.status) == (200, "too-few")


def test_an_analysis_whose_level_falls_to_two_ends_and_its_patients_come_back():
    rows = with_rare_stage(3)
    rows.loc[0, "age"] = np.nan
    ended, on_age = shown_of(run_of([BY_STAGE, ON_AGE], rows)).values()
    assert (ended.status, on_age.table["rows"], on_age.table["left_out"]) == ("too-few", 199, 1)


def test_a_plan_can_keep_its_patients_and_tells_those_who_sign_it():
    run = run_of([LINEAR, ON_AGE], without_age(1), keep_patients=True)
    assert [table["rows"] for table in run.tables] == [200, 199]
    assert read_plan(run.config.basis).keep_patients
    disclosure = disclosure_for(run.config)
    for lines in (disclosure.holds(run.config), [disclosure.at_worst(run.config)]):
        assert any(plain_of(line).startswith("all patients are kept, so") for line in lines)


def test_a_plan_that_keeps_its_patients_still_ends_an_analysis_with_a_level_of_one():
    assert run_of([BY_STAGE], with_rare_stage(1), keep_patients=True).tables[0]["status"] == "too-few"


def test_earlier_rules_screen_nothing():
    tables = run_of([BY_STAGE, ON_AGE], with_rare_stage(1).assign(age=without_age(1).age), rules=12).tables
    assert [table["rows"] for table in tables] == [200, 199]
    with pytest.raises(lf.InvalidValueError, match="rules 13"):
        make_plan([LINEAR | {"name": "line"}], COLUMNS, rules=12, keep_patients=True)


def test_write_plan_tells_who_would_leave(tmp_path):
    study, path = study_of(without_age(2)), tmp_path / "plan.toml"
    study.glm("y ~ arm", name="crude")
    study.glm("y ~ arm + age", name="adjusted")
    with pytest.warns(UserWarning, match="2 patients would leave the whole study: 'crude' and 'adjusted'"):
        study.write_plan(path)
    assert tomllib.loads(path.read_text()).get("keep_patients", False) is False
    study.write_plan(path, keep_patients=True)
    assert tomllib.loads(path.read_text())["keep_patients"] is True


def first_counts(rows, analyses):
    """Return the counts that a plan's first sum opens."""
    screen, _salt = islice(run_of(analyses, rows).opened(len(analyses)), 2)
    return screen.totals[0]


def test_a_secret_weight_stands_for_a_sites_count_of_three_or_more():
    rows, _, first_stage, second_stage, third_stage = first_counts(
        with_rare_stage(2), [CURVES | {"by": "stage"}]
    )
    assert min(rows, first_stage, second_stage) > 1000
    assert third_stage == 2


def test_the_levels_of_an_analysis_of_one_patient_are_not_counted():
    rows = cohort().copy()
    rows.loc[0, "age"] = 99
    patients, _, *cells = first_counts(rows, [LOGISTIC | {"subset": "age > 95"}])
    assert patients == 1
    assert min(cells) >= 3


@pytest.mark.parametrize("lie", [-1, 1])
def test_counts_that_no_rows_give_end_the_plan(lie):
    """The difference is negative, or it still has a patient once its patients have left."""
    steps = screening.screen(make_plan([LINEAR | {"name": "a"}, ON_AGE | {"name": "b"}], COLUMNS))
    size = next(steps).quantities[0].size
    with pytest.raises(StopIteration) as end:  # noqa: PT012 - it ends at the first or the second reply
        for _ in range(2):
            steps.send(Reply(((*[0] * (size - 1), lie), (0,))))
    assert [table["status"] for table in end.value.value.ended.values()] == ["inconsistent"] * 2


def test_a_plan_whose_screening_exceeds_a_sum_is_refused():
    columns = {f"x{number}": {"levels": ["a", "b"]} for number in range(20)}
    tables = [{"name": f"t{number}", "kind": "describe", "columns": [*columns]} for number in range(30)]
    with pytest.raises(lf.InvalidValueError, match="to screen its groups and rows"):
        make_plan(tables, columns)
