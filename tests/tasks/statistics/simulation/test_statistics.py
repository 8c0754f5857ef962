"""`simulate_statistics` as a statistician uses it, on generated hospitals."""

import csv
import io

import numpy as np
import pandas as pd
import polars as pl
import pytest
import statsmodels.api as sm
import statsmodels.formula.api as smf
from statsmodels.duration.survfunc import SurvfuncRight, survdiff
from typer.testing import CliRunner

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import (
    curve_error,
    fit_errors,
    generated,
    pooled_cox,
    pooled_glm,
    table_errors,
)
from ledgerfed.cli.app import app

ROWS = generated([400, 250, 120, 3], missing=0.1)
MODEL = "dead ~ age + C(arm)"


def study_of(rows=ROWS, **options):
    return lf.simulate_statistics(rows, member_col="hospital", **options)


def four_analyses(study):
    return [
        study.describe(["age", "sex"], by="arm"),
        study.kaplan_meier("time", event="dead", by="arm"),
        study.glm("dead ~ age + C(arm)", family="binomial"),
        study.cox("time ~ age + C(arm)", event="dead"),
    ]


@pytest.fixture(scope="module")
def results():
    return four_analyses(study_of(privacy="secure-sum"))


@pytest.mark.slow
def test_the_four_analyses_equal_the_pooled_ones_although_a_site_has_three_patients(results):
    table, curves, logistic, cox = results
    errors = table_errors(table, ROWS, "arm")
    assert len(errors) == 9
    assert errors[["count", "missing"]].max().max() == 0
    assert errors[["mean", "sd"]].max().max() < 1e-12
    assert errors["quartile_in_units"].max() < 1
    assert curve_error(curves, ROWS, "time", "dead", "arm") < 0.003
    assert max(fit_errors(logistic, pooled_glm(ROWS, MODEL, "binomial"))) < 0.01
    assert max(fit_errors(cox, pooled_cox(ROWS, "time ~ age + C(arm)", "dead", "hospital"))) < 0.01
    assert [(one.nobs, one.left_out) for one in results] == [(len(ROWS), 0)] * 4


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("rows", "privacy"),
    [
        (ROWS, "open"),
        (pl.from_pandas(ROWS), "secure-sum"),
        (ROWS.convert_dtypes().sample(frac=1, random_state=0), "secure-sum"),
    ],
    ids=["open", "polars", "nullable and shuffled"],
)
def test_mode_frame_and_order_of_rows_change_no_result(results, rows, privacy):
    for found, usual in zip(four_analyses(study_of(rows, privacy=privacy)), results, strict=True):
        pd.testing.assert_frame_equal(found.table, usual.table, rtol=1e-9)


def test_a_fit_has_the_attributes_of_statsmodels():
    fit = study_of(ROWS).glm(MODEL, "binomial", site_effects="none")
    pooled = smf.glm(MODEL, ROWS, family=sm.families.Binomial()).fit()
    for name in ("params", "bse", "tvalues", "pvalues"):
        pd.testing.assert_series_equal(getattr(fit, name), getattr(pooled, name), rtol=0.02)
    pd.testing.assert_frame_equal(fit.conf_int(0.1), pooled.conf_int(0.1), rtol=0.01)
    pd.testing.assert_frame_equal(fit.cov_params(), pooled.cov_params(), rtol=0.02)
    assert fit.converged
    assert fit.pulls.index.tolist() == sorted(ROWS.hospital.unique())
    assert repr(fit) == repr(fit.summary()) == fit.summary().as_text()
    ratios = np.exp([fit.params["age"], *fit.conf_int().loc["age"]])
    assert "{:.2f} ({:.2f} to {:.2f})".format(*ratios) in fit.summary()


def test_a_cross_table_has_the_pooled_counts(results):
    found, pooled = results[0].crosstab("sex"), pd.crosstab(ROWS.sex, ROWS.arm, margins=True)
    assert found.to_numpy().tolist() == pooled.to_numpy()[:-1].tolist()
    assert (found.index.tolist(), found.columns.tolist()[:2]) == (["female", "male"], ["control", "treated"])


def test_on_bins_of_one_time_each_curves_intervals_and_log_rank_test_are_the_exact_ones():
    rows = ROWS.assign(time=np.ceil(ROWS.time / 31))
    curves = study_of(rows, min_cell=0).kaplan_meier("time", event="dead", by="arm", times=range(1, 13))
    own, shown = rows[rows.arm == "treated"], curves.table.query("group == 'treated'")
    exact = SurvfuncRight(own.time.to_numpy(), own.dead.to_numpy())
    spread = np.exp(1.959964 * exact.surv_prob_se / exact.surv_prob / np.log(exact.surv_prob))
    assert shown.at_risk.tolist() == exact.n_risk.tolist()
    assert curves.survival_function["treated"].to_numpy() == pytest.approx(exact.surv_prob)
    assert shown.upper.to_numpy() == pytest.approx(exact.surv_prob**spread)
    test = curves.logrank
    assert (test.statistic, test.pvalue) == pytest.approx(
        survdiff(rows.time, rows.dead, rows.arm == "treated")
    )


def test_incomplete_rows_are_left_out_and_counted():
    fit = study_of().glm("pressure ~ np.log(crp)")
    lacking = int(ROWS.crp.isna().sum())
    assert (fit.nobs, fit.left_out) == (len(ROWS) - lacking, lacking)
    assert any(str(lacking) in note and "left out" in note for note in fit.notes)


def test_the_quartiles_of_a_skewed_column_are_close():
    table = study_of().describe("crp")
    pooled = ROWS.crp.quantile([0.25, 0.5, 0.75]).tolist()
    assert table.table[["q25", "median", "q75"]].iloc[-1].tolist() == pytest.approx(pooled, abs=0.3)
    assert table.codebook["crp"]["skewed"]


@pytest.mark.parametrize(
    "event", [ROWS.dead == 1, ROWS.dead.map({0: "N", 1: "Y"}), ROWS.dead.astype(float).astype("category")]
)
def test_an_event_is_read_as_people_save_it(results, event):
    fit = study_of(ROWS.assign(dead=event)).cox("time ~ age + C(arm)", event="dead")
    pd.testing.assert_series_equal(fit.params, results[3].params)


def test_terms_are_named_and_referenced_as_in_statsmodels():
    rows = ROWS.assign(
        old=ROWS.age > 65,
        grade=pd.Categorical.from_codes(ROWS.stage - 1, ["low", "mid", "high"]),
        relapse=ROWS.relapse.astype(float),
    )
    formula = "pressure ~ old * sex + grade + C(relapse) + dead"
    assert max(fit_errors(study_of(rows).glm(formula), pooled_glm(rows, formula, "gaussian"))) < 1e-6


def test_a_given_codebook_sets_the_reference_and_a_derived_one_is_shown():
    fit = study_of(columns={"arm": {"levels": ["treated", "control"]}}).glm(MODEL, family="binomial")
    assert "C(arm)[T.control]" in fit.params
    assert fit.codebook == {
        "dead": {"range": [0, 1]},
        "age": {"range": [10, 100]},
        "arm": {"levels": ["treated", "control"]},
    }
    assert any("dead, age were taken from the pooled table" in note for note in fit.notes)


def test_a_csv_file_has_all_digits_and_no_formula(tmp_path):
    table = study_of(ROWS.assign(arm="=" + ROWS.arm)).describe(["age"], by="arm")
    table.to_csv(tmp_path / "table.csv")
    assert (tmp_path / "table.csv").read_bytes().decode() == table.to_csv()
    first = next(csv.DictReader(io.StringIO(table.to_csv())))
    assert (first["group"], float(first["mean"])) == ("'=control", table.table["mean"][0])


@pytest.mark.slow
def test_plots_show_the_figures_and_take_no_name_for_mathematics(tmp_path):
    study = study_of(ROWS.assign(arm=ROWS.arm.map({"control": r"$\no$", "treated": "_b"})))
    curves, fit = study.kaplan_meier("time", "dead", "arm"), study.cox("time ~ age + arm", "dead")
    chart, at_risk = curves.plot(tmp_path / "curves.svg").axes
    assert [text.get_text() for text in chart.get_legend().get_texts()] == [r"$\no$", "_b"]
    steps = chart.lines[1].get_ydata()[2::2]  # each step has two corners
    assert steps.tolist() == curves.survival_function["_b"].dropna().tolist()
    assert at_risk.texts[0].get_text() == str((ROWS.arm == "control").sum())
    forest = fit.plot(tmp_path / "forest.svg").axes[0]
    assert forest.lines[-1].get_xdata() == pytest.approx(np.exp(fit.params).to_numpy())
    assert all(path.stat().st_size for path in (tmp_path / "curves.svg", tmp_path / "forest.svg"))


@pytest.mark.slow
@pytest.mark.integration
@pytest.mark.parametrize("privacy", ["secure-sum", "open"])
def test_on_a_ledger_each_analysis_leaves_a_workspace_and_gives_the_same_table(results, tmp_path, privacy):
    study = study_of(privacy=privacy, workspace=tmp_path / "study")
    first, second = study.describe(["age", "sex"], by="arm"), study.describe(["sex"])
    pd.testing.assert_frame_equal(first.table, results[0].table, check_exact=True)
    assert (first.workspace.name, second.workspace.name) == ("describe", "describe-2")
    printed = CliRunner().invoke(app, ["results", "--dir", str(first.workspace)]).output
    assert all(line in printed for line in first.summary().splitlines() if "`codebook`" not in line)
    with pytest.raises(lf.ConfigurationError, match="is not empty"):
        study_of(workspace=tmp_path / "study")


def test_a_year_and_its_square_are_fitted_although_they_are_nearly_collinear():
    rows = ROWS.assign(year=np.random.default_rng(0).integers(2015, 2024, len(ROWS)))
    fit = study_of(rows).glm("relapse ~ year + I(year**2)", family="binomial")
    params, bse = pooled_glm(rows.assign(year=rows.year - 2019), "relapse ~ year + I(year**2)", "binomial")
    square = "I(year ** 2)"
    assert (fit.params[square], fit.bse[square]) == pytest.approx((params[square], bse[square]), rel=0.01)
