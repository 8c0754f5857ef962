"""Regressions and curves that are asked to pool the sites say where these may explain an effect."""

import numpy as np
import pytest
from scipy.special import expit

import ledgerfed as lf
from benchmarks.controls.sites import ALIKE, Sites

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def patients(sites, arm_effect=0.0):
    """Sites with more events give the new arm more often."""
    rng, levels = np.random.default_rng(0), np.linspace(-1, 1, sites)
    table = Sites(ALIKE.size, levels, ALIKE.offsets, ALIKE.missing).patients(rng, (200,) * sites)
    level = levels[table.index]
    is_new = rng.random(len(table)) < expit(2 * level)
    death = rng.exponential(np.exp(-level - arm_effect * is_new))
    return (
        table.assign(
            arm=np.where(is_new, "new", "usual"), teaching=1 * (level > 0), time=death.clip(0.01, 1).round(3)
        )
        .assign(dead=1 * (death < 1))
        .reset_index(drop=True)
    )


def says(result, words):
    return [any(words in note for note in shown.notes) for shown in (result, result.release())]


@pytest.mark.parametrize(("arm_effect", "is_explained"), [(0, True), (1, False)])
def test_curves_that_differ_only_across_sites_say_so(arm_effect, is_explained):
    study = lf.simulate_statistics(patients(4, arm_effect), "member")
    curves = study.kaplan_meier("time", "dead", by="arm", site_effects="none")
    assert curves.logrank.pvalue < 0.001
    assert says(curves, "differences between sites may explain") == [is_explained] * 2


def test_a_term_that_is_constant_in_each_site_is_said_to_compare_sites():
    study = lf.simulate_statistics(patients(4), "member")
    assert (
        says(
            study.glm("dead ~ teaching + a", "binomial", site_effects="none"),
            "no site's rows tell of teaching:",
        )
        == [True] * 2
    )
    assert says(study.glm("dead ~ a", "binomial"), "site") == [False] * 2


def test_among_too_few_sites_for_the_comparison_a_pooled_model_says_that_it_is_not_adjusted():
    study = lf.simulate_statistics(patients(2), "member")
    assert (
        says(study.glm("dead ~ teaching", "binomial", site_effects="none"), "not adjusted for site")
        == [True] * 2
    )
    assert says(study.glm("dead ~ a", "binomial", site_effects="fixed"), "not adjusted") == [False] * 2


def test_curves_warn_of_a_test_within_sites_that_is_stronger_in_the_other_direction():
    study = lf.simulate_statistics(patients(4, arm_effect=-0.55), "member")
    curves = study.kaplan_meier("time", "dead", by="arm", site_effects="none")
    assert study.cox("time ~ arm", event="dead").conf_int().iloc[0, 0] > 0  # the usual arm is worse
    assert says(curves, "may even point the other way") == [True] * 2


def test_analyses_without_a_comparison_within_sites_say_that_they_are_not_adjusted():
    table = patients(4).assign(other=lambda rows: 1 * ((rows.dead == 0) & (rows.index % 3 == 0)))
    study = lf.simulate_statistics(table, "member")
    for result in (
        study.cox("time ~ arm", event="dead", baseline="common"),
        study.kaplan_meier("time", "dead", by="arm", propensity="arm ~ a", site_effects="none"),
        study.cumulative_incidence("time", "dead", competing="other", by="arm", site_effects="none"),
    ):
        assert says(result, "not adjusted for site") == [True] * 2
    assert says(study.cox("time ~ arm", event="dead"), "site") == [False] * 2


def test_a_treatment_that_one_site_seldom_gives_is_not_taken_for_another_unit():
    table = patients(4).assign(treated=lambda rows: 1 * (rows.index % np.where(rows.index < 200, 40, 2) == 0))
    assert "check the unit" not in " ".join(lf.simulate_statistics(table, "member").glm("a ~ treated").notes)
