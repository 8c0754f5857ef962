"""Filters and derived columns in a simulation: whom they leave, and what becomes of empty levels."""

import numpy as np
import pandas as pd
import pytest
from support.statistics.method_studies import COLUMNS, cohort, run_of, shown_of, study_of

import ledgerfed as lf

ROWS = cohort(2, 60)


def test_the_flow_has_each_filter_in_turn_and_then_the_incomplete_rows():
    rows = ROWS.assign(age=ROWS.age.where(ROWS.index >= 7), y=ROWS.y.where(ROWS.index % 10 > 0))
    study = study_of(rows, subset="age >= 40")
    fit = study.glm("y ~ arm", site_effects="none", subset="stage != 'III' and age >= 40 and w < 3")
    left = [rows, *map(rows.query, ("age >= 40", "age >= 40 and stage != 'III'"))]
    left += [left[-1].query("w < 3"), left[-1].query("w < 3").dropna()]
    sizes = [*map(len, left)]
    assert fit.flow.step.tolist() == ["all rows", "age >= 40", "stage != 'III'", "w < 3", "complete rows"]
    assert (fit.flow.remaining.tolist(), fit.flow.removed.tolist()) == (sizes, [0, *-np.diff(sizes)])
    assert (fit.nobs, fit.left_out) == (sizes[-1], sizes[-2] - sizes[-1])
    assert fit.params["Intercept"] == pytest.approx(left[-1].query("arm == 'control'").y.mean())


def test_without_a_filter_the_flow_has_only_the_incomplete_rows():
    fit = study_of(ROWS.assign(y=ROWS.y.where(ROWS.index >= 3))).glm("y ~ arm")
    assert fit.flow.to_numpy().tolist() == [["all rows", 0, 120], ["complete rows", 3, 117]]


def test_a_filter_that_leaves_nobody_says_so():
    with pytest.raises(lf.FitError, match="no row is complete and passes the filters"):
        study_of(ROWS).describe("arm", subset="age > 200")


def test_derived_columns_build_on_each_other():
    columns = {"old": "age >= 70", "band": "where(old, 'old', cut(age, [0, 50, 70], labels=['a', 'b']))"}
    counts = study_of(ROWS, columns=columns).describe("band").crosstab("band")["all"]
    wanted = pd.cut(ROWS.age, [0, 50, 69, 100], labels=["a", "b", "old"]).value_counts()
    assert counts.to_dict() == wanted.to_dict()


def test_a_level_that_a_filter_excludes_is_no_group_and_no_term_even_if_it_is_the_reference():
    study, later = study_of(ROWS), "stage != 'I'"
    assert study.glm("y ~ stage", subset=later).params.index.tolist() == ["stage[T.III]"]
    table = study.describe("arm", by="stage", subset=later)
    curves = study.kaplan_meier("days", "dead", "stage", subset=later)
    for found in (table, table.release()):
        assert [*found.crosstab("arm")] == ["II", "III", "all"]
    for found in (curves, curves.release()):
        assert (found.medians.group.tolist(), found.logrank.df) == (["II", "III"], 1)
    with pytest.raises(lf.FitError, match="is constant"):
        study.glm("y ~ stage", subset="stage == 'I'")


@pytest.mark.parametrize("other", ["III", "Ward #3"])
def test_a_simulation_passes_over_a_level_without_complete_rows(other):
    rows = ROWS.assign(y=ROWS.y.where(ROWS.stage != "I"), stage=ROWS.stage.replace("III", other))
    fit = study_of(rows).glm("y ~ stage")
    assert (fit.params.dropna().index.tolist(), fit.nobs) == (
        [f"stage[T.{other}]"],
        rows.y.count(),
    )


def test_a_plan_names_a_level_of_its_codebook_that_has_no_complete_row():
    rows = ROWS.assign(y=ROWS.y.where(ROWS.stage != "I"), days=ROWS.days.where(ROWS.stage != "I"))
    curves = {"kind": "kaplan_meier", "time": "days", "event": "dead", "by": "stage"}
    found = shown_of(run_of([{"kind": "glm", "formula": "y ~ stage"}, curves], rows))
    assert "no complete row has stage = I, so the reference is II" in found["0"].notes
    assert "no row has stage = I" in found["1"].notes


def test_a_filter_for_positive_numbers_allows_their_logarithm():
    study = study_of(ROWS, columns={"visits": COLUMNS["visits"]})
    assert study.glm("y ~ np.log(visits)", subset="visits > 0").nobs == (ROWS.visits > 0).sum()


@pytest.mark.parametrize(
    ("text", "steps"),
    [
        ("icu & dead == 0", ["icu", "dead == 0"]),
        ("icu == True & dead == False", ["icu == True", "dead == False"]),
        ("icu & (dead == 0)", ["icu & (dead == 0)"]),
    ],
)
def test_an_ampersand_joins_conditions_and_the_flow_shows_how(text, steps):
    rows = ROWS.assign(icu=ROWS.w > 1)
    table = study_of(rows).describe("arm", subset=text)
    assert (table.nobs, table.flow.step.tolist()[1 : len(steps) + 1]) == (len(rows.query(text)), steps)


@pytest.mark.parametrize("text", ["age / start", "log(start)"])
def test_what_is_undefined_is_missing_and_a_note_counts_it(text):
    study, zeros = study_of(ROWS, columns={"ratio": text}), (ROWS.start == 0).sum()
    for fit in (study.glm("ratio ~ arm"), study.glm("y ~ arm", subset=f"{text} != 999")):
        assert fit.nobs == len(ROWS) - zeros
        assert any(text in note and f"undefined in {zeros} rows" in note for note in fit.notes)
        assert not any("undefined" in note for note in fit.release().notes)
