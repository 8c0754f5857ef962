"""A term that cannot be fitted is not estimable, and the rest of the model stands."""

import numpy as np
import pytest
import statsmodels.formula.api as smf
from support.statistics.method_studies import LOGISTIC, cohort, run_of, shown_of, study_of

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import pooled_glm

ROWS = cohort(2, 100)


def test_a_level_of_the_codebook_that_nobody_has_leaves_the_other_coefficients():
    fit = study_of(ROWS, columns={"stage": {"levels": ["I", "II", "III", "IV"]}}).glm("y ~ arm + stage")
    assert fit.not_estimable.to_dict() == {"stage[T.IV]": "empty"}
    params, bse = pooled_glm(ROWS, "y ~ arm + stage", "gaussian", "site")
    assert fit.params.dropna().to_dict() == pytest.approx(params.to_dict())
    assert fit.bse.dropna().to_dict() == pytest.approx(bse.to_dict())
    assert "stage[T.IV] is not estimable: no complete row has stage = IV" in fit.notes


def test_an_empty_reference_level_is_replaced_by_the_next():
    fit = study_of(ROWS, columns={"stage": {"levels": ["0", "I", "II", "III"]}}).glm("y ~ stage")
    params, _ = pooled_glm(ROWS, "y ~ stage", "gaussian", "site")
    assert fit.params.dropna().to_dict() == pytest.approx(params.to_dict())
    assert "no complete row has stage = 0, so the reference is I" in fit.notes


def test_a_subgroup_keeps_the_adjustment_set_of_all():
    fit = study_of(ROWS).glm("y ~ age + arm", subset="arm == 'treated'")
    pooled = smf.ols("y ~ age + site", ROWS[ROWS.arm == "treated"]).fit()
    assert fit.release().params["age"] == pytest.approx(pooled.params["age"], abs=pooled.bse["age"] / 100)
    assert np.isnan(fit.params["arm[T.treated]"])


def test_a_level_without_events_informs_no_other_coefficient_and_a_release_does_not_say_why():
    rows = ROWS.assign(stage=np.where((ROWS.dead == 0) & (ROWS.index % 20 == 0), "IV", ROWS.stage))
    fit = study_of(rows).glm("dead ~ arm + age + stage", "binomial")
    assert fit.not_estimable.to_dict() == {"stage[T.IV]": "separated"}
    pooled = smf.logit("dead ~ arm + age + stage + site", rows[rows.stage != "IV"]).fit(disp=False)
    assert ((fit.params - pooled.params) / pooled.bse).dropna().abs().max() < 0.01
    released = fit.release()
    assert released.params["age"] == pytest.approx(fit.params["age"], abs=fit.bse["age"] / 100)
    assert "separat" not in released.summary()


def test_a_model_without_any_estimable_slope_has_no_result():
    with pytest.raises(lf.FitError, match="perfectly"):
        study_of(ROWS.assign(copy=ROWS.dead)).glm("dead ~ copy", "binomial")


def test_a_pilot_without_a_level_writes_no_filter_for_the_others(tmp_path):
    study = study_of(ROWS[ROWS.age <= 70], columns={"band": "cut(age, [18, 50, 70, 110])"})
    assert np.isnan(study.glm("y ~ band").params.iloc[-1])
    assert "subset" not in study.write_plan(tmp_path / "plan.toml").read_text()


@pytest.mark.slow
@pytest.mark.ci
def test_a_plan_holds_the_48_models_of_a_paper():
    subgroups = [LOGISTIC | {"subset": f"age >= {least}"} for least in range(18, 66)]
    results = shown_of(run_of(subgroups, cohort(2, 200)))
    assert [one.status for one in results.values()] == ["done"] * 48
