"""With the defaults, regressions and curves at unlike or small generated sites give the true effect."""

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit
from scipy.stats import chi2_contingency

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import fit_errors, pooled_glm
from benchmarks.statistics.statistics_sites import draw, judge

EFFECT = -0.4


def unlike_sites(sites=6, patients=300):
    """The drug helps, and sites with more deaths give it more often."""
    rng, site = np.random.default_rng(0), np.repeat(range(sites), patients)
    level = np.linspace(-1, 1, sites)[site]
    drug = rng.binomial(1, expit(1.5 * level))
    days = rng.exponential(400 / np.exp(level + EFFECT * drug))
    columns = {
        "y": rng.binomial(1, expit(-1 + level + EFFECT * drug)),
        "days": np.minimum(days, 730).round() + 1,
        "dead": 1 * (days < 730),
    }
    return pd.DataFrame({"site": site, "drug": drug, "beds": 100 + 50 * site, **columns})


ROWS = unlike_sites()


def study_of(rows=ROWS, **options):
    return lf.simulate_statistics(rows, "site", **options)


@pytest.mark.parametrize("privacy", ["secure-sum", "open"])
def test_a_regression_finds_the_benefit_that_one_intercept_misses(privacy):
    study = study_of(privacy=privacy)
    fit, pooled = study.glm("y ~ drug", "binomial"), study.glm("y ~ drug", "binomial", site_effects="none")
    assert max(fit_errors(fit, pooled_glm(ROWS, "y ~ drug", "binomial", "site"))) < 0.01
    assert fit.conf_int().loc["drug"].max() < 0 < pooled.params["drug"]
    assert ([*fit.params.index], [*pooled.params.index]) == (["drug"], ["Intercept", "drug"])


def test_the_intercept_alone_stays():
    assert expit(study_of().glm("y ~ 1", "binomial").params["Intercept"]) == pytest.approx(ROWS.y.mean())


@pytest.mark.parametrize(("sites", "remedy"), [(6, "random"), (3, "none")])
def test_a_property_of_sites_is_refused_with_a_remedy_that_works(sites, remedy):
    study = study_of(ROWS[ROWS.site < sites])
    with pytest.raises(
        lf.FitError, match=f"'beds' is constant within every site.*site_effects=\"{remedy}\"$"
    ):
        study.glm("y ~ drug + beds", "binomial")
    assert study.glm("y ~ drug + beds", "binomial", site_effects=remedy).params["beds"] > 0


def test_small_sites_get_the_conditional_fit_and_no_weighted_one():
    rows = draw(25, 4, seed=1).assign(w=lambda own: 1 + own.index % 2)
    fit = study_of(rows).glm("binomial ~ drug + x", "binomial")
    assert max(fit_errors(fit, pooled_glm(rows, "binomial ~ drug + x", "binomial", "site"))) < 0.01
    assert "conditional logistic regression" in fit.summary()
    with pytest.raises(lf.FitError, match="too few for a weighted logistic model"):
        study_of(rows).glm("binomial ~ drug + x", "binomial", var_weights="w")


def test_the_errors_of_overdispersed_counts_are_as_large_as_their_spread():
    rng = np.random.default_rng(5)
    rows = ROWS.assign(visits=rng.negative_binomial(0.7, 0.7 / 5.7, len(ROWS)), drug=ROWS.index % 2)
    true_error = np.sqrt(4 * (1 / 5 + 1 / 0.7) / len(rows))
    assert study_of(rows).glm("visits ~ drug", "poisson").bse["drug"] == pytest.approx(true_error, rel=0.1)


def test_curves_of_unlike_shares_are_standardised_and_the_test_has_a_direction():
    hazards = np.exp(np.linspace(-1, 1, 6)[:, None] + [0, EFFECT]) / 400
    truth = np.exp(-365 * hazards).mean(axis=0)
    curves = study_of().kaplan_meier("days", "dead", by="drug", times=[365])
    for shown in (curves, curves.release()):
        assert ((shown.at_times.lower < truth) & (truth < shown.at_times.upper)).all()
        assert shown.stratified_logrank.most_events == "0"
        assert "standardised by site" in shown.summary().splitlines()[0]
        assert "Pooled" not in shown.summary()
    pooled = study_of().kaplan_meier("days", "dead", by="drug", times=[365], site_effects="none")
    assert pooled.at_times.survival.diff()[1] < 0 < curves.at_times.survival.diff()[1]


def test_only_the_shares_decide_on_standardising():
    randomised = ROWS.assign(drug=ROWS.index % 2)
    other_outcomes = ROWS.assign(days=ROWS.days.to_numpy()[::-1], dead=ROWS.index % 2)
    external_arm = ROWS.assign(drug=1 * (ROWS.site > 2))
    headings = [
        study_of(rows).kaplan_meier("days", "dead", by="drug").summary().splitlines()[0]
        for rows in (randomised, other_outcomes, external_arm)
    ]
    assert ["standardised" in heading for heading in headings] == [False, True, False]
    assert "across sites" in headings[2]


@pytest.mark.parametrize("options", [{}, {"cluster_col": "id"}])
def test_twenty_sites_of_ten_with_one_effect_show_no_heterogeneity(options):
    base, noise = np.random.default_rng(3).normal(size=(2, 200)).round(2)
    arm = np.arange(200) % 2
    columns = {"site": np.arange(200) // 10, "arm": arm, "base": base, "y": base - 0.5 * arm + noise}
    fit = study_of(pd.DataFrame({"id": range(200), **columns}), **options).glm(
        "y ~ base + arm", heterogeneity="arm"
    )
    assert (fit.heterogeneity["p"].item() > 0.5, fit.heterogeneity["I2"].item()) == (True, 0)


def test_effects_that_differ_between_small_sites_are_found():
    rows = draw(12, 30, seed=0)
    rows["gaussian"] += rows.drug * np.where(rows.site % 2, 1, -1)
    assert study_of(rows).glm("gaussian ~ drug + x", heterogeneity="drug").heterogeneity["p"].item() < 0.001


@pytest.mark.slow
@pytest.mark.parametrize("model", ["gaussian", "binomial", "poisson", "cox"])
def test_heterogeneity_among_small_sites_keeps_its_level(model):
    p_values = [judge(draw(20, 10, seed), model, "open")[1] for seed in range(1000, 1040)]
    assert (np.array(p_values) < 0.05).sum() <= 5


def test_curves_are_standardised_where_many_tiny_sites_hide_their_unlike_shares_from_a_test():
    rows = draw(60, 4, seed=16)
    assert chi2_contingency(pd.crosstab(rows.site, rows.drug)).pvalue > 0.1
    assert "standardised by site" in study_of(rows).kaplan_meier("time", "event", by="drug").summary()
