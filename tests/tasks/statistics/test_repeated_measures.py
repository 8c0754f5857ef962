"""A model for repeated measures equals the pooled REML fit, and its least numbers count patients."""

import json

import numpy as np
import pandas as pd
import patsy
import pytest
from scipy import stats
from support.statistics.repeated_trials import FORMULA, pooled_reml, trial

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.results.statistics.student import student_bound
from ledgerfed.tasks.statistics.output_checks import reasons_to_check


def study_of(rows, **controls):
    return lf.simulate_statistics(rows, "site", cluster_col="patient", **controls)


def fit(rows, formula=FORMULA, controls=None, **keys):
    return study_of(rows, **controls or {}).mmrm(formula, visit="visit", **keys)


def with_last_visit_of(rows, patients, first_too=None):
    """Return rows in which so many patients have week 6, and so many of these also week 2."""
    last = rows[rows.visit == "week 6"].patient.to_numpy()[:patients]
    is_gone = (rows.visit == "week 6") & ~rows.patient.isin(last)
    if first_too is not None:
        is_gone |= (rows.visit == "week 2") & rows.patient.isin(last[first_too:])
    return rows[~is_gone]


@pytest.mark.parametrize(
    ("seed", "site_effects", "covariance"),
    [
        (0, "fixed", "unstructured"),
        (1, "none", "unstructured"),
        (2, "random", "unstructured"),
        (3, "fixed", "exchangeable"),
        (4, "random", "exchangeable"),
    ],
)
def test_it_equals_the_pooled_fit_however_patients_fall_on_sites(seed, site_effects, covariance):
    rows = trial(seed, patients=50, visits=3, sites=4 + seed, skipping=0.1).sample(frac=1, random_state=seed)
    result = fit(rows, site_effects=site_effects, covariance=covariance)
    design = patsy.dmatrix(
        "base + arm * visit" + " + site" * (site_effects == "fixed"), rows, return_type="dataframe"
    )
    params, matrix = pooled_reml(
        rows, design, exchangeable=covariance == "exchangeable", random_sites=site_effects == "random"
    )
    terms = result.params.index
    errors = pd.Series(np.sqrt(np.diag(matrix)), params.index)[terms]
    assert ((result.params - params[terms]) / errors).abs().max() < 0.002
    assert (result.bse / errors - 1).abs().max() < 0.002


def test_complete_rows_give_the_t_test_of_each_visit_with_its_degrees_of_freedom():
    rows = trial(5, patients=60, visits=3, effect=3)
    rows = rows[rows.groupby("patient").visit.transform("size") == 3]
    result = fit(rows, "change ~ arm * visit", site_effects="none")
    for ours in result.contrasts("arm", by="visit").itertuples():
        control, drug = (own.change for _, own in rows[rows.visit == ours.visit].groupby("arm"))
        theirs = stats.ttest_ind(drug, control)
        assert (ours.df, ours.p) == pytest.approx((theirs.df, theirs.pvalue), rel=0.01)
        assert (ours.lower, ours.upper) == pytest.approx(theirs.confidence_interval(), abs=0.01)
        assert (ours.mean, ours.reference_mean) == pytest.approx((drug.mean(), control.mean()))
    half = stats.t.ppf(0.95, result.df) * result.bse
    assert result.conf_int(0.1)[1].to_numpy() == pytest.approx(result.params + half)


@pytest.mark.parametrize("alpha", [0.5, 0.05, 1e-4])
def test_the_bounds_of_intervals_are_students(alpha):
    for df in (1, 2.5, 17.3, 400, 1e6):
        assert student_bound(df, alpha) == pytest.approx(stats.t.isf(alpha / 2, df))


def test_a_trial_of_300_patients_takes_at_most_15_sums_and_draws_its_means(tmp_path):
    result = fit(trial(6, patients=300))
    assert len(result.rounds()) <= 15
    (chart,) = result.plot(tmp_path / "means.png").axes
    means = result.adjusted_means("arm", by="visit")
    assert [text.get_text() for text in chart.get_legend().get_texts()] == ["control", "drug"]
    assert chart.lines[1].get_ydata() == pytest.approx(means[means.group == "drug"]["mean"])


def test_numbered_visits_are_categories_and_a_visit_without_outcomes_is_left_out():
    rows = trial(7, visits=3)
    numbered = rows.assign(visit=rows.visit.str[-1].astype(int), arm=(rows.arm == "drug") * 1)
    at_baseline = numbered.drop_duplicates("patient").assign(visit=0, change=np.nan)
    result, plain = fit(pd.concat([at_baseline, numbered])), fit(rows).contrasts("arm", by="visit")
    for shown in (result, result.release()):
        found = shown.contrasts("arm", by="visit").dropna(subset="estimate")
        assert [*found.visit] == ["2", "4", "6"]
        for name in ("estimate", "se", "mean"):
            assert found[name].to_numpy() == pytest.approx(plain[name], abs=0.006)


def test_a_fit_that_does_not_converge_gives_no_table():
    rows = trial(8, visits=3)
    copied = rows[rows.visit == "week 2"].assign(visit="week 3", change=lambda own: 2 * own.change)
    with pytest.raises(lf.FitError, match="no convergence"):
        fit(pd.concat([copied, rows]), "change ~ arm * visit", site_effects="none")


@pytest.mark.parametrize("numbered", [False, True])
@pytest.mark.parametrize("outcome", [0.0, "base"])
def test_the_row_of_the_baseline_is_refused_with_a_filter_that_works(outcome, numbered):
    rows = trial(8, visits=3)
    at_baseline = rows.drop_duplicates("patient").assign(
        visit="week 0", change=lambda own: own.get(outcome, 0.0)
    )
    both = pd.concat([at_baseline, rows])
    if numbered:
        both["visit"] = both.visit.str[-1].astype(int)
    with pytest.raises(InvalidValueError, match="as at baseline") as refusal:
        fit(both, covariance="exchangeable")
    advised = fit(
        both, covariance="exchangeable", subset=json.loads(str(refusal.value).split("subset = ")[1])
    )
    assert [*advised.params] == pytest.approx([*fit(rows, covariance="exchangeable").params], abs=1e-4)


def test_visits_stand_by_their_numbers_and_not_by_the_alphabet():
    names = {"week 2": "Week 2", "week 4": "Week 12", "week 6": "End"}
    result = fit(trial(21, visits=3).replace({"visit": names}))
    assert [*result.contrasts("arm", by="visit").visit] == [*names.values()]
    assert [label.get_text() for label in result.plot().axes[0].get_xticklabels()] == [*names.values()]


@pytest.mark.parametrize("visit", ["week 2", "week 4"])
@pytest.mark.parametrize("arm", ["control", "drug"])
def test_an_empty_cell_blanks_only_what_needs_it(arm, visit):
    rows = trial(22, visits=3).query("arm != @arm or visit != @visit")
    result = lf.simulate_statistics(rows, "site", cluster_col="patient").glm(
        "change ~ arm * visit", site_effects="none"
    )
    means = rows.groupby(["visit", "arm"]).change.mean().unstack()
    found = result.contrasts("arm", by="visit")
    assert [*found.estimate] == pytest.approx([*means.drug - means.control], nan_ok=True)
    assert [*found.reference_mean] == pytest.approx([*means.control], nan_ok=True)
    assert result.contrasts("arm").estimate.isna().all()
    if arm == "control":
        assert any(f"no complete row has arm = control and visit = {visit}" in note for note in result.notes)


def test_a_variance_of_0_between_sites_leaves_the_degrees_of_freedom_of_one_intercept():
    rows = trial(23, patients=40, visits=2)
    rows["change"] -= rows.groupby("site").change.transform("mean")
    random, plain = (fit(rows, "change ~ arm * visit", site_effects=sites) for sites in ("random", "none"))
    assert random.site_sd == pytest.approx(0, abs=1e-9)
    assert [*random.df] == pytest.approx([*plain.df], rel=0.005)


def test_adjusted_means_depend_neither_on_frequencies_nor_on_ranges():
    rows = trial(24, patients=300, visits=2).query("visit == 'week 2'")
    rows = rows.assign(high=(rows.base > 23) * 1, grade=rows.base // 8, change=rows.change // 6)
    counted = rows.value_counts(["site", "arm", "high", "grade", "change"]).reset_index()
    formula = "change ~ high + grade + arm"
    plain = lf.simulate_statistics(rows, "site").glm(formula).adjusted_means("arm")
    study = lf.simulate_statistics(counted, "site", columns={"high": {"range": [0, 9]}})
    weighted = study.glm(formula, freq_weights="count").adjusted_means("arm")
    assert weighted[["mean", "se"]].to_numpy() == pytest.approx(plain[["mean", "se"]].to_numpy())


def test_rows_that_are_not_one_for_each_patient_and_visit_are_refused():
    rows = trial(9, visits=3)
    with pytest.raises(InvalidValueError, match="1 of its rows have the same 'patient' and 'visit'"):
        fit(pd.concat([rows, rows.head(1).assign(change=1.5)]))
    with pytest.raises(InvalidValueError, match="cluster_col"):
        lf.simulate_statistics(rows, "site", id_col="").mmrm(FORMULA, visit="visit")
    with pytest.raises(InvalidValueError, match="takes 2 to 12 visits, and 'day' has 20"):
        study_of(rows.assign(day=np.arange(len(rows)) % 20)).mmrm("change ~ arm", visit="day")


@pytest.mark.parametrize(
    ("patients", "first_too", "problem"),
    [
        (2, None, "rows with visit = week 6 are of only one or two patients"),
        (30, 2, "only one or two patients with both visit = week 2 and visit = week 6"),
        (30, 0, "no patients with both visit = week 2 and visit = week 6"),
    ],
)
def test_a_visit_or_a_pair_of_under_three_patients_ends_it(patients, first_too, problem):
    rows = with_last_visit_of(trial(10, visits=3), patients, first_too)
    with pytest.raises(lf.FitError, match=problem):
        fit(rows, "change ~ arm")
    if first_too is not None:  # as the message advises
        assert fit(rows, "change ~ arm", covariance="exchangeable").converged


def test_a_release_has_no_covariance_of_few_patients_and_no_exact_count():
    exact = fit(with_last_visit_of(trial(11, patients=160, visits=3), 60, 4), "change ~ arm * visit")
    public = exact.release()
    cells = public.covariance.set_index(["visit", "other"])
    assert exact.covariance.patients.min() == 4
    assert cells.loc["week 2", "week 6"].isna().all()
    assert cells.drop(("week 2", "week 6")).notna().all().all()
    for counts in (cells.patients.dropna(), public.df, public.contrasts("arm", by="visit").df):
        assert (counts % 5 == 0).all()
    assert [float(f"{error:.3g}") for error in public.bse] == [*public.bse]
    assert public._shown.table.keys() <= {
        "sums",
        "matrices",
        "rows",
        "patients",
        "events",
        "left_out",
        "members",
    }


def test_a_release_has_no_figure_of_a_small_group_at_a_visit():
    rows = trial(12, patients=160, visits=3)
    is_of_cell = (rows.visit == "week 6") & (rows.arm == "drug")
    public = fit(rows[~is_of_cell | (is_of_cell.cumsum() <= 4)]).release()
    assert [*public.contrasts("arm", by="visit").estimate.notna()] == [True, True, False]
    assert public.adjusted_means("arm", by="visit")["mean"].isna().all()
    assert public.contrasts("arm").estimate.isna().all()


def test_a_release_counts_patients_for_each_term():
    with pytest.raises(lf.FitError, match="not released"):
        fit(trial(13, patients=50, visits=3)).release()


@pytest.mark.filterwarnings("error")
def test_dropout_makes_nobody_leave_the_study(tmp_path):
    rows = trial(14, visits=3)
    complete = rows[rows.groupby("patient").visit.transform("size") == 3]
    study = study_of(complete.drop(complete.index[-1]))  # one patient misses the last visit
    study.mmrm(FORMULA, visit="visit")
    study.describe(["base"], by="arm", subset="visit == 'week 2'")
    study.glm("change ~ base + arm", subset="visit == 'week 6'")
    assert 'contrasts = "arm"' not in study.write_plan(tmp_path / "plan.toml").read_text()


def test_output_checking_knows_the_patients_of_a_visit_and_of_a_pair():
    rows = trial(15, patients=200, visits=3)
    ours = fit(rows, "change ~ arm")._shown

    def reasons(other):
        return reasons_to_check(ours.plan, [ours], {"other": [other._shown]})["mmrm"]

    at_the_end = rows[rows.visit == "week 6"]
    assert not reasons(study_of(at_the_end.iloc[20:]).glm("change ~ arm"))
    (reason,) = reasons(study_of(at_the_end.iloc[2:]).glm("change ~ base", subset="visit == 'week 6'"))
    assert f"{len(at_the_end)} patients with visit = week 6" in reason

    # Every visit has far more patients there, but only two more have come again.
    once = trial(16, patients=150, visits=3).groupby("patient").sample(1, random_state=0)
    twice = rows[rows.patient.isin(at_the_end.patient[:2])].assign(patient=lambda own: "y" + own.patient)
    (reason,) = reasons(
        fit(pd.concat([rows, once.assign(patient="x" + once.patient), twice]), "change ~ arm")
    )
    assert "patients with both visit = " in reason


def test_any_model_compares_its_groups_and_a_small_site_weighs_little():
    rows = trial(18, patients=200, visits=2).query("visit == 'week 2'")
    lone = rows.head(1).assign(site="lone", patient="alone", change=40.0)
    result = lf.simulate_statistics(pd.concat([rows, lone]), "site").glm("change ~ base + arm")
    (found,) = result.contrasts("arm").itertuples()
    assert (found.estimate, found.se) == pytest.approx(
        (result.params["arm[T.drug]"], result.bse["arm[T.drug]"])
    )

    both = pd.concat([rows, lone])
    rest = (
        both.change
        - found.estimate * (both.arm == "drug")
        - result.params["base"] * (both.base - both.base.mean())
    )
    assert found.reference_mean == pytest.approx(
        np.average(rest.groupby(both.site).mean(), weights=[0.2, 1, 1, 1, 1])
    )
    (public,) = result.release().contrasts("arm").itertuples()
    assert (public.estimate, public.mean) == pytest.approx((found.estimate, found.mean), abs=0.006)
    assert public.mean == round(public.mean, 4)  # all digits would give the mean of base
    with pytest.raises(InvalidValueError, match="'base' is no category"):
        result.contrasts("base")


def test_fewer_than_four_sites_weigh_as_their_rows_do():
    rows = trial(19, patients=100, visits=2, sites=3).query("visit == 'week 2'").iloc[:-20]
    rows = rows[(rows.site != "site 0") | (np.arange(len(rows)) < 30)]
    means = lf.simulate_statistics(rows, "site").glm("change ~ arm").adjusted_means("arm")["mean"]
    assert np.average(means, weights=rows.groupby("arm").size()) == pytest.approx(rows.change.mean())


def test_a_cox_model_has_differences_and_no_means():
    rows = (
        trial(20, patients=100, visits=2)
        .query("visit == 'week 2'")
        .assign(dead=1, days=lambda own: own.change + 40)
    )
    result = lf.simulate_statistics(rows, "site").cox("days ~ arm", event="dead")
    assert result.contrasts("arm").ratio[0] == pytest.approx(np.exp(result.params.iloc[0]))
    with pytest.raises(NotFoundError, match="no intercept"):
        result.adjusted_means("arm")
