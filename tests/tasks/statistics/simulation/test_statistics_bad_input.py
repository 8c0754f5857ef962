"""Each mistake in a study gets one line, with the value and the remedy."""

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import fit_errors, generated, pooled_cox, pooled_glm

ROWS = generated([200, 120, 60, 3])
SPARED = ROWS.stage < 3


def study_of(rows=ROWS, **options):
    return lf.simulate_statistics(rows, member_col="hospital", **options)


def having(**columns):
    return study_of(ROWS.assign(**columns))


def logistic(study, terms="age"):
    return study.glm(f"dead ~ {terms}", family="binomial")


MISTAKES = [
    (lambda: study_of().describe(["Age"]), "no column 'Age'; did you mean 'age'?"),
    (lambda: logistic(study_of(), "weight"), "no column 'weight'; choose among hospital, age, sex"),
    (lambda: study_of().cox("time ~ age", event="died"), "no column 'died'; did you mean 'dead'?"),
    (lambda: study_of(columns={"agee": {"range": [0, 1]}}), "no column 'agee'; did you mean 'age'?"),
    (lambda: lf.simulate_statistics(ROWS), "say which it is with member_col"),
    (lambda: study_of(ROWS[:200]), "'hospital' names 1 member, and a federation is founded with 2 to"),
    (
        lambda: having(hospital=ROWS.hospital.where(ROWS.index > 3)),
        "4 rows have no member in 'hospital'; fill",
    ),
    (lambda: study_of(7), "a pandas, polars or pyarrow frame, got int"),
    (lambda: study_of(privacy="hidden"), "privacy is 'secure-sum' or 'open', got 'hidden'"),
    (lambda: study_of(workspace=True), "workspace is a new directory"),
    (lambda: study_of(columns=["age"]), "columns is a codebook such as"),
    (lambda: logistic(study_of(min_cell=-1)), "min_cell is a whole number from 0 to 100, got -1"),
    (lambda: study_of(round_to=1).describe("age"), "set it to 5 or more, or set min_cell = 0"),
    (lambda: study_of(round_to=None).describe("age"), "round_to is a whole number from 1 to 100"),
    (lambda: study_of().describe("age", by=["arm", "sex"]), "by is the name of one column"),
    (
        lambda: having(bed=np.arange(len(ROWS))).describe("sex", by="bed"),
        "a category has at most 128; merge them",
    ),
    (lambda: study_of().describe("age").crosstab("age"), "no levels of 'age'; choose a categorical column"),
    (lambda: having(x=np.nan).describe("x"), "'x' is empty in every row; leave it out"),
    (lambda: having(x=pd.Timestamp("2020")).describe("x"), "give numbers or text, such as the days"),
    (lambda: having(x=ROWS.age * 1e-9).describe("x"), "give the column in a smaller unit"),
    (lambda: having(x=ROWS.age.where(ROWS.index > 0, np.inf)).describe("x"), "'x', row 1: inf is outside"),
    (
        lambda: study_of(columns={"age": {"range": [40, 70]}}).describe("age"),
        "77 is outside the range [40, 70]",
    ),
    (lambda: study_of().glm("dead ~ age", family="logit"), "or \"poisson\", got 'logit'"),
    (lambda: study_of().glm("sex ~ age"), "'female', 'male', where the analysis needs numbers; convert"),
    (
        lambda: logistic(having(dead=ROWS.dead + 1)),
        "as in columns={'dead': {'levels': ['NO_EVENT', 'EVENT']}}",
    ),
    (lambda: logistic(having(dead=ROWS.stage)), "holds 1, 2, 3, which does not say what the event is; make"),
    (lambda: logistic(study_of(), "np.log(visits)"), "use np.log1p"),
    (lambda: logistic(study_of(), "__import__('os')"), "cannot have '__import__'"),
    (lambda: logistic(study_of()).conf_int(95), "such as 0.05 for 95 %; got 95"),
    (lambda: having(time=ROWS.time - 5).kaplan_meier("time", "dead"), "'time' holds -4"),
    (
        lambda: study_of().kaplan_meier("time", "dead", times="30"),
        "times is a list such as [30, 90, 365], got '30'",
    ),
]
NO_RESULT = [
    (lambda: logistic(having(dead=0)), "no events", "check the column 'dead'"),
    (lambda: having(dead=0).cox("time ~ age", "dead"), "no events", "check the column 'dead'"),
    (lambda: study_of(ROWS.iloc[[0, 1, 200]]).describe("age").release(), "not released", "min_cell = 5"),
    (lambda: logistic(having(x=ROWS.dead + ROWS.age / 1e3), "x + sex"), "separation", "'x'"),
    (lambda: logistic(having(months=12), "months"), "collinear", "'months'"),
    (
        lambda: having(rare=(ROWS.index < 3) * 1).glm("pressure ~ rare").release(),
        "fewer patients than min_cell = 5",
        "the remedy in the exact result",
    ),
    (
        lambda: logistic(study_of(rows_per_column=400)),
        "needs 400 complete rows, and there are 383",
        "drop terms",
    ),
]


def line_of(error, call):
    with pytest.raises(error) as raised:
        call()
    [line] = str(raised.value).splitlines()
    return line


@pytest.mark.parametrize(("call", "words"), MISTAKES, ids=[words for _, words in MISTAKES])
def test_a_mistake_in_the_input_gets_one_line(call, words):
    assert words in line_of(lf.InvalidValueError, call)


def test_a_path_without_a_file_gets_one_line(tmp_path):
    assert "there is no table" in line_of(lf.NotFoundError, lambda: study_of(tmp_path / "rows.csv"))


@pytest.mark.parametrize(("call", "why", "detail"), NO_RESULT, ids=[why for _, why, _ in NO_RESULT])
def test_rows_that_give_no_result_get_one_line(call, why, detail):
    line = line_of(lf.FitError, call)
    assert why in line
    assert detail in line


@pytest.mark.slow
def test_a_site_that_lacks_a_level_or_has_no_events_counts_like_any_other():
    is_third = ROWS.hospital == "hospital 03"
    rows = ROWS.assign(stage=ROWS.stage.where(ROWS.hospital != "hospital 01", 1), dead=ROWS.dead * ~is_third)
    study = study_of(rows)
    assert (
        max(fit_errors(logistic(study, "C(stage)"), pooled_glm(rows, "dead ~ C(stage)", "binomial"))) < 0.01
    )
    cox = study.cox("time ~ C(stage)", "dead")
    assert max(fit_errors(cox, pooled_cox(rows, "time ~ C(stage)", "dead", "hospital"))) < 0.01


def test_a_level_of_three_rows_is_redacted_in_the_release_which_says_so():
    table = having(sex=ROWS.sex.where(ROWS.index > 2, "other")).describe("sex")
    assert table.crosstab("sex").loc["other", "all"] == 3
    assert np.isnan(table.release().crosstab("sex").loc["other", "all"])
    assert any("redacted" in note for note in table.release().notes)


def test_times_beyond_the_last_row_are_no_mistake():
    curves = study_of(min_cell=0).kaplan_meier("time", "dead", times=np.array([90, 365, 730]))
    assert curves.table[["time", "at_risk"]].iloc[-1].tolist() == [730, 0]


@pytest.mark.parametrize(
    ("call", "term", "reason"),
    [
        (lambda: logistic(having(dead=ROWS.dead * SPARED), "age + C(stage)"), "C(stage)[T.3]", "separated"),
        (
            lambda: having(dead=ROWS.dead * SPARED).cox("time ~ C(stage)", "dead"),
            "C(stage)[T.3]",
            "separated",
        ),
        (lambda: logistic(having(months=12 * ROWS.age), "age + months"), "months", "aliased"),
    ],
)
def test_a_term_without_an_estimate_is_named_with_its_reason(call, term, reason):
    assert call().not_estimable.to_dict() == {term: reason}
